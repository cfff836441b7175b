#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""What the commands do about things that a list lacks: hidden by ACLs, on a node that is down, or created after the start."""

import json
import string
import subprocess

from cluster import Cluster
from cluster_requests import Transaction, batch
from rig import AUTHORIZER, SERVER, check, eventually, finish, jaas, matches, properties, same, tool

SETTINGS = {
    **AUTHORIZER,
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.jaas.config": jaas("Plain", user_operator="x"),
    "group.initial.rebalance.delay.ms": 0,
    "offsets.topic.replication.factor": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 2,
}
LOGIN = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "operator", "sasl.password": "x"}
cluster = Cluster("node", 3, SETTINGS, protocols={"SASL": "SASL_PLAINTEXT"}).start()
ADMIN = ("-b", cluster.nodes[0].address("PLAINTEXT"))
OPERATOR = ("-b", cluster.nodes[0].address("SASL"), "-c", properties("operator.properties", LOGIN))


def skiff(words, user=OPERATOR):
    status, output = tool(*words.split(), *user)
    return f"{status} {output}"


def must(words):
    cluster.run(*words.split())


def start_reader(words):
    return subprocess.Popen([SERVER, "consume", *words.split(), *ADMIN], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def end_reader(reader):
    eventually(lambda: reader.poll() is not None)
    reader.kill()
    return f"{reader.wait()} {reader.communicate()[0]}"


def start_growing_topics():
    """The groups b, d and f have their coordinator on node 0."""
    must("topic create grown new.1 --replica-assignment 0")
    readers = [start_reader(f"{words} --from-end -n 1") for words in ("grown -g b", "-r new.* -g d")]
    assert eventually(lambda: cluster.committed("b", "grown")[0] == cluster.committed("d", "new.1")[0] == 0)
    must("topics --alter --topic grown --partitions 2 --replica-assignment 0,0")
    must("topic create new.2 --replica-assignment 0")
    cluster.write("grown", batch("first"), 1)
    cluster.write("new.2", batch("first"))
    return readers


def test_hidden_transaction():
    transaction = Transaction(cluster, "pay-1", "orders")
    must("acl add operator --operation All --cluster --topic orders")
    for words in "txn list", "txn hanging":
        matches(f"an empty {words} says what it cannot see", "^0 .*may be hidden: this user may not Describe all", skiff(words))
    same("but not to a user who sees all", "0 There is none.\n", skiff("txn hanging", ADMIN))
    hanging, abort = "txn hanging orders --silent-for 0s", "txn abort orders -p 0 --start-offset 0 --yes"
    for grant, lack in (
        ("--topic orders", "the topic __transaction_state"),
        ("--topic __transaction_state", "all transactional ids"),
    ):
        must(f"acl add operator --operation Describe {grant}")
        for words in hanging, abort:
            matches(f"{words} without {lack}", f"^1 .*cannot tell .* {lack}", skiff(words))
    must("acl add operator --operation Describe --transactional-id *")
    matches("with all rights it does not hang", "^1 .*does not hang", skiff(abort))
    must("acls --add --deny-principal User:operator --operation All --transactional-id pay- --resource-pattern-type prefixed")
    matches("a denial hides it again", "^1 .*cannot tell", skiff(abort))
    denial = "--deny-principal User:operator --operation Describe --cluster"
    must(f"acls --add {denial}")
    matches("also from a user who cannot read the ACLs", "^1 .*cannot tell .* Describe the cluster", skiff(abort))
    must(f"acls --remove --force {denial}")
    transaction.end(True)
    same("its record is committed", "0 pay-1\n", skiff("consume orders -e", ADMIN))


def test_hidden_topics():
    for words in "node drain 2", "node remove 2 --yes", "node replace 2":
        matches(f"{words} does not take hidden replicas for none", "^1 .*cannot tell which replicas", skiff(words + " --dry-run"))
    for words in "cluster wait", "backup saved --no-offsets --no-schemas":
        matches(f"{words} says what it cannot see", "^0 .*may not Describe all topics", skiff(words))
    must("acl add operator --operation Describe --topic *")
    matches("with all topics the replicas count", "^0 .*to move away", skiff("node drain 2 --dry-run"))
    check("and there is no warning", "may not" not in skiff("cluster wait"))
    must("acls --add --deny-principal User:operator --operation All --topic split")
    matches("a denial hides them again", "^1 .*cannot tell", skiff("node drain 2 --dry-run"))


def test_topics_that_are_open_without_an_acl():
    lenient = Cluster("lenient", 1, SETTINGS | {"allow.everyone.if.no.acl.found": "true"}, protocols={"SASL": "SASL_PLAINTEXT"}).start()
    operator = ("-b", lenient.nodes[0].address("SASL"), *OPERATOR[2:])
    for words, is_hidden in (
        ("topic create wages", False),
        ("acl add clerk --operation Read --topic wages", True),
        ("acl add operator --operation Describe --topic *", False),
    ):
        lenient.run(*words.split())
        seen = "wages" not in skiff("topic list", operator), "may not Describe all topics" in skiff("cluster wait", operator)
        same(f"after `{words}` there is a warning exactly if the topic is hidden", (is_hidden, is_hidden), seen)


def test_prefix_that_hides_all_other_topics():
    strict = Cluster("strict", 1, SETTINGS, protocols={"SASL": "SASL_PLAINTEXT"}).start()
    operator = ("-b", strict.nodes[0].address("SASL"), *OPERATOR[2:])
    prefixes = [word for first in string.ascii_lowercase + string.digits + "._-" for word in ("--topic", first)]
    strict.run(*"topic create Wages".split())
    strict.run(*"acl add operator --operation Describe --cluster".split())
    strict.run(*"acl add operator --operation Describe --prefix".split(), *prefixes)
    matches("no allowed prefix is taken for all topics", "may not Describe all topics", skiff("cluster wait", operator))
    strict.stop()


def test_stopped_node():
    lists = "group list", "consumer-groups --list", "txn list"
    check("whole lists have no warning", not any("left out" in skiff(words, ADMIN) for words in lists))
    cluster.write("split", batch("online"))
    cluster.nodes[2].stop()
    assert eventually(lambda: "1 offline" in skiff("topic describe split", ADMIN))
    reader = start_reader("split -g f -e")
    for words in lists:
        matches(f"{words} tells of a missing coordinator", "^0 .*may be left out", skiff(words, ADMIN))
    same("so does the console", False, json.loads(cluster.http("/groups"))["complete"])
    said = end_reader(reader)
    matches("a group does not wait for an offline partition", "^1 .*partition 1 of split has no leader", said)
    matches("and reads the other", "online\n", said)


def test_reader_outlives_its_brokers():
    """Only node 0 serves when the reader starts, and only node 1 when the topic is created anew. Node 2 is the controller."""
    moving = Cluster("moving", 3, {"min.insync.replicas": 1})
    first, second, controller = moving.nodes
    for node in moving.nodes:
        role, listener = ("controller", "CONTROLLER") if node is controller else ("broker", "PLAINTEXT")
        node.settings |= {"process.roles": role, "listeners": f"{listener}://{node.address(listener)}"}
        node.settings["controller.quorum.voters"] = f"2@{controller.address('CONTROLLER')}"
    controller.start()
    first.start()
    moving.run("topic", "create", "reborn", "--replica-assignment", "0")
    moving.run("produce", "reborn", "old")
    command = [SERVER, "consume", "-r", "re.*", "-n", "3", "-b", first.address("PLAINTEXT")]
    reader = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert any(line.endswith("old\n") for line in reader.stdout)
    second.start()
    moving.run("topic", "create", "remains", "--replica-assignment", "1")
    moving.run("produce", "remains", "moved")
    assert any(line.endswith("moved\n") for line in reader.stdout)
    first.stop()
    moving.run("topic", "delete", "reborn", "--yes")
    moving.run("topic", "create", "reborn", "--replica-assignment", "1")
    moving.run("produce", "reborn", "new")
    matches("a reader notices a recreated topic on brokers that came after its start", "^0 .*from its beginning.*new\n", end_reader(reader))
    second.stop()
    controller.stop()


must("topic create __consumer_offsets __transaction_state cleanup.policy=compact --replica-assignment 0,2")
must("topic create split --replica-assignment 0,2")
must("topic create orders --replica-assignment 0")
growing = start_growing_topics()
matches("a controller that may not be asked is not called inactive", "Only brokers were asked, because", skiff("cluster features"))
test_hidden_transaction()
test_hidden_topics()
test_topics_that_are_open_without_an_acl()
test_prefix_that_hides_all_other_topics()
for name, each in zip(("partition", "topic"), growing, strict=True):
    matches(f"a group that began at the end reads all of a new {name}", "^0 .*first\n", end_reader(each))
test_stopped_node()
test_reader_outlives_its_brokers()
finish()
