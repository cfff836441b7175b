#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Kerberos against MIT's KDC, for clients, tools and nodes. With --kafka the same config also runs on Apache Kafka, and Java and franz-go
log in.

Alice may use the topic, Bob may not, and no rule makes a name of Nobody.
"""

import glob
import os
import shutil
import struct
import subprocess
import sys

from apache_kafka import KAFKA_TOOL, require_kafka, with_kafka_env
from caller import Caller, Closed
from cluster import Cluster
from costly_routes import exchange, log_in
from gssapi_client import MUTUAL, Initiator
from kdc import Kdc
from linked_copy import check_link_login
from node_process import Node
from rig import (
    AUTHORIZER,
    ROOT,
    SERVER,
    check,
    eventually,
    finish,
    jaas,
    matches,
    properties,
    read,
    require_features,
    require_programs,
    reserve_port,
    same,
    skip,
    tool,
    write,
)

require_programs("kcat")
require_features("localhost")
KAFKA = require_kafka() if "--kafka" in sys.argv else None
MODULE = "com.sun.security.auth.module.Krb5LoginModule required"
USERS = {"Alice": True, "Bob": False, "Nobody": False}
NO_LAYER = b"\1\0\0\0"


class NamedNode(Node):
    host = "localhost"


def login(principal, keytab=None):
    path = os.path.abspath(f"{keytab or principal.split('/')[0]}.keytab")
    return f'{MODULE} useKeyTab=true storeKey=true keyTab="{path}" principal="{principal}@TEST";'


def new_node(name, service="kafka", **options):
    entries = {f"listener.name.{listener}.gssapi.sasl.jaas.config": login(f"{service}/localhost") for listener in ("sasl", "controller")}
    return NamedNode(
        name,
        {"SASL": "SASL_PLAINTEXT", "CONTROLLER": "SASL_PLAINTEXT"},
        {
            **AUTHORIZER,
            **entries,
            "super.users": f"User:{service}",
            "sasl.kerberos.service.name": service,
            "sasl.kerberos.principal.to.local.rules": "RULE:[2:$1],RULE:[1:$1@$0]([AB].*@TEST)s/@.*//L",
        },
        **options,
    )


def at(node, entry, service="kafka"):
    settings = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.kerberos.service.name": service,
        "sasl.jaas.config": entry,
        "default.api.timeout.ms": 15000,
        "request.timeout.ms": 15000,
    }
    return "--bootstrap-server", node.address("SASL"), "--command-config", properties("client.properties", settings)


def succeeds(*command, text="", **environment):
    return (
        subprocess.run(
            command, input=text, text=True, capture_output=True, env={**os.environ, **environment}, timeout=120, check=False
        ).returncode
        == 0
    )


def with_kcat(node, user):
    kdc.log_in(user)
    return succeeds(
        "kcat",
        "-P",
        "-b",
        node.address("SASL"),
        "-t",
        "orders",
        "-X",
        "security.protocol=SASL_PLAINTEXT",
        "-X",
        "message.timeout.ms=15000",
        "-X",
        "topic.metadata.propagation.max.ms=0",
        "-X",
        "sasl.kerberos.min.time.before.relogin=0",
        text="kcat\n",
    )


def with_tools(node, user):
    return tool("topics", *at(node, login(user)), "--describe", "--topic", "orders")[0] == 0


def with_java(node, user):
    return succeeds(
        KAFKA_TOOL, "kafka-topics", *at(node, login(user)), "--describe", "--topic", "orders", JAVA_TOOL_OPTIONS=JAVA_OPTIONS
    )


def with_franz_go(node, user):
    return succeeds("./franz-go", node.address("SASL"), "orders", user, f"{user}.keytab")


def topic_error_after(node, *tokens):
    """Each is a function of the last reply. None: the login has failed."""
    caller, answer = Caller(node.ports["SASL"]), {"AuthBytes": b""}
    caller.choose("GSSAPI")
    try:
        for token in tokens:
            answer = caller.ask("SaslAuthenticate", 2, {"AuthBytes": token(answer["AuthBytes"])})
        # Kafka answers one request in the middle of a login, with ILLEGAL_SASL_STATE, before it closes the connection.
        return [caller.ask("Metadata", 12, {"Topics": [{"Name": "orders"}]}) for _ in range(2)][-1]["Topics"][0]["ErrorCode"]
    except Closed:
        return None


def topic_error_with(node, last_token, server="kafka/localhost"):
    client = Initiator(server)
    return topic_error_after(node, client.step, lambda _: last_token(client))


def check_tokens(node):
    kdc.log_in("Bob")
    same(
        f"{node.name}: asking to act as another user changes nothing",
        29,
        topic_error_with(node, lambda c: c.sign(NO_LAYER + b"Alice@TEST")),
    )
    kdc.log_in("Alice")
    client = Initiator("kafka/localhost")
    recorded = [lambda _, token=token: token for token in (client.step(), client.sign(NO_LAYER))]
    same(f"{node.name}: a recorded login works only once", [0, None], [topic_error_after(node, *recorded) for _ in range(2)])
    refused = {
        "a ticket alone": topic_error_after(node, Initiator("kafka/localhost").step),
        "an unsigned choice": topic_error_with(node, lambda _: NO_LAYER),
        "a demand for encryption": topic_error_with(node, lambda c: c.sign(b"\4\0\1\0")),
        "a ticket for another service": topic_error_with(node, lambda c: c.sign(NO_LAYER), "brief/localhost"),
        "no ticket": topic_error_after(node, lambda _: b"", lambda _: b""),
        "50 KB of zeros": topic_error_after(node, lambda _: bytes(50000)),
    }
    for name, error in refused.items():
        same(f"{node.name}: refused: {name}", None, error)
    caller, client = Caller(node.ports["SASL"]), Initiator("kafka/localhost", MUTUAL)
    caller.choose("GSSAPI", 0)
    caller.exchange(client.step(caller.exchange(client.step())))
    last = client.sign(NO_LAYER)
    caller.socket.sendall(struct.pack(">i", len(last)) + last)
    check(f"{node.name}: bare tokens after SaslHandshake 0", caller.is_served())


def check_logins(node):
    admin = at(node, login("kafka/localhost"))
    matches(f"{node.name}: a super user creates a topic", "Created", tool("topics", *admin, "--create", "--topic", "orders")[1])
    tool("acls", *admin, "--add", "--allow-principal", "User:alice", "--operation", "All", "--topic", "orders", "--group", "*")
    eventually(lambda: with_tools(node, "Alice"))
    for client in [with_tools, with_kcat] + [with_java] * bool(KAFKA) + [with_franz_go] * os.path.exists("franz-go"):
        same(f"{node.name}: who gets in {client.__name__}", USERS, {user: client(node, user) for user in USERS})
    kdc.log_in("Bob")
    same(
        f"{node.name}: the console producer uses a keytab",
        0,
        tool("console-producer", *at(node, login("Alice")), "--topic", "orders", text="x\n")[0],
    )
    kdc.log_in("Alice")
    cached = (*at(node, f"{MODULE} useTicketCache=true;"), "--topic", "orders")
    matches(
        f"{node.name}: the console consumer uses the user's ticket",
        "kcat",
        tool("console-consumer", *cached, "--from-beginning", "--max-messages", 1)[1],
    )
    same(f"{node.name}: and so do the other tools", 0, tool("topics", *cached, "--describe")[0])
    check_link_login(f"a keytab at {node.name}", node.address("SASL"), at(node, login("Alice"))[-1], "orders")
    check_tokens(node)


def check_mistakes(node):
    os.remove("tickets")
    of_kcat = {"security.protocol": "SASL_PLAINTEXT", "sasl.kerberos.keytab": "Alice.keytab", "sasl.kerberos.principal": "Alice"}
    listed = tool("topic", "list", "-b", node.address("SASL"), "-c", properties("kcat.properties", of_kcat))
    matches("a file for kcat names a keytab", "orders", listed[1])
    kdc.change_key("Bob", "newer")
    for name, entry, service, words in (
        ("no ticket", f"{MODULE} useTicketCache=true;", "kafka", "run kinit"),
        ("a missing keytab", login("Alice", "missing"), "kafka", "missing.keytab cannot be read"),
        ("another user's keytab", login("Alice", "Bob"), "kafka", "No key table entry.*Alice@TEST"),
        ("an old keytab", login("Bob"), "kafka", "key has changed"),
        ("a wrong service", login("Alice"), "kafak", "kafak/localhost@TEST not found.*service.name"),
        ("no service", login("Alice"), None, "set sasl.kerberos.service.name"),
    ):
        matches(f"a tool names the cause: {name}", words, tool("topics", *at(node, entry, service), "--list")[1])
    entry = "listener.name.sasl.gssapi.sasl.jaas.config"
    for name, changes, words in (
        ("another host", {entry: login("kafka/other")}, "No key table entry.*kafka/other"),
        ("no keytab", {entry: f"{MODULE} useTicketCache=true;"}, "needs useKeyTab"),
        ("a broken rule", {"sasl.kerberos.principal.to.local.rules": "DEFAULT,RULE:[1"}, "rule 2"),
    ):
        status, text = tool("server", "--check-config", node.config(**changes))
        matches(f"a config is refused: {name}", words, text if status == 1 else "")
    matches("the log names a principal without a rule", "as Nobody@TEST.*to.local.rules", node.log())
    kdc.change_key("kafka/localhost", "rotated")
    check("a ticket for a key that the node lacks is refused", not with_tools(node, "Alice"))
    os.replace("rotated.keytab", "kafka.keytab")
    check("and is accepted when the keytab has been replaced", with_tools(node, "Alice"))


def check_names():
    """Reverse DNS makes localhost of the address that this node advertises, and the KDC has a principal for both."""
    kdc.add("named/localhost")
    kdc.add("named/127.0.0.1")
    usual = write("usual.conf", "".join(line for line in read(kdc.profile).splitlines(True) if not line.startswith(("dns_can", "rdns"))))
    for host, how in (("127.0.0.1", "as it is dialed"), ("localhost", "by DNS, if the KDC lacks the other")):
        entry = {"listener.name.sasl.gssapi.sasl.jaas.config": login(f"named/{host}"), "sasl.kerberos.service.name": "named"}
        node = Node("named-" + host, {"PLAINTEXT": "PLAINTEXT", "SASL": "SASL_PLAINTEXT"}, entry).start()
        os.environ["KRB5_CONFIG"] = usual
        options = (*at(node, login("Alice"), "named"), "--topic", "names")
        statuses = [tool("topics", *options, "--create")[0], tool("console-producer", *options, text="x\n")[0]]
        same(f"every tool names a broker {how}", [0, 0], statuses)
        os.environ["KRB5_CONFIG"] = kdc.profile
        node.stop()
        kdc.run("kadmin.local", "delprinc", "-force", f"named/{host}")


def check_cluster():
    """Tickets last 4 s, and sessions 2 s. The nodes take their entry from a JAAS file, and start before the KDC."""
    nodes = [new_node(f"node{i}", "brief", node_id=i) for i in range(3)]
    jaas_file = write("nodes.jaas", f"KafkaServer {{ {login('brief/localhost')} }};")
    kdc.stop()
    for node in nodes:
        node.settings = {key: value for key, value in node.settings.items() if "jaas" not in key}
        node.settings["connections.max.reauth.ms"] = 2000
    Cluster.of(nodes).launch(
        KRB5_CONFIG=write("other.conf", "[libdefaults]\ndns_lookup_kdc = false\n"),
        KAFKA_OPTS=f"{JAVA_OPTIONS} -Djava.security.auth.login.config={jaas_file}",
    )
    check("a node says that the KDC is down", eventually(lambda: "Cannot contact any KDC" in nodes[0].log()))
    kdc.start()
    for node in nodes:
        node.await_start()
    check(
        "the nodes renew their tickets",
        eventually(lambda: sum("AS_REQ" in line and "brief/" in line for line in read("kdc.log").splitlines()) >= 9),
    )
    admin = (*at(nodes[0], login("brief/localhost"), "brief"), "--topic", "copies")
    tool("topics", *admin, "--create", "--replication-factor", 3, "--config", "min.insync.replicas=3")
    same("and replicate", 0, tool("console-producer", *admin, "--request-required-acks", "all", text="x\n")[0])
    for node in nodes:
        node.abandon()


def check_console():
    """The node acts for a user of PLAIN with its own ticket, which is for its name and not for the address on which it listens."""
    node = new_node("console")
    address = f"127.0.0.1:{reserve_port()}"
    node.settings["advertised.listeners"] = f"SASL://{node.address('SASL')}"
    node.settings["listeners"] = node.settings["listeners"].replace("SASL://localhost", "SASL://")
    node.settings["listener.name.sasl.sasl.enabled.mechanisms"] = "GSSAPI,PLAIN"
    node.settings["listener.name.sasl.plain.sasl.jaas.config"] = jaas("Plain", user_ann="secret")
    node.settings["admin.http.listener"] = address
    node.start()
    session = log_in(address, "ann", "secret")
    same("the console works where nodes use Kerberos", 200, exchange(address, "GET", "/topics", None, session)[0].status)
    node.stop()


def check_table():
    """The writer confines itself before its library opens the keytab."""
    node = new_node("table")
    admin = at(node, login("kafka/localhost"))
    os.mkdir("lake")
    node.settings["iceberg.warehouse"] = "file://" + os.path.abspath("lake")
    node.settings["iceberg.command.config"] = os.path.abspath(admin[-1])
    node.start()
    tool("topics", *admin, "--create", "--topic", "pay", "--config", "iceberg.mode=append", "--config", "iceberg.commit.ms=1000")
    tool("console-producer", *admin, "--topic", "pay", text="x\n")
    check("the writer of tables logs in with a keytab", eventually(lambda: glob.glob("lake/**/*.parquet", recursive=True)), node.log())
    node.stop()


def prepare_other_clients():
    here = os.path.dirname(__file__)
    names = with_kafka_env('kafka_java "$@"', f"{here}/KerberosNames.java", f"{ROOT}/tests/unit/proto/auth/kerberos_rules.txt")
    done = subprocess.run(names, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    check("Kafka makes the same names", done.returncode == 0, done.stdout)
    go = ["go", "-C", f"{here}/kerberos-go"]
    if shutil.which("go") and subprocess.run([*go, "mod", "download"], stderr=subprocess.DEVNULL).returncode == 0:
        subprocess.run([*go, "build", "-o", os.path.abspath("franz-go"), "."], check=True)
    else:
        skip("franz-go", "go is not installed, or cannot fetch the modules")


if KAFKA:
    prepare_other_clients()
kdc = Kdc()
JAVA_OPTIONS = f"-Djava.security.krb5.conf={kdc.profile}"
for each in (*USERS, "kafka/localhost"):
    kdc.add(each)
kdc.add("brief/localhost", "-maxlife", "4 seconds")
if KAFKA:
    kafka = new_node("kafka", server=KAFKA).start(KAFKA_NODE_OPTS=JAVA_OPTIONS)
    check_logins(kafka)
    kafka.stop()
skiff = new_node("skiff", server=SERVER).start()
check_logins(skiff)
check_mistakes(skiff)
skiff.stop()
check_names()
check_console()
check_table()
check_cluster()
finish()
