#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat:tests/system/faults python3 -B
"""Commands that must not give a sure answer that is wrong: after a long prompt, with times, with client files, and about schemas."""

import subprocess
import time
from datetime import datetime, timedelta, timezone

import secured_node
from cluster import Cluster
from lossy_proxy import LossyProxy
from node_process import Node
from rig import SERVER, certificate, check, eventually, finish, matches, properties, require_features, same, write
from secured_node import ADMIN_PASSWORD, User
from typed import on_terminal

require_features("pseudo-terminals")
TIMEOUT_MS = 1000
node = secured_node.start(**{"ssl.client.auth": "requested"})
admin = User(node)
PLAIN = node.address("PLAINTEXT")


def skiff(*words, text=""):
    """The status, a blank, and all output."""
    done = subprocess.run([SERVER, *words], input=text, capture_output=True, text=True, timeout=120, check=False)
    return f"{done.returncode} {done.stdout}{done.stderr}"


def test_prompts():
    config = properties("hasty.properties", {"bootstrap.servers": PLAIN, "request.timeout.ms": TIMEOUT_MS})

    def outlast_timeout():
        ends = time.monotonic() + 1.2 * TIMEOUT_MS / 1000
        eventually(lambda: time.monotonic() > ends)

    def restart():
        node.stop()
        node.start()

    for name, meanwhile in ("the timeout has passed", outlast_timeout), ("the node has restarted", restart):
        admin.lines("topic", "create", "doomed")
        screen = on_terminal(f"topic delete doomed -c {config}", ("Continue", meanwhile), ("Continue", "y"))
        matches(f"a deletion is confirmed when {name}", "^status 0\n.*Deleted", screen)
        same("the prompt has named the cluster, and nothing else does", 1, screen.count(PLAIN))


def test_other_cluster():
    stray = Node("stray", {"OWN": "PLAINTEXT", "MAPPED": "PLAINTEXT"}, {})
    stray.settings["advertised.listeners"] = f"OWN://{stray.address('OWN')},MAPPED://{PLAIN}"
    stray.start()
    admin.lines("topic", "create", "mine")
    admin.lines("group", "reset", "mine", "--topic", "mine", "--to", "earliest", "--yes")
    config = properties("stray.properties", {"bootstrap.servers": stray.address("MAPPED"), "default.api.timeout.ms": 1000})
    for words in ("topic", "create", "astray"), ("cluster", "config", "max.connections=999"), ("group", "delete", "mine", "--yes"):
        matches(f"{words[0]} does not change the cluster at an advertised address", "^1 .*instead of one of", skiff(*words, "-c", config))
    stray.stop()

    def replace_cluster():
        node.stop()
        stray.ports["MAPPED"] = node.ports["PLAINTEXT"]
        stray.settings["listeners"] = ",".join(f"{name}://{stray.address(name)}" for name in stray.ports)
        stray.start()
        assert skiff("topic", "create", "mine", "-b", PLAIN).startswith("0 ")

    screen = on_terminal(f"topic delete mine -b {PLAIN}", ("Continue", replace_cluster), ("Continue", "y"))
    matches("nor one that has taken the address during a prompt", "^status 1\n.*instead of one of", screen)
    matches("which keeps its topic", "^0 .*mine", skiff("topic", "list", "-b", PLAIN))
    stray.stop()
    node.start()


def test_lost_responses():
    pair = [Node(f"pair{i}", {"OWN": "PLAINTEXT", "LOSSY": "PLAINTEXT"}, {}, node_id=i) for i in range(2)]
    proxies = [LossyProxy(each.ports["LOSSY"]) for each in pair]
    for each, proxy in zip(pair, proxies, strict=True):
        each.settings["advertised.listeners"] = f"OWN://{each.address('OWN')},LOSSY://{proxy.bootstrap}"
    Cluster.of(pair).start()

    def is_listed(topic):
        return all(topic in skiff("topic", "list", "-b", each.address("OWN")) for each in pair)

    assert eventually(lambda: skiff("topic", "apply", "old", "-r", "2", "-b", pair[0].address("OWN")).startswith("0 ") and is_listed("old"))
    for key, words in (19, ("topic", "create", "new")), (37, ("topic", "alter", "old", "--partitions", "3")):
        for proxy in proxies:
            proxy.api_key, proxy.next_loss = key.to_bytes(2), "lose_answer"
        matches(f"{words[1]} without a response is in doubt", "^1 .*may have been made", skiff(*words, "-b", proxies[0].bootstrap))
        same("and is sent once", 1, [proxy.next_loss for proxy in proxies].count(None))
    for each in pair:
        each.abandon()


def test_times():
    admin.lines("topic", "create", "timed")
    for value in "abc":
        admin.lines("produce", "timed", value)
    second = admin.objects("consume", "timed", "--exit-at-end")[1]["timestamp"]
    oslo = datetime.fromtimestamp(second / 1000, timezone(timedelta(hours=1))).isoformat(" ", "milliseconds")
    for shown in second, oslo:
        same(f"consume takes {shown}", ["b", "c"], admin.lines("consume", "timed", "--exit-at-end", "--from", shown))
        plan = admin.objects("group", "reset", "g", "--topic", "timed", "--to", shown, "--dry-run")
        same("and so does a reset", [1], [row["new_offset"] for row in plan])
    matches("microseconds are no time", "^2 ", admin.run("topic", "empty", "timed", "--before", second * 1000, "--yes").said)
    without_zone = oslo.removesuffix("+01:00")
    for words in (
        ("group", "reset", "g", "--topic", "timed", "--dry-run", "--to"),
        ("topic", "empty", "timed", "--before"),
        ("consume", "timed", "--exit-at-end", "--from"),
    ):
        matches(f"{words[0]} points out a time in the future", "lies [45][0-9]m.* in the future.*UTC", admin.run(*words, without_zone).said)


def test_addresses():
    for key in "bootstrap.server", "BOOTSTRAP.SERVERS", "spring.kafka.bootstrap-servers", "boostrap.servers", "KAFKA_BOOTSTRAP_SERVERS":
        config = properties("misspelt.properties", {key: PLAIN})
        for words in ("topic", "create", "lost"), ("produce", "timed", "lost"), ("quorum", "status"):
            matches(f"{words[0]} refuses {key}", f"^1 .*no setting {key}.*write bootstrap.servers", skiff(*words, "-c", config))
    matches("unless the address is given, too", "^0 ", skiff("topic", "list", "-c", config, "-b", PLAIN))


def test_naming():
    config = properties("plain.properties", {"bootstrap.servers": PLAIN})
    cluster = admin.objects("cluster", "info")[0]["cluster_id"]
    write("int.avsc", '"int"')
    changes = [
        ("topic", "create", "named"),
        ("topic", "config", "named", "retention.ms=9d"),
        ("produce", "named", "x"),
        ("group", "reset", "g", "--topic", "named", "--to", "earliest", "--yes"),
        ("topic", "empty", "named", "--yes"),
        ("quota", "set", "--user", "x", "producer_byte_rate=1MB"),
    ]
    for words in changes:
        said = skiff(*words, "-c", config)
        check(f"{' '.join(words[:2])} names its cluster once", said.count(f"changing cluster {cluster} at {PLAIN}\n") == 1, said)
    matches("so does a schema", f"^0 .*changing cluster {cluster}", admin.run("schema", "register", "named-value", "int.avsc").said)
    for words in ("topic", "create", "given", "-b", PLAIN), ("topic", "list", "-c", config), ("topic", "config", "named", "-c", config):
        said = skiff(*words)
        check(f"but not {' '.join(words[:4])}", said.startswith("0 ") and "changing" not in said, said)


def test_librdkafka_names():
    certificate("other", "/CN=somebody else")
    login = {
        "bootstrap.servers": node.address("SASL_SSL"),
        "security.protocol": "sasl_ssl",
        "sasl.mechanisms": "PLAIN",
        "sasl.username": "admin",
        "sasl.password": ADMIN_PASSWORD,
        "ssl.ca.location": "ca.crt",
        "ssl.certificate.location": "node.crt",
        "ssl.key.location": "node.key",
    }

    def as_kcat(changes, *words):
        return skiff(*words, "-c", properties("kcat.properties", login | changes))

    matches("a file for kcat logs a verb in", "^0 .*timed", as_kcat({}, "topic", "list"))
    # On a busy machine the consumer does not wait for the registry, and says so.
    matches("and a consumer", "^0 a\nb\nc\n(skiff consume: [^\n]* timed out [^\n]*\n)?$", as_kcat({}, "consume", "timed", "--exit-at-end"))
    matches("and at the registry", "^0 .*named-value", as_kcat({}, "schema", "list"))
    matches("its password counts", "^1 .*Authentication failed", as_kcat({"sasl.password": "wrong"}, "topic", "list"))
    admin.lines("user", "create", "slash", "--password-file", write("slash", "a\\tb"))
    slash = {"sasl.mechanisms": "SCRAM-SHA-512", "sasl.username": "slash", "sasl.password": "a\\tb"}
    matches("a backslash in it is no escape", "^0 ", as_kcat(slash, "topic", "list"))
    matches("its authority counts", "^1 .*certificate", as_kcat({"ssl.ca.location": "other.crt"}, "topic", "list"))
    matches("its key counts", "^1 .*key", as_kcat({"ssl.key.location": "other.key"}, "topic", "list"))
    matches("half a login is refused", "^1 .*must both have a value", as_kcat({"sasl.password": ""}, "topic", "list"))
    other_trust = {"schema.registry.ssl.truststore.location": "other.crt"}
    matches("a registry can have a truststore of its own", "^1 .*schema registry.*certificate", as_kcat(other_trust, "schema", "list"))
    said = User(node, **{"ssl.truststore.location": ""}).run("schema", "list", SSL_CERT_FILE="ca.crt").said
    matches("SSL_CERT_FILE counts for brokers and registry", "^0 .*named-value", said)


def test_error_codes():
    wrong = properties(
        "wrong.properties",
        {
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": "ca.crt",
            "sasl.mechanisms": "PLAIN",
            "sasl.username": "admin",
            "sasl.password": "wrong",
        },
    )
    for code, words in {
        "GROUP_ID_NOT_FOUND": ("group", "describe", "not authorized", "-b", PLAIN),
        "UNKNOWN_TOPIC_OR_PARTITION": ("topic", "describe", "missing", "-b", PLAIN),
        "SASL_AUTHENTICATION_FAILED": ("node", "list", "-b", node.address("SASL_SSL"), "-c", wrong),
    }.items():
        matches(f"with --json a failure ends in {code}", f'^1 skiff .*\n{{"error":"{code}"}}\n$', skiff(*words, "--json"))
        check("and not without it", "{" not in skiff(*words))


def test_schema_checks():
    write("string.avsc", '"string"')
    for subject in "nmaed-value", "named":
        said = admin.run("schema", "check", subject, "string.avsc").said
        matches(f"nothing is compared with {subject}", f"^0 [^\n]*nothing was compared: there is no subject {subject}\n.*named-value", said)
        matches("which can be a failure", "^1 ", admin.run("schema", "check", subject, "string.avsc", "--must-compare").said)
    same("JSON says so", [False], [each["compared"] for each in admin.objects("schema", "check", "named", "string.avsc")])
    said = admin.run("schema", "check", "named-value", "int.avsc", "--must-compare").said
    matches("a real comparison passes", "^0 .*is compatible", said)


test_prompts()
test_other_cluster()
test_lost_responses()
test_times()
test_addresses()
test_naming()
test_librdkafka_names()
test_error_codes()
test_schema_checks()
node.stop()
finish()
