"""See site_upgrade.sh."""

import json
import os
import re
import subprocess
import sys

import rig
from caller import Caller, tls_context
from node_process import Node
from rig import check, finish, jaas, matches, properties, same, tool
from secured import secured_cluster
from verifier import CLIENT_SETTINGS, Verifier, patiently

OLD, NEW, ENDPOINT = sys.argv[1], rig.SERVER, sys.argv[2]
TODAYS_TOOL = rig.TOOL
VERSIONS = {program: subprocess.check_output([program, "--version"], text=True).split()[1] for program in (OLD, NEW)}
SETTINGS = {
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
    "transaction.state.log.min.isr": 2,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "log.segment.delete.delay.ms": 86400000,
    # On a busy machine, healthy nodes seem to hang.
    "broker.demotion.timeout.ms": 20000,
    "controller.quorum.election.timeout.ms": 3000,
    "leader.imbalance.check.interval.seconds": 3,  # each program must soon lead, upload and copy
}
STORE = {
    "remote.log.storage.system.enable": "true",
    "remote.log.storage.url": "s3://skiff/site",
    "remote.log.storage.s3.endpoint": ENDPOINT,
    "remote.log.storage.s3.region": "us-east-1",
    "remote.log.storage.s3.access.key.id": "key",
    "remote.log.storage.s3.secret.access.key": "secret",
    "remote.log.manager.task.interval.ms": 2000,
    "log.retention.check.interval.ms": 2000,
}
TIERED = ["remote.storage.enable=true", "segment.ms=8000", "local.retention.ms=8000", "retention.ms=-1"]
NUMBERS = "".join(f"{number}\n" for number in range(100))


def must(name: str, is_good: object, shown: object = "") -> None:
    if not check(name, is_good, shown):
        finish()


def run(*words: object, login: str = "", address: str = "", text: str = "") -> str:
    """The exit status, a colon, and the output. Without a login it runs as admin, and without an address at the site."""
    status, output = tool(
        *words, "--bootstrap-server", address or site.address, "--command-config", login or site.client_config, text=text
    )
    return f"{status}: {output}"


def comes_to(name: str, expression: str, *words: object) -> None:
    """Repeats a command until its result matches."""
    is_good = patiently(lambda: re.search(expression, run(*words), re.S))
    must(name, is_good, "" if is_good else run(*words))


def login_of(user: str) -> str:
    login = {"sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": jaas("Scram", username=user, password=user + "-secret")}
    trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": os.path.abspath("ca.crt")}
    return properties(
        user + ".properties", {"security.protocol": "SASL_SSL", **trust, **login, **(CLIENT_SETTINGS if user == "shop" else {})}
    )


def add_user(user: str, *rights: str, address: str = "") -> None:
    commands = [f"configs --alter --user {user} --add-config SCRAM-SHA-512=[password={user}-secret]"]
    for command in commands + [f"acls --add --allow-principal User:{user} {right}" for right in rights]:
        result = run(*command.split(), address=address)
        assert result.startswith("0: "), result


def all_of(prefix: str) -> str:
    return f"--operation All --resource-pattern-type prefixed --topic {prefix} --group {prefix} --transactional-id {prefix}"


def offsets(topic: str, time: str, address: str = "") -> list[int]:
    def ask() -> list[int]:
        found = re.findall(rf"{topic}:\d+:(\d+)", run("get-offsets", "--topic", topic, "--time", time, address=address))
        return [int(offset) for offset in found] if len(found) == 3 else []

    return patiently(ask)


def reaches(topic: str, time: str, goals: list[int]) -> object:
    return patiently(lambda: all(offset >= goal > 0 for offset, goal in zip(offsets(topic, time), goals, strict=True)))


# ---- deleted topics ----


def delete_topic(name: str, *settings: str) -> None:
    """A group has read 40 of its 100 records."""
    site.run("topic", "create", name, "-p", 1, "-r", 3, *settings)
    site.run("console-producer", "--topic", name, text=NUMBERS)
    site.run("consumer-groups", "--group", name, "--topic", name, "--reset-offsets", "--to-offset", 40, "--execute")
    if settings:
        comes_to(f"{name} is only in the store", f"{name}:0:100", "get-offsets", "--topic", name, "--time", "earliest-local")
    site.run("topic", "delete", name, "--yes")
    kept.add(name)


def undelete_topic(name: str) -> None:
    matches(f"{name} is undeleted", "^0: .*undeleted", run("topic", "undelete", name))
    kept.remove(name)
    comes_to("with its group's offset", rf"{name} +{name} +0 +40 +100 ", "consumer-groups", "--describe", "--group", name)
    records = run("console-consumer", "--topic", name, "--from-beginning", "--max-messages", 100, "--timeout-ms", 100000)
    same("and its records", NUMBERS.split(), re.findall(r"(?m)^(?:0: )?(\d+)$", records))


# ---- what must hold all the time ----


def check_logins(when: str, node: Node) -> None:
    def error_of(password: str) -> int:
        return Caller(node.ports["CLIENT"], tls_context()).scram(512, "shop", password)["ErrorCode"]

    def error_at(topic: str) -> int:
        caller = Caller(node.ports["CLIENT"], tls_context())
        caller.scram(512, "shop", "shop-secret")
        return caller.ask("Metadata", 7, {"Topics": [{"Name": topic}]})["Topics"][0]["ErrorCode"]

    found = error_of("shop-secret"), error_of("wrong"), error_at(canary.topic + "-in"), error_at("private")
    same(f"{when}: it knows the user, and refuses a wrong password and a topic without an ACL", (0, 58, 0, 29), found)


def check_features(when: str) -> None:
    canary.await_records()
    mover.await_line("all clients are running")
    tiered, linked = canary.topic + "-in", mover.topic + "-in"
    written, copied = offsets(tiered, "latest"), offsets(linked, "latest", source.address("CLIENT"))
    must(f"{when}: new records move to the store", reaches(tiered, "earliest-local", written), written)
    must(f"{when}: the link copies new records", reaches(linked, "latest", copied), copied)
    comes_to(
        f"{when}: the deleted topics are kept", "^0: " + "".join(rf"(?=.*\n{name} [^\n]* complete )" for name in kept), "topic", "deleted"
    )


def check_whole_history(when: str) -> None:
    canary.await_more("history_passes", 1)
    same(f"{when}: skiff verify has read from the store, and has found nothing", 0, canary.count("anomalies") + mover.count("anomalies"))
    comes_to(f"{when}: the link's copy is right", "^0: the copy (equals|matches) the source", "link", "verify", "dr")
    comes_to(f"{when}: the cluster is healthy", "^0: healthy", "health")


# ---- the manual's steps ----


def start_node(node: Node) -> None:
    node.start()
    words = "cluster", "wait", "--node", node.settings["node.id"], "--timeout", "60s"
    assert patiently(lambda: run(*words).startswith("0: ")), run(*words)


def list_nodes() -> dict:
    return json.loads(patiently(lambda: re.search(r'\{.*"active_controller":\d.*', run("node", "list", "--json")))[0])


def roll(what: str, program: str) -> None:
    """One node at a time, and the active controller last."""
    controller = site.nodes[list_nodes()["active_controller"]]
    for node in sorted(site.nodes, key=lambda each: each is controller):
        when = f"{what}, {node.name}"
        status, output = subprocess.getstatusoutput(f"'{program}' server --check-config '{node.config()}'")
        check(f"{when}: the config is accepted as it is", status == 0, output)
        node.stop()
        same(f"{when}: it stops cleanly", 0, node.process.returncode)
        node.server = program
        start_node(node)
        wanted = [VERSIONS[each.server] for each in site.nodes]
        must(f"{when}: the nodes run {wanted}", patiently(lambda w=wanted: [each["version"] for each in list_nodes()["nodes"]] == w))
        check_logins(when, node)
        check_features(when)
    check_whole_history(what)


site = secured_cluster(3, SETTINGS | STORE)
security = {key: value for key, value in site.nodes[0].settings.items() if re.match(r"ssl|sasl|listener\.name|super|authorizer", key)}
source = Node("source", dict.fromkeys(("BROKER", "CLIENT", "CONTROLLER"), "SASL_SSL"), security, OLD).start()
for each_node in site.nodes:
    each_node.server = OLD
site.start()
kept: set[str] = set()

rig.TOOL = OLD
add_user("shop", all_of("shop"), all_of("moving"))
add_user("shop", all_of("moving"), address=source.address("CLIENT"))
add_user("copier", "--operation Read --operation DescribeConfigs --topic * --group *", address=source.address("CLIENT"))
site.run("topic", "create", "private")
delete_topic("for-the-upgrade")
delete_topic("for-the-crash", *TIERED)
AS_SHOP = "--command-config", login_of("shop"), "--rate", "3"
canary = Verifier("shop", "--bootstrap-server", site.address, *AS_SHOP, *(f"--topic-config={setting}" for setting in TIERED))
mover = Verifier("moving", "--bootstrap-server", source.address("CLIENT"), "--move-to", site.address, *AS_SHOP)
FROM_SOURCE = "--source", source.address("CLIENT"), "--source-config", login_of("copier")
comes_to("a link is created", "created link|exists", "link", "create", "dr", *FROM_SOURCE, "--topic", "moving*", "--timeout", 60)
check_features("the release")
check_whole_history("the release")

rig.TOOL = TODAYS_TOOL
matches("today's tool backs up a topic of the release", "^0: ", run("backup", "before", "--topic", canary.topic + "-in"))
roll("the upgrade", NEW)
undelete_topic("for-the-upgrade")
delete_topic("for-the-downgrade", *TIERED)
roll("the downgrade", OLD)
undelete_topic("for-the-downgrade")
roll("the second upgrade", NEW)

for each_node in site.nodes:
    each_node.abandon()
site.start()
for each_node in site.nodes:
    check_logins(f"after a crash of all nodes, {each_node.name}", each_node)
check_features("after the crash")
check_whole_history("after the crash")
undelete_topic("for-the-crash")

with mover.moving():
    comes_to("the link is ready", "ready for a promotion", "link", "status", "dr")
    comes_to("and is promoted", "^0: .*nothing is lost", "link", "promote", "dr", "--timeout", 60)
canary.finish()
mover.finish()
for each_node in (*site.nodes, source):
    each_node.stop()
finish()
