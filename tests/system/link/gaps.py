#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A copy that the source has overtaken, or that may have missed tombstones, keeps what it has and goes on (X-GAP)."""
from pathlib import Path

import wire_cases
from cluster import Cluster
from cluster_requests import Transaction, batch
from rig import check, eventually, finish, matches, same

TOPICS = ("inside", "purged", "unused", "open", "keyed")


def purge(topic, offset):
    east.ask("DeleteRecords", 1, wire_cases.cut(topic, (0, offset)))


def is_tombstone_removed():
    east.write("keyed", batch("filler", key=b"other"))
    return b"deleted-key" not in b"".join(east.batches("keyed"))


def has_logged(text):
    return eventually(lambda: any(text in path.read_text() for path in Path().glob("west?.log")))


def is_alike_on_replicas(topic):
    return len({next(Path(f"west{i}.data").glob(f"{topic}-0/*.log")).read_bytes() for i in range(3)}) == 1


east, west = Cluster("east").start(), Cluster("west", 3).start()
for name in TOPICS[:-1]:
    east.create(name)
east.create("keyed", "cleanup.policy=compact", "segment.ms=50", "delete.retention.ms=50", "min.cleanable.dirty.ratio=0")
for name in ("inside", "purged", "keyed"):
    east.write(name, batch("old", key=b"deleted-key"))
west.create_link("dr", east)
west.await_copy("dr", east, *TOPICS)
west.await_copy("dr", east)  # a round later the controller knows of the empty copy
transaction = Transaction(east, "lost", "open")
assert west.has_copy_of(east, "open")
west.run("configs", "--alter", "--topic", "keyed", "--add-config", "delete.retention.ms=600000")
matches("pause", "^0: ", west.link("pause dr"))
west.reaches("the link is paused", "dr", "paused")
absent = west.partitions("inside")[0]["LeaderId"]
west.nodes[absent].abandon()

transaction.end(True)
for name in ("inside", "purged", "unused", "open"):
    east.write(name, batch("missed"))
east.write("inside", batch("a", "b"))
for name, start in (("inside", 3), ("purged", 2), ("unused", 1), ("open", 3)):
    purge(name, start)
east.write("open", batch("later"))
east.write("keyed", batch(None, key=b"deleted-key"))
assert eventually(is_tombstone_removed)

matches("resume", "^0: ", west.link("resume dr"))
west.reaches("a gap waits for the former leader", "dr --topic inside", f"waits for its replica on broker {absent}")
check("the source's delete.retention.ms raises the suspicion", has_logged("keyed-0 was behind for longer than delete.retention.ms"))
check("and copying goes on", eventually(lambda: west.end("keyed") == east.end("keyed")))
west.nodes[absent].launch()
for name, offsets in (("inside", "1 to 1"), ("purged", "1 to 1"), ("unused", "0 to 0"), ("open", "1 to 2")):
    check(f"the log has the gap of {name}", has_logged(f"{name}-0 lacks offsets {offsets}"))
west.reaches("so has the status", "dr", "warning: inside-0 lacks offsets 1 to 1")
same("a batch with the source's start inside is copied whole", ["old", "a", "b"], west.consume("inside", 3))
same("a transaction whose marker was missed is aborted", ["later"], west.consume("open", 1))
check("the replicas have the same bytes", eventually(lambda: all(map(is_alike_on_replicas, ("inside", "purged", "open")))))
same("consumers see no log end in a gap", 1, west.end("purged"))

west.kill_leader("purged", lambda: [east.write(topic, batch("next")) for topic in ("purged", "unused")])
same("a new leader goes on after the gap", ["old", "next"], west.consume("purged", 2))
same("an empty copy begins after it", ["next"], west.consume("unused", 1))
for number in range(2, 7):
    missed = east.end("inside")
    assert west.link("pause dr").startswith("0: ") and eventually(lambda: "paused" in west.link("status dr"))
    east.write("inside", batch("missed"))
    purge("inside", missed + 1)
    east.write("inside", batch("copied"))
    assert west.link("resume dr").startswith("0: ")
    west.reaches(f"another pause leaves gap {number}", "dr", f"inside-0 lacks offsets {missed} to {missed}")
    assert eventually(lambda: west.end("inside") == east.end("inside"))
    if number == 5:
        west.reaches("the first of five is still known", "dr", "inside-0 lacks offsets 1 to 1")
west.reaches("the sixth joins the two oldest", "dr", "inside-0 lacks offsets 1 to 4")
east.stop()
west.stop()
finish()
