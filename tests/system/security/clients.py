#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Clients of the matrix (tests/compat/clients) log in with each mechanism, with and without TLS, and with a certificate. Each writes a
record and reads it in a group, as a user who has only the ACLs for that; on Skiff, and on Apache Kafka with the same settings.
The results are the rows CLIENT-logins of the matrix.

A client's program finds all it needs in its environment, and prints the value that it has read.
"""
import os
import subprocess

from apache_kafka import KAFKA_NODE, can_use
from issuer import SigningKey, bearer_settings, key_set
from node_process import Node
from rig import AUTHORIZER, SERVER, certificate, check, finish, jaas, properties, tool, write
from wire_peer import ROOT

BUILT, HERE = os.path.join(ROOT, "build/compat"), os.path.join(ROOT, "tests/system/security/clients")
PROGRAMS = {
    "java-4": ["java", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", f".:{BUILT}/java-4/libs/*", "Login"],
    "confluent-kafka": [f"{BUILT}/confluent-kafka/bin/python", f"{HERE}/login_librdkafka.py"],
    "kafka-python": [f"{BUILT}/kafka-python/bin/python", f"{HERE}/login_kafka_python.py"],
    "kafkajs": ["node", f"{HERE}/login.js"],
    "franz-go": ["./login-go"],
}
PREPARATIONS = {
    "java-4": ["javac", "-cp", f"{BUILT}/java-4/libs/*", "-d", ".", f"{HERE}/Login.java"],
    "franz-go": ["go", "build", "-C", os.path.join(ROOT, "tests/compat/clients/franz-go"), "-mod=readonly", "-o", os.path.abspath("login-go"), "./login"],
}
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")

certificate("ca", "/CN=authority")
certificate("app", "/CN=app", "ca")
key = SigningKey("issuer")
KEYS_URL = "file:" + write("keys.json", key_set(key))
ADMIN_LOGIN = jaas("Plain", username="admin", password="x", user_admin="x", user_app="right")
SETTINGS = {
    **AUTHORIZER, "super.users": "User:admin;User:ANONYMOUS", **bearer_settings(KEYS_URL), "ssl.keystore.type": "PEM", "ssl.truststore.type": "PEM",
    "ssl.keystore.location": certificate("node", "/CN=node", "ca"), "ssl.truststore.location": "ca.crt", "ssl.client.auth": "required",
    "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/", "sasl.enabled.mechanisms": ",".join(MECHANISMS), "sasl.mechanism.inter.broker.protocol": "PLAIN",
    **{f"listener.name.{listener}.{name}": value for listener in ("sasl_plaintext", "sasl_ssl") for name, value in {
        "plain.sasl.jaas.config": ADMIN_LOGIN, "scram-sha-256.sasl.jaas.config": jaas("Scram"), "scram-sha-512.sasl.jaas.config": jaas("Scram"),
        "oauthbearer.sasl.jaas.config": jaas("OAuthBearer", unsecuredLoginStringClaim_sub="unused"),
        "oauthbearer.sasl.server.callback.handler.class": "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"}.items()}}
ADMIN = properties("admin.properties", {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": ADMIN_LOGIN})
WAYS = [("SSL", "")] + [(protocol, mechanism) for protocol in ("SASL_PLAINTEXT", "SASL_SSL") for mechanism in MECHANISMS]


def administer(node, command, words):
    status, text = tool(command, "--bootstrap-server", node.address("SASL_PLAINTEXT"), "--command-config", ADMIN, *words.split())
    assert status == 0, text


def start(system, server):
    node = Node(system, {name: name for name in ("SASL_PLAINTEXT", "SASL_SSL", "SSL")}, SETTINGS, server=server)
    node.start(KAFKA_NODE_OPTS=f"-XX:TieredStopAtLevel=1 -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={KEYS_URL}")
    for bits in (256, 512):
        administer(node, "configs", f"--alter --user app --add-config SCRAM-SHA-{bits}=[password=right]")
    administer(node, "acls", "--add --allow-principal User:app --producer --consumer --topic app- --group app- --resource-pattern-type prefixed")
    return node


def log_in(node, client, protocol, mechanism):
    """Returns the line for the client matrix."""
    case = f"{protocol}-{mechanism or 'certificate'}".lower().replace("_", "-")
    name = f"app-{client}-{case}"
    administer(node, "topics", f"--create --topic {name}")
    settings = {"BOOTSTRAP": node.address(protocol), "PROTOCOL": protocol, "MECHANISM": mechanism, "NAME": name,
                "SECRET": key.token(sub="app") if mechanism == "OAUTHBEARER" else "right", "NODE_PATH": f"{BUILT}/kafkajs/node_modules"}
    done = subprocess.run(PROGRAMS[client], env={**os.environ, **settings}, capture_output=True, text=True, timeout=200, check=False)
    is_good = check(f"{node.name}, {client}: {case}", done.stdout.strip() == name, done.stdout + done.stderr)
    return f"{'ok' if is_good else 'not ok'} - {case}\n"


KAFKA = can_use("kafka") and KAFKA_NODE
CLIENTS = list(filter(can_use, ["java-4", "confluent-kafka", "kafka-python", "kafkajs", "franz-go"]))
RESULTS = os.environ.get("COMPAT_RESULTS", f"{BUILT}/results")
os.makedirs(RESULTS, exist_ok=True)
for each in CLIENTS:
    subprocess.run(PREPARATIONS.get(each, ["true"]), check=True)
for its_system, its_server in {"skiff": SERVER, **({"kafka": KAFKA} if KAFKA else {})}.items():
    its_node = start(its_system, its_server)
    for each in CLIENTS:
        version = subprocess.check_output([f"{ROOT}/tests/compat/clients/{each}/version"], text=True).strip()
        write(f"{RESULTS}/{its_system}.{each}-logins.tap", f"# version {version}\n" + "".join(log_in(its_node, each, *way) for way in WAYS))
    its_node.stop()
finish()
