#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A change of settings that deletes records says how many, and asks on a terminal.

The node checks retention once an hour, so the records stay for the next case.
"""

import os
import re
import time

import wire_cases
from node_process import Node
from rig import AUTHORIZER, finish, jaas, matches, properties, require_features, same, write
from typed import column, on_terminal, run, says
from wire_peer import Peer

require_features("pseudo-terminals")
os.environ["XDG_CONFIG_HOME"] = os.path.abspath("config")
os.environ["SKIFF_PROFILE"] = "admin"
SETTINGS = {
    **AUTHORIZER,
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.jaas.config": jaas("Plain", user_ann="secret"),
    "log.retention.check.interval.ms": 3_600_000,
}
node = Node("node", {"PLAINTEXT": "PLAINTEXT", "SASL": "SASL_PLAINTEXT"}, SETTINGS).start()
run(f"profile set admin -b {node.address('PLAINTEXT')}")
peer = Peer(node.address("PLAINTEXT"))


def create(topic, *settings):
    """The topic gets ten records, which are 9.5 to 0.5 days old."""
    run(f"topic create {topic} {' '.join(settings)}")
    for age in range(19, 0, -2):
        ms = int(time.time() * 1000) - age * 43_200_000
        batch = wire_cases.batch([b""], records=wire_cases.record(0, b"key", b"x" * 1000), timestamp=ms, latest=ms)
        peer.must("Produce", 9, {**wire_cases.produce(None, 9, batch, topic, 0), "TimeoutMs": 30000})


def deletes(line, expression):
    says(f"{line} --keep-records", 1, f"would delete {expression}.*; nothing was changed")


def keeps(line):
    done = run(f"{line} --keep-records")
    same(f"skiff {line} deletes nothing", (0, ""), (done.returncode, re.sub(".*changing cluster.*\n", "", done.stderr)))


def retention(topic):
    return column(f"topic config {topic} retention.ms", "value")[0]


def test_topic_settings():
    create("t", "retention.ms=-1")
    deletes("topic config t retention.ms=3d", r"about 7 record\(s\) of topic t \(by age\)")
    deletes("topic config t retention.ms=+30", "about 10 record")
    deletes("topic config t --unset retention.ms", "about 3 record")
    deletes("topic alter t retention.bytes=5KB", r"about 6 record\(s\) of topic t \(by size\)")
    deletes("topic apply t retention.ms=3d retention.bytes=5KB", r"about 7 record\(s\) of topic t \(by age; by size\)")
    deletes("topic config t cleanup.policy=compact", r"an unknown number of records of topic t \(by compaction\)")
    keeps("topic config t retention.ms=30d retention.bytes=1MB")
    says("topic config t retention.ms=1d segment.ms=soon --keep-records", 1, "soon")
    create("c", "cleanup.policy=compact", "min.compaction.lag.ms=30d")
    keeps("topic config c retention.ms=1d")
    deletes("topic config c cleanup.policy=compact,delete", "about 9 record")
    deletes("topic config c --unset min.compaction.lag.ms", "an unknown number")
    keeps("topic create empty")
    keeps("topic config empty cleanup.policy=compact,delete retention.ms=1h retention.bytes=1")
    for line in "topic config empty", "topic create new", "topic apply new":
        deletes(f"{line} retention.ms=30", r"all future records of topic \w+ \(retention.ms is below a second")


def test_defaults():
    keeps("cluster config log.retention.ms=20d")
    create("heir")
    only_heir = r"about 8 record\(s\) of topic heir \(by age\)(?=;)"
    deletes("cluster config log.retention.ms=2d", only_heir)
    deletes("node config 1 log.retention.ms=2d", only_heir)
    deletes("cluster config --unset log.retention.ms", "about 3 record")
    deletes("cluster config log.cleanup.policy=compact", "an unknown number of records of topic ")
    keeps("node config 1 log.retention.ms=15d")
    keeps("cluster config log.retention.ms=2d")
    deletes("node config 1 --unset log.retention.ms", only_heir)


def test_few_rights():
    password = jaas("Plain", username="ann", password="secret")
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": password}
    ann = "-c " + properties("ann.properties", {"bootstrap.servers": node.address("SASL"), **login})
    run("acl add ann --topic t --operation AlterConfigs,Describe")
    run("acl add ann --cluster --operation AlterConfigs")
    deletes(f"topic config t retention.bytes=1KB {ann}", r"an unknown number of records of topic t \(by size\)")
    deletes(f"cluster config log.retention.ms=1d {ann}", "an unknown number of records of topics that you cannot list")


def test_terminal():
    file = write("cluster.yaml", "topics: [{name: t, config: {retention.ms: 30}}]")
    for line in "topic config t retention.ms=30", "topic apply t retention.ms=30", f"apply {file}", "node config 1 log.retention.ms=30":
        matches(f"skiff {line} asks", r"^status 1\n.*This will delete about 10 record.*nothing was", on_terminal(line, (r"\[y/N\]", "n")))
    same("and no means no", "2592000000", retention("t"))
    matches("yes goes on", "^status 0", on_terminal("topic config t retention.ms=6d", (r"\[y/N\]", "y")))
    matches("--yes only tells", "^status 0\n.*delete about 5 record", on_terminal("topic config t retention.ms=5d --yes"))
    kafka = "configs --alter --topic t --add-config retention.ms=4d"
    matches("so does Kafka's tool", "^status 0\n.*delete about 6 record.*Completed", on_terminal(kafka))


def test_scripts():
    done = run("topic config t retention.ms=3d --yes")
    same("a script goes on with --yes", (0, "t: retention.ms=259200000 (3d)\n"), (done.returncode, done.stdout))
    matches("and is told", "delete about 7 record", done.stderr)
    same("JSON has the number", [8], column("topic apply t retention.ms=2d --yes", "records_to_delete"))
    same("or null", [None], column("topic config t cleanup.policy=compact,delete --yes", "records_to_delete"))
    same("also in a plan", [10], column("plan cluster.yaml", "records_to_delete"))
    says("plan cluster.yaml", 0, r"0 to create, 1 to change\. The new settings delete about 10 record")
    says("apply cluster.yaml --yes", 0, r"0 created, 1 changed\. The new settings delete about 10 record")
    same("which is applied", "30", retention("t"))


for test in (test_topic_settings, test_defaults, test_few_rights, test_terminal, test_scripts):
    test()
node.stop()
finish()
