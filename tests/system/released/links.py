"""See links.sh. Further arguments choose among the cases by their names."""

import re
import sys
from pathlib import Path

import rig
import wire_cases
from clusters import Cluster, Transaction, batch
from rig import check, eventually, finish, matches, same

OLD, NEW = sys.argv[1], rig.SERVER
SETTINGS = {**rig.AUTHORIZER, "super.users": "User:ANONYMOUS", "log.retention.check.interval.ms": 100}
TOPICS = ("orders", "remade", "single")
TOOLS = {OLD: OLD, NEW: rig.TOOL}


def restart_as(cluster, *servers):
    cluster.stop()
    for node, server in zip(cluster.nodes, servers, strict=True):
        node.server = server
    return cluster.start()


def start_at_level_8(name, *servers):
    """The first node copies topics and group offsets, and the last one is the only controller."""
    cluster = Cluster(name, len(servers), SETTINGS, OLD)
    *brokers, controller = cluster.nodes
    for node in cluster.nodes:
        node.settings["controller.quorum.voters"] = f"{len(brokers)}@{controller.address('CONTROLLER')}"
    for node in brokers:
        node.settings.update({"process.roles": "broker", "listeners": "PLAINTEXT://" + node.address("PLAINTEXT")})
    cluster.start()
    return restart_as(cluster, *servers) if NEW in servers else cluster


def await_records(copy, source):
    """Only the release shows an empty batch at a log's end, so those are left out."""

    def records(cluster):
        return [data for topic in TOPICS for data in cluster.batches(topic) if data[57:61] != bytes(4)]

    assert eventually(lambda: set(TOPICS) <= set(copy.run("topics", "--list").split()) and records(copy) == records(source))
    copy.await_copy("dr", source)


def check_promoted_by_release():
    def check_ends(when):
        for topic in topics:
            request = wire_cases.fetch(None, 10, topic, ends[topic], wait_ms=1)
            found = west.ask("Fetch", 10, request)["Responses"][0]["Partitions"][0]
            seen = west.end(topic), found["HighWatermark"], found["Records"] or b""
            same(f"{when}: {topic} ends before the empty batch", (ends[topic], ends[topic], b""), seen)

    rig.TOOL = OLD
    east, west = start_at_level_8("promoted-east", OLD), start_at_level_8("promoted-west", OLD)
    topics = ("idle", "compacted", "aborted")
    for name in topics:
        east.create(name)
        east.write(name, batch("a", "b", key=b"k"))
    west.create_link("dr", east)
    west.await_copy("dr", east, *topics)
    matches("the release promotes", "^0: ", west.link("promote dr --topic idle --topic compacted"))
    Transaction(east, "unfinished", "aborted")
    assert west.has_copy_of(east, "aborted")
    matches("and fails over", "^0: ", west.link("failover dr"))
    east.stop()
    west.run("configs", "--alter", "--topic", "compacted", "--add-config", "cleanup.policy=compact,max.compaction.lag.ms=1")
    assert eventually(lambda: list(Path("promoted-west0.data/compacted-0").glob("compacted-3-*")))
    ends = {"idle": 2, "compacted": 2, "aborted": 4}
    same("it shows the empty batches", [ends[name] + 1 for name in topics], [west.end(name) for name in topics])
    rig.TOOL = TOOLS[NEW]
    restart_as(west, NEW)
    check_ends("after the upgrade")
    west.run("features", "upgrade")
    west.kill()
    west.start()
    check_ends("after a crash at the next level")
    same("the next record follows the batch", 3, west.write("idle", batch("c")))
    west.stop()


def live_a_life(what, east, west):
    """Ends with a link that copies from east to west again."""

    def run(cluster, words, pattern=""):
        matches(f"{what}: {words}", "^0: .*" + pattern, cluster.link(words))

    def has_acl(cluster):
        return "User:shop" in cluster.run("acls", "--list")

    for name in TOPICS:
        east.create(name, partitions=2)
        east.write(name, batch("a", "b"))
    east.commit("billing", "orders", 1)
    east.commit("audit", "remade", 2)
    east.run("acls", "--add", "--allow-principal", "User:shop", "--operation", "Write", "--topic", "orders")
    west.create_link("dr", east, "--topic * --acls --quotas --config segment.ms=900000")
    await_records(west, east)
    check(f"{what}: offsets and ACLs follow", west.committed("billing", "orders")[0] == 1 and eventually(lambda: has_acl(west)))
    west.reaches(f"{what}: status", "dr", "ready for a promotion")
    for words in ("list", "verify dr", "alter dr --rate 100M --exclude-topic scratch", "pause dr", "resume dr"):
        run(west, words)
    run(west, "promote dr --topic single", "nothing is lost")

    east.ask("DeleteTopics", 3, wire_cases.delete(None, 3, "remade"))
    east.create("remade", partitions=2)
    east.write("remade", batch("new"))
    west.reaches(f"{what}: a new topic is seen", "dr", "created again")
    run(west, "resync dr", "resyncing")
    await_records(west, east)
    check(f"{what}: the resync has set its group back", west.committed("audit", "remade")[0] <= 0)

    run(west, "failover dr", "failed over")
    west.write("orders", batch("west"))
    east.write("orders", batch("only-east"))
    east.commit("billing", "orders", 3)
    run(west, "reverse dr --set-aside", "reversed link dr")
    west.commit("billing", "orders", 2)
    await_records(east, west)
    same(f"{what}: the old source's group follows", 2, east.committed("billing", "orders")[0])
    run(east, "reverse dr", "nothing is lost.*reversed link dr")
    east.write("orders", batch("home"))
    east.commit("billing", "orders", 4)
    await_records(west, east)
    same(f"{what}: the records", ["a", "b", "west", "home"], west.consume("orders", 4))


def check_way_back(what, east, west):
    rig.TOOL = OLD
    for cluster in (east, west):
        restart_as(cluster, *[OLD] * len(cluster.nodes))
    same(f"{what}: the release reads the offsets", (4, 4), (east.committed("billing", "orders")[0], west.committed("billing", "orders")[0]))
    await_records(west, east)
    matches(f"{what}: and promotes the link", "^0: .*nothing is lost", west.link("promote dr"))
    logs = "".join(node.log() for node in east.nodes + west.nodes)
    complaints = re.findall(r".*(?:unknown field|cannot be read|malformed|newer version).*", logs)
    same(f"{what}: no node has met what it cannot read", [], complaints)


def check_level_8(what, tools, source, *destination):
    rig.TOOL = TOOLS[tools]
    east, west = start_at_level_8(what + "-east", source), start_at_level_8(what + "-west", *destination)
    live_a_life(what, east, west)
    check_way_back(what, east, west)
    east.stop()
    west.stop()


def check_level_9(what, tools, source):
    rig.TOOL = TOOLS[tools]
    east, west = Cluster(what + "-east", 1, SETTINGS, source).start(), Cluster(what + "-west", 1, SETTINGS).start()
    live_a_life(what, east, west)
    east.stop()
    west.stop()


def check_newer_setting(what):
    """One site has raised its level and uses a new setting, while the other one can still go back."""

    def settings(topic):
        return west.run("configs", "--describe", "--topic", topic)

    rig.TOOL = TOOLS[NEW]
    east, west = Cluster(what + "-east", 1, SETTINGS).start(), start_at_level_8(what + "-west", NEW)
    east.create("saved", "flush.policy=fsync", "disk.priority=low")
    east.write("saved", batch("a"))
    east.run("backup", "backup")
    status, output = rig.tool("restore", "backup", "--bootstrap-server", west.address)
    matches("a restore leaves the setting out", "^0: .*loses its setting flush.policy=fsync", f"{status}: {output}")
    check("and keeps the others", status == 0 and "disk.priority=low" in settings("saved"))

    east.create("orders", "retention.ms=600000")
    west.create_link("dr", east, "--topic orders --topic later")
    east.run("configs", "--alter", "--topic", "orders", "--add-config", "flush.policy=fsync,retention.ms=900000")
    east.create("later", "flush.policy=fsync")
    check("a link still follows a longer retention", eventually(lambda: "retention.ms=900000" in settings("orders")))
    check("and copies a new topic", eventually(lambda: "later" in west.run("topics", "--list")))
    west.reaches("its status names the setting", "dr", "flush.policy=fsync is not copied")
    west.run("features", "upgrade")
    check("which follows at the next level", eventually(lambda: "flush.policy=fsync" in settings("orders")))
    east.stop()
    west.stop()


def check_newer_link(what):
    """A link at level 9 has state that the release's cluster and tools do not know."""
    rig.TOOL = TOOLS[NEW]
    east, west = start_at_level_8(what + "-east", OLD), Cluster(what + "-west", 1, SETTINGS).start()
    for name in ("orders", "whole"):
        east.create(name)
        east.write(name, batch("a"))
    west.create_link("dr", east, "--topic * --exclude-group test")
    west.await_copy("dr", east, "orders", "whole")
    matches("a reversal that the other cluster cannot follow is refused", "^1: .*not reversed: excluded groups", west.link("reverse dr"))
    west.link("pause dr")
    west.reaches("the link is paused", "dr", "paused")
    east.write("orders", batch("missed"))
    east.ask("DeleteRecords", 1, wire_cases.cut("orders", (0, 2)))
    east.write("orders", batch("b"))
    west.link("resume dr")
    west.reaches("the copy has a gap", "dr", "lacks offsets 1 to 1")
    rig.TOOL = OLD
    matches("the release does not promote it", "^1: .*orders-0: .*has a gap", west.link("promote dr"))
    matches("but it promotes the other topic", "^0: .*nothing is lost", west.link("promote dr --topic whole"))
    rig.TOOL = TOOLS[NEW]
    matches("today's tool decides for itself", "^0: ", west.link("promote dr --accept-loss"))
    east.stop()
    west.stop()


CASES = {
    "newer-link": check_newer_link,
    "newer-setting": check_newer_setting,
    "promoted": lambda _: check_promoted_by_release(),
    "upgraded": lambda what: check_level_8(what, NEW, NEW, NEW),
    "old-controller": lambda what: check_level_8(what, NEW, OLD, NEW, OLD),
    "old-broker": lambda what: check_level_8(what, NEW, OLD, OLD, NEW),
    "old-tools": lambda what: check_level_8(what, OLD, NEW, NEW),
    "old-source-at-9": lambda what: check_level_9(what, NEW, OLD),
    "old-tools-at-9": lambda what: check_level_9(what, OLD, NEW),
}
for case in sys.argv[2:] or CASES:
    CASES[case](case)
finish()
