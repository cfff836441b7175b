#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""What `promote` and `reverse` say beforehand, and the losses that they refuse. Each case has a link of its own."""
import itertools
import threading

import wire_cases
from cluster import Cluster
from cluster_requests import batch
from rig import check, eventually, finish, matches, same


def losses(words):
    status, verdict = west.verdict(words)
    return status, sorted((found["kind"], found["topic"] or found["group"]) for found in verdict["differences"] if found["is_loss"])


def setting(cluster, topic, name):
    request = {"Resources": [{"ResourceType": 2, "ResourceName": topic, "ConfigurationKeys": [name]}]}
    return cluster.ask("DescribeConfigs", 2, request)["Results"][0]["Configs"][0]["Value"]


def delete(cluster, *topics):
    cluster.ask("DeleteTopics", 3, wire_cases.delete(None, 3, *topics))


east = Cluster("east", settings={"log.retention.check.interval.ms": 3600000}).start()
west = Cluster("west", settings={"num.shards": 2, "log.retention.check.interval.ms": 3600000}).start()
for name in ("same.a", "same.paused", "same.gone", "old.a", "names.used", "names.kept", "groups.a", "home.a"):
    east.create(name)
    east.write(name, batch("a", "b", "c"))
east.create("old.expired", "retention.by.arrival=false")
east.write("old.expired", wire_cases.batch([b"old"], timestamp=1000))
east.write("old.expired", batch("new"))
east.create("short.a", "retention.ms=-1", "retention.by.arrival=false")
east.write("short.a", wire_cases.batch([b"old"], timestamp=1000))
east.write("short.a", batch("new"))
east.create("old.full", "retention.bytes=10")
east.write("old.full", batch("old", "new"))
east.create("fewer.a", partitions=2)
east.write("fewer.a", batch("a"))
east.commit("billing", "same.a", 2)
east.commit("flink", "groups.a", 0)
for name in ("same", "old", "names", "groups", "fewer"):
    west.create_link(name, east, f"--topic {name}.*")
west.create_link("short", east, "--topic short.* --config retention.ms=3600000")
west.create_link("home", east, "--topic home.* --config retention.ms=7776000000")

# ---- differences that are no losses ----
west.await_copy("same", east, "same.a", "same.paused", "same.gone")
west.run("configs", "--alter", "--topic", "same.a", "--add-config", "max.message.bytes=5000")
west.link("pause same --topic same.paused")
delete(east, "same.gone")
matches("a dry run lists a setting and each group", "^0: .*same.a has max.message.bytes=1048588 at the source, and 5000 here.*"
        "group billing repeats 0 records, and skips 0.*nothing was changed", west.link("promote same --topic same.a --dry-run"))
same("and leaves the source writable", 3, east.write("same.a", batch("d")))
matches("--strict refuses that", "^1: .*--strict allows no difference", west.link("promote same --topic same.a --strict"))
matches("other topics do not block", "^0: .*nothing is lost", west.link("promote same --topic same.a"))
west.link("resume same")
matches("nor does one that the source has deleted", "^0: .*deleted topic same.gone.*nothing is lost", west.link("promote same"))
matches("which verify only mentions", "^0: warning: topic same.gone is not compared", west.link("verify same"))
matches("the ends can be read afterwards", "^0: same.a-0: the link ended at offset 4", west.link("promote same --dry-run"))

# ---- old records ----
west.await_copy("old", east, "old.a", "old.expired", "old.full")
for name in ("old.a", "old.expired", "old.full"):
    west.ask("DeleteRecords", 1, wire_cases.cut(name, (0, 1)))
same("records that only the source has are a loss, unless they have expired", (1, [("old_records", "old.a")]), losses("promote old"))
matches("verify finds them", "^1: .*old.a-0: it lacks the source's oldest", west.link("verify old"))
matches("and calls no shorter copy equal", "^0: (?!.*equals).*1 more", west.link("verify old --topic old.expired"))
east.commit("late", "old.expired", 0)
same("or a group has yet to read them", (1, [("group_offsets", "old.expired")]), losses("promote old --topic old.expired"))

# ---- verify fails only for what is wrong ----
west.await_copy("short", east, "short.a")
west.ask("DeleteRecords", 1, wire_cases.cut("short.a", (0, 1)))
matches("a shorter retention by --config is no fault", "^0: (?!.*equals).*1 more", west.link("verify short"))
west.link("pause short")
west.reaches("the link is paused", "short", "paused")
east.create("short.new")
east.ask("CreatePartitions", 1, wire_cases.grow("short.a", 2))
matches("nor is what has yet to be copied", "^0: (?=.*short.new is not copied yet)(?=.*short.a has 1 partitions here)(?!.*equals)",
        west.link("verify short"))
west.create("short.new")
matches("but a topic that cannot be", "^1: .*short.new is not copied", west.link("verify short"))

# ---- gaps ----
GAPS = {"passed": 2, "unread": 1, "lonely": None, "keyed": None}
for name in GAPS:
    east.create("gap." + name, *["cleanup.policy=compact,delete"] * (name == "keyed"))
    east.write("gap." + name, batch("old", key=b"k"))
west.create_link("gap", east, "--topic gap.*")
west.await_copy("gap", east, *("gap." + name for name in GAPS))
west.link("pause gap")
west.reaches("the link is paused", "gap", "paused")
for name, offset in GAPS.items():
    east.write("gap." + name, batch("missed", key=b"k"))
    east.write("gap." + name, batch("later", key=b"other"))
    east.ask("DeleteRecords", 1, wire_cases.cut("gap." + name, (0, 2)))
    if offset:
        east.commit(name, "gap." + name, offset)
west.link("resume gap")
assert eventually(lambda: all(west.end("gap." + name) == 3 for name in GAPS))
same("a gap is a loss if a group is before it, or keys may be stale", (1, [("gap", "gap.keyed"), ("gap", "gap.unread")]),
     losses("promote gap --dry-run"))
for name, words in (("passed", ""), ("lonely", ""), ("unread", "--accept-loss"), ("keyed", "--accept-loss")):
    for dry in ("--dry-run", ""):
        matches(f"gap.{name} {dry}: the last sentence admits the gap", "^0: (?!.*nothing (is|be) lost).*has a gap.*promoted.* above",
                west.link(f"promote gap --topic gap.{name} {words} {dry}"))
west.link("delete gap --topic gap.passed")
matches("a promoted topic whose link is deleted is no loss", "^0: (?!.*(topic delete|nothing is lost)).*gap.passed is not compared",
        west.link("promote gap"))
matches("the last sentence also admits expired records", "^0: (?!.*nothing be lost).*promoted.* above",
        west.link("promote old --topic old.full --dry-run"))

# ---- a copy that is compacted, while its source is not ----
east.create("thin.a")
east.write("thin.a", batch("old", "new", key=b"k"))
west.create("thin.a", "cleanup.policy=compact", "max.compaction.lag.ms=1")
west.create_link("thin", east, "--topic thin.*")
west.reaches("the status warns of compaction", "thin", "thin.a may lack records")
eventually(lambda: losses("promote thin --dry-run")[1])  # the warning comes before the cleaner has removed anything
same("promote calls that a loss", (1, [("compacted_records", "thin.a")]), losses("promote thin --dry-run"))
matches("verify finds it", "^1: .*only the source has the record at offset 0", west.link("verify thin"))

# ---- topics that are not copied ----
west.await_copy("names", east, "names.used", "names.kept")
west.link("failover names --topic names.used")
delete(west, "names.used")
same("an ended name", (1, [("topic_not_copied", "names.used")]), losses("promote names"))
matches("follow frees it", "^0: ", west.link("follow names --topic names.used"))
check("so it is copied again", west.has_copy_of(east, "names.used"))
delete(east, "names.used")
west.reaches("the link sees a deletion", "names --topic names.used", "stuck")
west.link("failover names --topic names.used")
east.create("names.used")
east.write("names.used", batch("again"))
same("a name that is used again", (1, [("topic_replaced", "names.used")]), losses("promote names --dry-run"))
delete(west, "names.used")
check("is copied when the old copy is gone", west.has_copy_of(east, "names.used"))

# ---- fewer partitions ----
west.await_copy("fewer", east, "fewer.a")
delete(east, "fewer.a")
east.create("fewer.a")
east.write("fewer.a", batch("new"))
west.reaches("the link sees the new topic", "fewer", "created again")
matches("resync keeps no partition too many", "^1: .*2 partitions here and 1 at the source.*`skiff topic delete fewer.a`",
        west.link("resync fewer"))
west.run("topics", "--delete", "--topic", "fewer.a")
check("its advice works", west.has_copy_of(east, "fewer.a") and len(west.partitions("fewer.a")) == 1)


# ---- groups ----
def commit_without_membership():
    for offset in itertools.count():
        if stop.wait(0.05):
            return
        committer.commit("flink", "groups.a", offset)


east.write("groups.a", batch(*"x" * 10000))
west.await_copy("groups", east, "groups.a")
stop, committer = threading.Event(), east.other_connections()
thread = threading.Thread(target=commit_without_membership)
thread.start()
matches("a consumer without membership", "^1: .*group flink still commits", west.link("promote groups"))
stop.set()
thread.join()
same("the source takes records after that refusal", 10003, east.write("groups.a", batch("y")))
west.commit("flink", "groups.a", 9000)
status, verdict = west.verdict("promote groups")
same("a consumer that has moved first keeps its offset", (0, [(9000, 0, 0)]),
     (status, [(found["after"], found["repeats"], found["skips"]) for found in verdict["offsets"]]))
same("which the verdict mentions", ["flink"], [found["group"] for found in verdict["differences"] if found["kind"] == "group_ahead"])

# ---- a switch ----
west.await_copy("home", east, "home.a")
matches("reverse has a dry run", "^0: .*would be promoted.*nothing was changed", west.link("reverse home --dry-run"))
west.link("failover home")
east.create("home.lonely")
east.write("home.lonely", batch("a", "b"))
east.commit("reader", "home.a", 3)
west.commit("reader", "home.a", 1)
matches("it lists what only the old site has", "^0: .*home.lonely, with 2 offsets, was never copied.*reversed", west.link("reverse home"))
check("the old site's offsets follow, also downwards", eventually(lambda: east.committed("reader", "home.a")[0] == 1))
west.run("configs", "--alter", "--topic", "home.a", "--add-config", "max.message.bytes=5000")
assert eventually(lambda: setting(east, "home.a", "max.message.bytes") == "5000")
same("the standby's --config does not come home", "604800000", setting(east, "home.a", "retention.ms"))
east.stop()
west.stop()
finish()
