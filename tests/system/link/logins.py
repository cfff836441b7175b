#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A link with a reader's rights at a secured source; ACLs, quotas and the rate; who may steer a link."""
import os
import time

import wire_cases
from cluster import Cluster
from cluster_requests import batch
from rig import AUTHORIZER, certificate, check, eventually, finish, jaas, matches, properties, tool

certificate("ca", "/CN=ca")
TRUST = {"ssl.truststore.type": "PEM", "ssl.truststore.location": os.path.abspath("ca.crt")}
SETTINGS = {**AUTHORIZER, **TRUST, "super.users": "User:ANONYMOUS", "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "ssl.client.auth": "required", "ssl.keystore.type": "PEM", "ssl.keystore.location": certificate("node", "/CN=node", "ca"),
            "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/"}
CERTIFIED = properties("certified", {**TRUST, "security.protocol": "SSL", "ssl.keystore.type": "PEM",
                                     "ssl.keystore.location": certificate("reader", "/CN=reader", "ca")})


def login(password):
    return properties("login", {**TRUST, "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512",
                                "sasl.jaas.config": jaas("Scram", username="reader", password=password)})


def allow(cluster, operation, *resource, user="reader"):
    cluster.run("acls", "--add", "--allow-principal", "User:" + user, "--operation", operation, *resource)


east, west = (Cluster(name, settings=SETTINGS, protocols={"SASL_SSL": "SASL_SSL", "SSL": "SSL"}).start() for name in ("east", "west"))
east.create("orders")
east.create("private")
east.write("orders", batch("a", "b"))
east.commit("billing", "orders", 1)
east.run("configs", "--alter", "--user", "reader", "--add-config", "SCRAM-SHA-512=[password=open-sesame]")
east.run("configs", "--alter", "--user", "shop", "--add-config", "producer_byte_rate=12345")
allow(east, "Describe", "--topic", "orders", "--group", "*")

CREATE = f"create old --source {east.nodes[0].address('SASL_SSL')} --topic *"
matches("no login", "^1: .*without --source-config", west.link(CREATE))
matches("no file", "^1: .*missing.properties", west.link(CREATE + " --source-config missing.properties"))
matches("a wrong password", "(?i)^1: .*authentication failed", west.link(f"{CREATE} --source-config {login('wrong')}"))
CREATE += " --source-config " + login("open-sesame")
matches("no right to read", "^1: .*lacks permission to Read topic orders", west.link(CREATE))
allow(east, "Read", "--topic", "orders")
matches("a reader's rights are enough", "^0: .*orders.*DescribeConfigs.*created link", west.link(CREATE))
check("for records", west.has_copy_of(east, "orders"))
check("and for offsets", eventually(lambda: west.committed("billing", "orders")[0] == 1))
matches("a topic with unknown settings keeps all", "retention.ms=-1", west.run("topics", "--describe", "--topic", "orders"))
east.run("acls", "--remove", "--force", "--topic", "orders")
west.reaches("a topic that the source hides is not taken for deleted", "old", "orders-0: the source does not show it")
allow(east, "Read", "--topic", "orders")
check("the password is not stored", not west.keeps("open-sesame"))

allow(west, "Describe", "--cluster")
AS_READER = ["--bootstrap-server", west.nodes[0].address("SSL"), "--command-config", CERTIFIED]
matches("Describe on the cluster allows the status", r"^\(0, ", str(tool("link", "status", "old", *AS_READER)))
for words in ("failover old --yes", "verify old", CREATE.replace("old", "other", 1)):
    matches(f"but not {words.split()[0]}", r"(?i)^\(1, .*authoriz", str(tool("link", *words.split(), *AS_READER)))
matches("which is not blamed on the source", "^(?!.*cannot be reached).*with Alter", tool("link", "verify", "old", *AS_READER)[1])

allow(west, "Write", "--topic", "orders", user="local")
allow(east, "Write", "--topic", "orders", user="shop")
allow(east, "Describe", "--operation", "DescribeConfigs", "--cluster")
matches("alter, to a login with a certificate", "^0: altered",
        west.link(f"alter old --source {east.nodes[0].address('SSL')} --source-config {CERTIFIED} --acls --quotas --rate 10K"))
check("quotas follow", eventually(lambda: "12345" in west.run("configs", "--describe", "--entity-type", "users")))
check("so do ACLs", eventually(lambda: "User:shop" in west.run("acls", "--list")))
matches("none is removed, and none on the cluster is copied", "^(?!.*DESCRIBE_CONFIGS).*User:local", west.run("acls", "--list"))

RECORDS = batch(*["x" * 100] * 20)
for _ in range(500):
    east.write("orders", RECORDS)
check("the rate holds a megabyte back, and status has the time left", eventually(lambda: (west.status("old")["seconds_left"] or 0) > 20))
west.link("alter old --no-rate")
for age_s in (150, 100, 50, 0):
    east.write("orders", wire_cases.batch([b"slow"], timestamp=int((time.time() - age_s) * 1000)))
west.await_copy("old", east, "orders")
matches("a dry run lists an ACL, and sees a slow producer", "^1: .*only this cluster has the ACL allow User:local.*about every 50 s",
        west.link("promote old --dry-run"))
matches("which blocks a promotion", "^1: .*about every 50 s", west.link("promote old"))
DENY = ["--force", "--deny-principal", "User:reader", "--operation", "All", "--group", "billing"]
east.run("acls", "--add", *DENY)
matches("so does a group that the source hides", "^1: .*lost: group billing at the source", west.link("promote old --quiet-seconds 2"))
east.run("acls", "--remove", *DENY)
matches("a reader's promotion leaves the source writable", "^0: .*stays writable.*nothing is lost",
        west.link("promote old --quiet-seconds 2"))
check("a quota is set once for each change of the link", west.nodes[0].log().count("producer_byte_rate") <= 2)
matches("delete", "^0: deleted", west.link("delete old"))
check("the topic stays", west.batches("orders")[:505] == east.batches("orders"))
east.stop()
west.stop()
finish()
