#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Three nodes go from plaintext to TLS, SASL and ACLs, one at a time and under load. The steps are those of docs/operate/security.md."""
import os
import subprocess

from caller import Caller, tls_context
from cluster import Cluster
from node_process import Node
from rig import AUTHORIZER, TOOL, certificate, check, eventually, finish, jaas, properties, same, tool

certificate("ca", "/CN=authority")
TRUST = {"ssl.truststore.location": os.path.abspath("ca.crt")}
USERS = jaas("Plain", username="node", password="x", user_node="x")
TLS_CLIENT = {"security.protocol": "SSL", "ssl.ca.location": os.path.abspath("ca.crt")}
SASL_CLIENT = {**TLS_CLIENT, "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "app", "sasl.password": "y"}
nodes = [Node(f"node{i}", {"MAIN": "PLAINTEXT"}, {}, node_id=i) for i in range(3)]
BOOTSTRAP = ",".join(node.address("MAIN") for node in nodes)
ADMIN = ("--bootstrap-server", BOOTSTRAP, "--command-config", properties("admin.properties", {
    **TRUST, "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.jaas.config": USERS}))


class Stream:
    """The client of the failover demo. It fails if a record is refused, lost, doubled or reordered."""

    def __init__(self, topic, settings):
        self.topic = topic
        self.process = subprocess.Popen(
            [os.path.join(os.path.dirname(TOOL), "failover-client"), "--bootstrap", BOOTSTRAP, "--topic", topic, "--rate", "1000", "--lines", "1000",
             *(f"--set={key}={value}" for key, value in settings.items())], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.must("await-acks")

    def must(self, command):
        print(command, file=self.process.stdin, flush=True)
        said = []
        for line in self.process.stdout:
            if line == "ok\n":
                return
            said.append(line)
            if line == "failed\n":
                break
        check(f"{self.topic}: {command}", False, "".join(said))
        self.process.kill()
        finish()

    def end(self):
        self.must("finish")
        same(f"the client with {self.topic} has lost nothing and was refused nothing", 0, self.process.wait())


def roll(step, stream, **settings):
    for node in nodes:
        stream.must("await-isr 3")
        node.stop()
        node.settings.update({key.replace("_", "."): value for key, value in settings.items()})
        stream.must("await-acks")
        node.start()
    stream.must("await-isr 3")
    check(f"three nodes have taken the step: {step}", eventually(lambda: tool("quorum", "status", *as_admin)[0] == 0))


def protocols(name):
    return f"MAIN:{name},CONTROLLER:{name}"


Cluster.of(nodes).start()
port = nodes[0].ports["MAIN"]

as_admin = ADMIN[:2]
old = Stream("plaintext", {})
roll("accept TLS", old, listener_security_protocol_map=protocols("SSL"), ssl_transition="accept", **TRUST, ssl_keystore_location=certificate("node", "/CN=node", "ca"))
roll("use TLS", old, ssl_transition="use")
new = Stream("tls", TLS_CLIENT)
old.end()
as_admin = (*ADMIN[:3], properties("tls.properties", {**TRUST, "security.protocol": "SSL"}))
roll("demand TLS, accept SASL", new, ssl_transition="off", listener_security_protocol_map=protocols("SASL_SSL"), sasl_transition="accept",
     sasl_enabled_mechanisms="PLAIN,SCRAM-SHA-512", sasl_jaas_config=USERS, sasl_mechanism_inter_broker_protocol="PLAIN", sasl_mechanism_controller_protocol="PLAIN")
check("plaintext is refused now", not Caller(port).is_served())
roll("use SASL", new, sasl_transition="use")
same("a user is added", 0, tool("configs", *ADMIN, "--alter", "--user", "app", "--add-config", "SCRAM-SHA-512=[password=y]")[0])
old, new = new, Stream("sasl", SASL_CLIENT)
old.end()
as_admin = ADMIN
roll("demand SASL, and ask an authorizer that allows all", new, sasl_transition="off", **AUTHORIZER, super_users="User:node", allow_everyone_if_no_acl_found="true")
check("a client without a login is refused now", not Caller(port, tls_context()).is_served())
same("ACLs are added", 0, tool("acls", *ADMIN, *"--add --allow-principal User:app --producer --consumer --topic sasl --group *".split())[0])
roll("demand ACLs", new, allow_everyone_if_no_acl_found="false")
new.end()
app = Caller(port, tls_context())
app.scram(512, "app", "y")
same("the user sees only its topic now", ["sasl"], [topic["Name"] for topic in app.ask("Metadata", 12, {"Topics": None})["Topics"]])
for each in nodes:
    each.stop()
finish()
