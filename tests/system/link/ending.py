#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""No consumer sees a log end in the empty batch that ends a link (X-ENDING)."""
from pathlib import Path

import wire_cases
from cluster import Cluster
from cluster_requests import Transaction, batch
from rig import check, eventually, finish, matches, same


def fetched(topic, offset, replica=-1):
    """The high watermark, the last stable offset and the size of the records, with read_committed."""
    request = {**wire_cases.fetch(None, 10, topic, offset, wait_ms=1), "ReplicaId": replica, "IsolationLevel": 1}
    found = west.ask("Fetch", 10, request)["Responses"][0]["Partitions"][0]
    return found["HighWatermark"], found["LastStableOffset"], len(found["Records"] or b"")


def check_ends(when):
    for topic in ("idle", "rolled", "expired", "emptied"):
        same(f"{when}: {topic} ends after its records", (2, (2, 2, 0)), (west.end(topic), fetched(topic, 2)))
    same(f"{when}: an open transaction does not uncover the batch", (4, 2, 0), fetched("open", 2))
    same(f"{when}: a record that looks like the batch is not hidden", 1, west.end("forged"))


east = Cluster("east").start()
west = Cluster("west", settings={"log.retention.check.interval.ms": 100}).start()
TOPICS = ("idle", "rolled", "open", "expired", "emptied")
for name in TOPICS:
    east.create(name)
    east.write(name, batch("a", "b", key=b"k"))
west.create_link("dr", east)
assert all(west.has_copy_of(east, name) for name in TOPICS)
matches("failover", "^0: ", west.link("failover dr --yes"))
east.stop()
same("the debugging consumer gets the batch", (3, 3, 61), fetched("idle", 2, replica=-2))
same("an offset after it is valid", (3, 3, 0), fetched("idle", 3))

ending = west.ask("Fetch", 10, {**wire_cases.fetch(None, 10, "idle", 2), "ReplicaId": -2})["Responses"][0]["Partitions"][0]["Records"]
west.create("forged")
west.write("forged", wire_cases.batch([bytes(8) + ending[8:-1]], timestamp=-1))  # the count of headers is the last zero
west.run("configs", "--alter", "--topic", "rolled", "--add-config", "cleanup.policy=compact,max.compaction.lag.ms=1")
assert eventually(lambda: list(Path("west0.data/rolled-0").glob("compacted-3-*")))
west.run("configs", "--alter", "--topic", "expired", "--add-config", "retention.ms=1")
assert eventually(lambda: not Path(f"west0.data/expired-0/{0:020}.log").exists())
west.ask("DeleteRecords", 1, wire_cases.cut("emptied", (0, -1)))
transaction = Transaction(west, "c", "open")
check_ends("at first")
west.stop()
west.start()
check_ends("after a stop")
matches("the link is deleted", "^0: ", west.link("delete dr"))
west.kill()
west.start()
check_ends("after a crash")

transaction.end(True)
same("the next record follows the batch", 3, west.write("idle", batch("c")))
check("and consumers get it", all(west.consume(name, 3) == ["a", "b", "c"] for name in ("idle", "open")))
west.write("expired", batch("c"))
check("retention takes the batch with the next record", eventually(lambda: not Path(f"west0.data/expired-0/{2:020}.log").exists()))
west.stop()
finish()
