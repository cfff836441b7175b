"""See clients.sh. A client's program finds all it needs in its environment, and prints the value that it has read."""
import os
import subprocess
import sys

from issuer import SigningKey, bearer_settings, key_set
from rig import AUTHORIZER, Node, certificate, check, finish, jaas, properties, tool, write
from wire_peer import ROOT

BUILT, HERE = os.path.join(ROOT, "build/compat"), os.path.join(ROOT, "tests/security/clients")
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
node = Node("node", {name: name for name in ("SASL_PLAINTEXT", "SASL_SSL", "SSL")}, {
    **AUTHORIZER, "super.users": "User:admin;User:ANONYMOUS", **bearer_settings("file:" + write("keys.json", key_set(key))),
    "ssl.keystore.location": certificate("node", "/CN=node", "ca"), "ssl.truststore.location": "ca.crt", "ssl.client.auth": "required",
    "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/", "sasl.enabled.mechanisms": ",".join(MECHANISMS), "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "sasl.jaas.config": jaas("Plain", username="admin", password="x", user_admin="x", user_app="right"),
    "initial.scram.credentials": "SCRAM-SHA-256=[name=app,password=right],SCRAM-SHA-512=[name=app,password=right]"}).start()
ADMIN = ("--bootstrap-server", node.address("SASL_PLAINTEXT"), "--command-config", properties("admin.properties", {
    "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": node.settings["sasl.jaas.config"]}))
tool("acls", *ADMIN, *"--add --allow-principal User:app --producer --consumer --topic app- --group app- --resource-pattern-type prefixed".split())


def log_in(client, protocol, mechanism, secret):
    name = f"app-{client}-{protocol}-{mechanism}"
    tool("topics", *ADMIN, "--create", "--if-not-exists", "--topic", name)
    settings = {"BOOTSTRAP": node.address(protocol), "PROTOCOL": protocol, "MECHANISM": mechanism, "SECRET": secret, "NAME": name,
                "NODE_PATH": f"{BUILT}/kafkajs/node_modules"}
    done = subprocess.run(PROGRAMS[client], env={**os.environ, **settings}, capture_output=True, text=True, timeout=200, check=False)
    return done.stdout.strip() == name, done.stdout + done.stderr


for each in sys.argv[4:]:
    subprocess.run(PREPARATIONS.get(each, ["true"]), check=True)
    check(f"{each}: SSL with a certificate", *log_in(each, "SSL", "", ""))
    for way in ("SASL_PLAINTEXT", "SASL_SSL"):
        for its_mechanism in MECHANISMS:
            check(f"{each}: {way} with {its_mechanism}", *log_in(each, way, its_mechanism, key.token(sub="app") if its_mechanism == "OAUTHBEARER" else "right"))
node.stop()
finish()
