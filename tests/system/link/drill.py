#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A failover skips nothing, does what its dry run has said, can be exact, and is undone by `follow`."""

import re

import wire_cases
from cluster import Cluster
from cluster_requests import Transaction, batch
from rig import check, eventually, finish, matches, same


def outcome(verdict):
    return (
        sorted((found["group"], found["topic"], found["partition"], found["after"]) for found in verdict["offsets"]),
        [(found["topic"], found["partition"], found["end"]) for found in verdict["partitions"]],
    )


def fail_over(name, words):
    """Also checks that the dry run has said what happens."""
    foreseen, done = west.verdict(f"failover {words} --dry-run"), west.verdict(f"failover {words}")
    same(f"{name}: the dry run says what happens", (0, 0, outcome(foreseen[1])), (foreseen[0], done[0], outcome(done[1])))
    return foreseen[1]


def offset(group, topic, partition=0):
    return west.committed(group, topic, partition)[0]


def share_start(offset=None):
    """Sets it at the source, or returns the standby's."""
    if offset is not None:
        topics = [{"TopicName": "ahead.in", "Partitions": [{"PartitionIndex": 0, "StartOffset": offset}]}]
        return east.ask("AlterShareGroupOffsets", 0, {"GroupId": "workers", "Topics": topics})
    request = {"Groups": [{"GroupId": "workers", "Topics": [{"TopicName": "ahead.in", "Partitions": [0]}]}]}
    return west.ask("DescribeShareGroupOffsets", 0, request)["Groups"][0]["Topics"][0]["Partitions"][0]["StartOffset"]


def count_of_lookups():
    return int(re.search(r'skiff_requests_total\{api="FindCoordinator"\} (\d+)', west.http("/metrics"))[1])


def count_set_aside():
    return int(re.search(r"^skiff_set_aside_logs (\d+)", west.http("/metrics"), re.M)[1])


def await_moment(link, group, expected):
    def is_stored():
        shown = west.link(f"failover {link} --exact --dry-run")
        return shown.startswith("0") and f"of {link}.in-0, from" not in shown and "aside" not in shown

    assert eventually(lambda: offset(group, link + ".in") == expected) and eventually(is_stored)


east, west = Cluster("east").start(), Cluster("west", settings={"num.shards": 2}).start()
for link in ("drill", "ahead", "exact", "resync", "remade"):
    east.create(link + ".in", partitions=2)
    east.create(link + ".out")
    east.write(link + ".in", batch(*"abcdef"))
    east.write(link + ".out", batch("one"))
    east.commit(link, link + ".in", 1)
    if link == "ahead":
        share_start(1)
    if link == "exact":
        east.create("exact.idle")
        east.write("exact.idle", batch("read"))
        east.commit(link, "exact.idle", 1)
    west.create_link(link, east, f"--topic {link}.*")

# ---- a drill ----
east.commit("stale", "drill.in", 0)
west.await_copy("drill", east, "drill.in", "drill.out")
west.ask("DeleteRecords", 1, wire_cases.cut("drill.in", (0, 1)))
fail_over("a drill", "drill")
same("offsets that are out of range or missing go to the log start", (1, 0), (offset("stale", "drill.in"), offset("drill", "drill.in", 1)))
west.create("own")
west.write("drill.out", batch("written-in-the-drill"))
west.commit("drill", "drill.in", 6)
east.write("drill.out", batch("two"))
for verb in ("pause", "resume"):
    matches(f"{verb} points to follow", f"^0: (?!.*{verb}d link).*has ended.*`skiff link follow drill`", west.link(verb + " drill"))
leave = west.join("drill")
matches("follow refuses while the drill's consumers run", "^1: .*group drill cannot be set back", west.link("follow drill"))
leave()
writer, reader = Transaction(west, "writer", "drill.out"), Transaction(west, "reader", "own")
reader.send_offset("drill", "drill.in", 5)
matches(
    "or its transactions could still commit",
    "^1: .*drill.out-0 has an open transaction.*group drill .*an open transaction has",
    west.link("follow drill"),
)
writer.end(False)
reader.end(False)
matches(
    "its dry run lists records and offsets",
    "^0: .*drill.out-0: each replica sets offsets 1 to 4 aside.*group drill is set to offset 0 of drill.in-0, from 6.*nothing was changed",
    west.link("follow drill --dry-run"),
)
same("and changes nothing", 6, offset("drill", "drill.in"))
matches("follow", "^0: .*follows its source again", west.link("follow drill"))
check("the copy is the source's again", west.has_copy_of(east, "drill.out"))
check("also where it was purged", west.has_copy_of(east, "drill.in"))
check("the drill's record is set aside", west.keeps("written-in-the-drill"))
east.commit("drill", "drill.in", 3)
east.commit("stale", "drill.in", 3)
check("offsets follow again", eventually(lambda: offset("drill", "drill.in") == 3))
matches("a promotion", "^0: .*promoted", west.link("promote drill --topic drill.out"))
west.write("drill.out", batch("production"))
matches("a failover warns of groups that it does not know", "^0: .*never seen.*auto.offset.reset", west.link("failover drill"))
matches("a promotion outlasts the next drill", "^0: drill.out stays as it is.*follows its source again", west.link("follow drill"))
same("with its records", ["one", "two", "production"], west.consume("drill.out", 3))
matches("while the rest is a copy again", "^44: ", west.refusal("drill.in"))
matches("it is undone by its name", "^0: ", west.link("follow drill --topic drill.out"))
same("which makes the source writable", 2, east.write("drill.out", batch("three")))

# ---- many groups ----
GROUPS = [f"group-{i}" for i in range(150)]
east.create("many", partitions=2)
east.write("many", batch("a", "b"), partition=1)
west.create_link("many", east, "--topic many")
for name in GROUPS:
    east.commit(name, "many", 0)
west.await_copy("many", east, "many")
before = count_of_lookups()
matches("a failover of many groups", "^0: .*group-7 gets 2 records of partitions in which it had no offset", west.link("failover many"))
check("does not go through them one by one", count_of_lookups() - before < len(GROUPS) / 2)
same("and sets all", {0}, {offset(name, "many", 1) for name in GROUPS})
before = count_set_aside()
matches("that drill is undone", "^0: ", west.link("follow many"))
east.write("many", batch("c"), partition=1)
assert west.has_copy_of(east, "many", 1)
same("it wrote nothing, so nothing is set aside", before, count_set_aside())

# ---- a drill is undone, but the source has made the topic again ----
east.commit("remade", "remade.in", 4)
await_moment("remade", "remade", 4)
west.link("failover remade")
east.ask("DeleteTopics", 3, wire_cases.delete(None, 3, "remade.in"))
east.create("remade.in", partitions=2)
east.write("remade.in", batch(*"uvwxyz"))
east.commit("remade", "remade.in", 2)
matches("follow takes the new topic", "^0: ", west.link("follow remade"))
assert west.has_copy_of(east, "remade.in")
shown = west.link("failover remade --exact --dry-run")
check("--exact does not use a moment of the former topic", "set to offset 4" not in shown, shown)

# ---- a second run, while the link goes on for another topic ----
for name in ("part.in", "part.out", "part.other"):
    east.create(name)
    east.write(name, batch(*"abc"))
east.commit("part", "part.in", 1)
west.create_link("part", east, "--topic part.*")
await_moment("part", "part", 1)
west.link("pause part --topic part.out")
west.reaches("an output is paused", "part --topic part.out", "paused")
east.write("part.out", batch("missed"))
east.commit("part", "part.in", 2)
assert eventually(lambda: offset("part", "part.in") == 2)
leave = west.join("part")
matches("a group with members is not set", "^1: .*run this command again", west.link("failover part --topic part.in --topic part.out"))
leave()
east.commit("witness", "part.other", 3)
assert eventually(lambda: '"ahead_of":[]' in west.link("status part --json") and offset("witness", "part.other") == 3)
matches("the second run", "^0: ", west.link("failover part --topic part.in --topic part.out"))
same("sets it back, though the link has forgotten those topics", 1, offset("part", "part.in"))

# ---- the source is lost while an output lags ----
for link in ("ahead", "exact"):
    await_moment(link, link, 1)
    west.link(f"pause {link} --topic {link}.out")
    west.reaches("the output is paused", f"{link} --topic {link}.out", "paused")
    east.write(link + ".out", batch("two"))
    east.write(link + ".in", batch("after-the-moment"))
    east.commit(link, link + ".in", 2)
share_start(2)
east.write("exact.idle", batch("late"))
east.commit("exact", "exact.idle", 2)
await_moment("resync", "resync", 1)
matches("the status has the moment's age", r"--exact: would go back \d", west.link("status resync"))
east.ask("DeleteTopics", 3, wire_cases.delete(None, 3, "resync.out"))
east.create("resync.out")
for _ in range(40):
    east.write("resync.out", batch("x" * 100000))
west.reaches("a topic is made again", "resync", "created again")
matches(
    "a failover would say so",
    "(?s)^0: .*lost: .*resync.out and created it again.*may skip the input",
    west.link("failover resync --dry-run"),
)
assert eventually(lambda: offset("ahead", "ahead.in") == offset("exact", "exact.in") == offset("exact", "exact.idle") == share_start() == 2)
west.link("alter resync --rate 1")
# The altered link starts anew, and then has to find the stuck partition again.
check("a resync that cannot get far", eventually(lambda: re.search("(?s)^0: .*resyncing", west.link("resync resync"))))
east.kill()
matches("a failover in a resync", "^0: .*group resync is set", west.link("failover resync"))
same("the group reads the input again whose output was set aside", 0, offset("resync", "resync.in"))
assert eventually(lambda: not west.verdict("failover ahead --dry-run")[1]["source_is_known"])
matches("--keep-offsets warns", "^0: .*may skip input", west.link("failover ahead --keep-offsets --dry-run"))
verdict = fail_over("a paused output", "ahead")
same("what is unknown is not 0", {(None, 1), (None, 0)}, {(found["repeats"], found["repeats_at_least"]) for found in verdict["offsets"]})
same("the group goes back to the input whose output is missing", 1, offset("ahead", "ahead.in"))
same("so does a share group", 1, share_start())
west.commit("ahead", "ahead.in", 5)
matches("a second run", "^0: ", west.link("failover ahead"))
same("leaves a consumer's offset alone", 5, offset("ahead", "ahead.in"))

west.ask("DeleteRecords", 1, wire_cases.cut("exact.idle", (0, 2)))
verdict = fail_over("--exact", "exact --exact")
same("a log that has expired beyond the moment is emptied", (0, 0), (west.end("exact.idle"), offset("exact", "exact.idle")))
same("logs and offsets are those of the moment", (1, 6), (offset("exact", "exact.in"), verdict["partitions"][1]["end"]))
check("the tail is set aside", b"after-the-moment" not in b"".join(west.batches("exact.in")) and west.keeps("after-the-moment"))
matches("it can be run again", "^0: ", west.link("failover exact --exact"))
west.stop()
finish()
