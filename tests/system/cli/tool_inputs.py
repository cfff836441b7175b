#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""What works with Kafka's tools works with Skiff's, and every command finds the same cluster.
  --kafka: gives the same files and arguments to Kafka's tools instead.
"""
import atexit
import base64
import http.server
import json
import os
import socket
import ssl
import subprocess
import sys
import threading
import urllib.parse

import wire_cases
from apache_kafka import KAFKA_TOOL, require_kafka
from caller import Caller
from issuer import SigningKey, bearer_settings, key_set
from linked_copy import check_link_login
from node_process import Node
from rig import TOOL, certificate, check, eventually, finish, jaas, matches, openssl, properties, read, same, tool, write

WITH_KAFKA = "--kafka" in sys.argv
if WITH_KAFKA:
    require_kafka()
CLUSTER_ID = "/wjUIsVZREu3GAjEZQ+I6Q=="
INT_MAX, YEAR_MS = 2**31 - 1, 365 * 86_400_000

certificate("ca", "/CN=ca")
openssl(*"req -x509 -newkey ed25519 -nodes -subj /CN=middle -keyout middle.key -out middle.crt -CA ca.crt -CAkey ca.key".split())
for holder in ("node", "ann"):
    write(holder + ".pem", read(certificate(holder, "/CN=" + holder, "middle")) + read("middle.crt"))
key = SigningKey("issuer", "ES256")
node = Node("node", {"PLAINTEXT": "PLAINTEXT", "SSL": "SSL", "OAUTH": "SASL_PLAINTEXT"},
            {"ssl.keystore.location": "node.pem", "ssl.truststore.location": "ca.crt", "ssl.client.auth": "required",
             "sasl.enabled.mechanisms": "OAUTHBEARER", **bearer_settings("file://" + write("keys.json", key_set(key)))})


def launch(name, *words, listener="PLAINTEXT"):
    program = [KAFKA_TOOL, "kafka-" + name] if WITH_KAFKA else [TOOL, name]
    process = subprocess.Popen([*program, "--bootstrap-server", node.address(listener), *map(str, words)], text=True,
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    atexit.register(process.kill)
    return process


def run(name, *words, text="", listener="PLAINTEXT"):
    """Its output, and after a failure also its complaints."""
    process = launch(name, *words, listener=listener)
    out, errors = process.communicate(text, timeout=300)
    return out + (errors if process.returncode else "")


def late_broker():
    tool("storage", "format", "-c", node.config(), "-t", CLUSTER_ID)
    early = launch("topics", "--create", "--topic", "t", "--config", "retention.ms=-1")  # it gets a record of 1970
    if not WITH_KAFKA:
        early.stderr.readline()
    node.start()
    matches("a tool waits for a broker that starts later", "Created topic t", early.communicate(timeout=300)[0])
    same("any text is a cluster id", CLUSTER_ID, Caller(node.ports["PLAINTEXT"]).ask("Metadata", 12, {"Topics": []})["ClusterId"])


def round_trip(name, settings, listener="PLAINTEXT"):
    topic = "".join(filter(str.isalpha, name))
    words = ("--topic", topic, "--command-config", properties("client.properties", settings))
    run("topics", "--create", *words, listener=listener)
    sent = run("console-producer", *words, text="x\n", listener=listener)
    got = run("console-consumer", *words, "--from-beginning", "--max-messages", 1, "--timeout-ms", 120_000, listener=listener)
    same(f"one file serves all tools: {name}", "x\n", sent.strip(">") + got)


def files():
    round_trip("large numbers", {
        "max.poll.interval.ms": INT_MAX, "fetch.max.bytes": INT_MAX, "max.partition.fetch.bytes": INT_MAX, "max.request.size": INT_MAX,
        "request.timeout.ms": 3_600_000, "connections.max.idle.ms": YEAR_MS, "auto.commit.interval.ms": INT_MAX, "linger.ms": "+09",
        "compression.type": "zstd", "compression.zstd.level": 19, "reconnect.backoff.max.ms": YEAR_MS})
    round_trip("small numbers", {
        "max.poll.interval.ms": 30_000, "fetch.max.bytes": 1000, "fetch.min.bytes": 0, "retry.backoff.ms": 0, "connections.max.idle.ms": -1,
        "socket.connection.setup.timeout.ms": 900, "reconnect.backoff.ms": 100, "reconnect.backoff.max.ms": 10})
    for trusted in ("ca", "middle", "node"):
        round_trip(f"an intermediate authority, and trust in {trusted}", {
            "security.protocol": "SSL", "ssl.keystore.type": "PEM", "ssl.keystore.location": "ann.pem", "ssl.truststore.type": "PEM",
            "ssl.truststore.location": trusted + ".crt"}, "SSL")


class TokenEndpoint(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        is_known = self.headers["Authorization"] == "Basic " + base64.b64encode(b"app:a secret").decode()
        self.send_response_only(200 if is_known and form["grant_type"] == ["client_credentials"] and form["scope"] == ["a b"] else 401)
        self.end_headers()
        self.wfile.write(json.dumps({"access_token": key.token(), "expires_in": 3600}).encode())


def tokens():
    def settings(url, secret="a secret"):
        os.environ["JAVA_TOOL_OPTIONS"] = "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + url
        return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": url,
                "sasl.login.callback.handler.class": "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
                "sasl.jaas.config": jaas("OAuthBearer", clientId="app", clientSecret=secret, scope="a b")}
    server = http.server.HTTPServer(("127.0.0.1", 0), TokenEndpoint)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    endpoint = f"http://127.0.0.1:{server.server_port}/token"
    round_trip("a token from an issuer", settings(endpoint), "OAUTH")
    check_link_login("a token", node.address("OAUTH"), properties("link.properties", settings(endpoint)), "t")
    for name, words, source in (("a wrong secret", "401", (endpoint, "wrong")),
                                ("a file with a wrong token", "invalid_token", ("file://" + write("token", key.token(aud="other")),))):
        config = properties("client.properties", settings(*source))
        matches(f"{name} is reported", words, run("topics", "--list", "--command-config", config, listener="OAUTH"))


def times_and_plans():
    Caller(node.ports["PLAINTEXT"]).ask("Produce", 9, wire_cases.produce(None, 9, wire_cases.batch(timestamp=1000), "t"))
    run("console-producer", "--topic", "t", text="new\n")
    for group in ((), ("--group", "g")):
        same(f"auto.offset.reset=by_duration skips older records {' '.join(group)}", "new\n",
             run("console-consumer", "--topic", "t", "--max-messages", 1, "--timeout-ms", 120_000, *group,
                 "--command-property", "auto.offset.reset=by_duration:PT1H"))
    matches("a time may be spelled as Java prints it", r"t +0 +0",
            run("consumer-groups", *"--reset-offsets --group g --topic t --dry-run --to-datetime 1970-1-1T1:0:0.0+01:00[CET]".split()))
    plan = write("plan.json", '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}\n\nSave this to use as the ...\n')
    matches("a plan may have the tool's next line", "Success", run("reassign-partitions", "--execute", "--reassignment-json-file", plan))


def deletions():
    for topic in ("orders.eu", "orders-eu"):
        run("topics", "--create", "--topic", topic)
    same("a name deletes one topic, and says so", "Deleted topic orders.eu.\n", run("topics", "--delete", "--topic", "orders.eu"))
    for text in ("orders.eu", '"orders.eu"', "orders.eu,tmp-.*", "(a|b)|orders.eu"):
        matches(f"then {text} deletes nothing", "does not exist", run("topics", "--delete", "--topic", text))
    matches("a pattern deletes what it matches", "Deleted topic orders-eu", run("topics", "--delete", "--topic", ".*"))
    same("but no internal topic", "__consumer_offsets\n", run("topics", "--list"))


def one_cluster():
    config = properties("far.properties", {"bootstrap.servers": "PLAINTEXT://" + node.address("PLAINTEXT")})
    for words in ("topic apply far", "backup saved", "topics --delete --topic far", "topic deleted", "restore saved", "node list",
                  "quorum status", "health"):
        status, text = tool(*words.split(), "--command-config", config)
        check(f"{words} finds the cluster of --command-config", status == 0, text)
    matches("and they have changed that one", "far", run("topics", "--list"))


def wrong_certificates():
    """The first connection is not librdkafka's, so the node advertises a server of the test."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60)
        node.stop()
        node.settings["advertised.listeners"] = f"PLAINTEXT://{node.address('PLAINTEXT')},SSL://127.0.0.1:{server.getsockname()[1]}"
        node.start()
        certificate("other-ca", "/CN=ca")
        stranger = write("stranger.pem", read(certificate("stranger", "/CN=node", "other-ca")) + read("other-ca.crt") + read("node.crt"))
        for trusted, shown, is_taken in (("node", "ann.pem", False), ("ca", stranger, False), ("middle", "ann.pem", True)):
            settings = {"security.protocol": "SSL", "ssl.keystore.location": "ann.pem", "ssl.truststore.location": trusted + ".crt",
                        "reconnect.backoff.ms": 600_000}
            consumer = launch("console-consumer", "--topic", "t", "--command-config", properties("c.properties", settings), listener="SSL")
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(shown)
            try:
                has_spoken = bool(context.wrap_socket(server.accept()[0], server_side=True).recv(1))
            except (ssl.SSLError, ConnectionError):
                has_spoken = False
            consumer.kill()
            consumer.communicate()
            same(f"a consumer that trusts {trusted} {'takes' if is_taken else 'refuses'} {os.path.basename(shown)}", is_taken, has_spoken)


def copied_config():
    copy = Node("copy", {"PLAINTEXT": "PLAINTEXT"}, {}, node_id=2)
    copy.settings.update({"process.roles": "broker", "listeners": "PLAINTEXT://" + copy.address("PLAINTEXT"),
                          "advertised.listeners": "PLAINTEXT://" + node.address("PLAINTEXT"),
                          "controller.quorum.voters": node.settings["controller.quorum.voters"]})
    tool("storage", "format", "-c", copy.config(), "-t", CLUSTER_ID)
    copy.launch()
    eventually(lambda: "its own advertised.listeners" in copy.log() or "Kafka Server started" in copy.log())
    matches("a broker with the address of another is refused", "Broker 1 is running and advertises", copy.log())
    copy.stop()
    del copy.settings["advertised.listeners"]
    copy.start().stop()


late_broker()
files()
tokens()
times_and_plans()
if not WITH_KAFKA:
    deletions()
    one_cluster()
    copied_config()
    wrong_certificates()
node.stop()
finish()
