#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The address of a source broker leads to another broker or cluster. A promotion must not take its groups for the right ones."""

import wire_cases
from cluster import Cluster
from cluster_requests import batch
from rig import AUTHORIZER, finish, jaas, matches, properties, same

GROUPS = [f"group-{i}" for i in range(6)]
SETTINGS = {"offsets.topic.num.partitions": 2, "offsets.topic.replication.factor": 1, "sasl.enabled.mechanisms": "SCRAM-SHA-512"}
LOGIN = properties(
    "login",
    {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.jaas.config": jaas("Scram", username="link", password="secret"),
    },
)


def create_source(name):
    protocols = {"OUTSIDE": "SASL_PLAINTEXT", "UNUSED": "PLAINTEXT"}
    return Cluster(name, 2, {**SETTINGS, **AUTHORIZER, "super.users": "User:ANONYMOUS"}, protocols=protocols)


def advertise(node, outside):
    """The controller lets brokers share a loopback address only if each has another that it does not recognize as one."""
    own = f"[::ffff:127.0.0.1]:{node.ports['UNUSED']}"
    node.settings["advertised.listeners"] = f"PLAINTEXT://{node.address('PLAINTEXT')},OUTSIDE://{outside},UNUSED://{own}"


def fill(source, offset, sees_coordinators, described="*"):
    """Broker 1 leads no partition that is copied, so only its groups are at stake."""
    for topic, leaders in ("orders", [0]), ("__consumer_offsets", [0, 1]):
        assignments = [(leader, [leader]) for leader in leaders]
        request = wire_cases.create(source.peers[0], "=" + topic, partitions=-1, replicas=-1, assignments=assignments)
        source.ask("CreateTopics", 3, request)
    source.write("orders", batch("a", "b", "c"))
    for group in GROUPS:
        source.commit(group, "orders", offset)
    source.run("configs", "--alter", "--user", "link", "--add-config", "SCRAM-SHA-512=[password=secret]")
    rights = ["Read --topic orders", "DescribeConfigs --topic orders", "Describe --group " + described, "Alter --cluster"]
    for right in rights + ["Describe --topic __consumer_offsets"] * sees_coordinators:
        source.run("acls", "--add", "--allow-principal", "User:link", "--operation", *right.split())
    return source


def check_case(name, wrong_address, problem, sees_coordinators=True, described="*"):
    east, west = create_source(name + "-east"), Cluster(name + "-west").start()
    first, second = east.nodes
    advertise(first, first.address("OUTSIDE"))
    advertise(second, wrong_address(first))
    fill(east.start(), 2, sees_coordinators, described)
    created = west.link(f"create dr --source {first.address('OUTSIDE')} --topic orders --source-config {LOGIN}")
    matches(f"{name}: the link is created", "^0: ", created)
    west.reaches(f"{name}: the status has the cause", "dr", problem)
    matches(f"{name}: promote refuses", "^1: ", west.link("promote dr --timeout 3"))

    if described != "*":
        east.run("acls", "--add", "--allow-principal", "User:link", "--operation", "Describe", "--group", "*")
    second.stop()
    advertise(second, second.address("OUTSIDE"))
    second.launch()
    if not sees_coordinators:
        west.reaches(f"{name}: the status says what cannot be checked", "dr", "give the link Describe on the topic __consumer_offsets")
        matches(f"{name}: all groups are excluded", "^0: ", west.link("alter dr --add-excluded-group *"))
        west.reaches(f"{name}: the link is ready without them", "dr", "ready for a promotion")
        same(f"{name}: and nothing is unknown then", "whole", west.verdict("promote dr --dry-run")[1]["outcome"])
        matches(f"{name}: they are included again", "^0: ", west.link("alter dr --remove-excluded-group *"))
        west.reaches(f"{name}: the link is ready", "dr", "ready for a promotion")
        matches(f"{name}: so does promote", "^0: .*unknown: groups of broker 1 .*was not compared", west.link("promote dr"))
    else:
        west.promote("dr")
    same(f"{name}: all groups have their offsets", [2] * len(GROUPS), [west.committed(group, "orders")[0] for group in GROUPS])
    east.kill()
    west.kill()


def alias_of(node):
    return f"localhost:{node.ports['OUTSIDE']}"


check_case("alias", alias_of, "broker 1 of the source does not serve its partitions")
check_case("shared", lambda first: first.address("OUTSIDE"), "broker 1 of the source does not serve its partitions")
check_case("few-rights", alias_of, "several brokers of the source have group", sees_coordinators=False)
check_case("hidden-groups", alias_of, "several brokers of the source have group", sees_coordinators=False, described="none")
twin = fill(create_source("twin").start(), 1, True)
check_case("other-cluster", lambda _: twin.nodes[1].address("OUTSIDE"), "seems to lead to another broker")
finish()
