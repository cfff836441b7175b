#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""An export leaves no log that ends in a link's empty batch. Skiff adopts the result, and then serves those bytes as Kafka would.
With --kafka, Apache Kafka serves them.
"""

import shutil
import struct
import sys
from pathlib import Path

import wire_cases
from apache_kafka import require_kafka
from cluster import Cluster
from cluster_requests import Transaction, batch, split_batches
from rig import check, eventually, finish, matches, same, tool

KAFKA = require_kafka() if "--kafka" in sys.argv else None
ENDS = {"idle": 3, "joined": 3, "aborted": 5, "gap": 6, "written": 4}


def files(node: int, topic: str, suffix: str) -> list[Path]:
    return sorted(Path(f"west{node}.data/{topic}-0").glob("*" + suffix))


def stored(node: int, topic: str) -> list[tuple[int, bytes]]:
    return list(split_batches(b"".join(path.read_bytes() for path in files(node, topic, ".log"))))


def hand_over(command: str, finish_on_first=None) -> str:
    configs = [node.config() for node in west.nodes]
    saved = [f"{command}-{i}.handover" for i in range(len(configs))]
    results = [tool(command, "--config", config, "--save", path) for config, path in zip(configs, saved, strict=True)]
    if finish_on_first:
        finish_on_first(lambda: tool(command, "--config", configs[0], *saved))
    results += [tool(command, "--config", config, *saved) for config in configs]
    same(f"{command} succeeds", {0}, {status for status, _ in results})
    return "".join(output for _, output in results)


def interrupt(export) -> None:
    """A folder cannot be unlinked, so the first run fails after it has changed the batch."""
    segment = files(0, "idle", ".log")[0]
    whole = segment.read_bytes()
    segment.write_bytes(whole[:70] + b"?" + whole[71:])
    matches("a corrupt batch gets no new CRC", r"^\(1, .*is corrupt at offset 0", str(export()))
    segment.write_bytes(whole)
    obstacle = Path("west0.data/idle-0/00000000000000000002.a")
    obstacle.mkdir()
    matches("a run is interrupted", r"^\(1, .*run the same command again", str(export()))
    obstacle.rmdir()


east, west = Cluster("east").start(), Cluster("west", 2).start()
for name in ENDS:
    east.create(name)
    east.write(name, batch("a", "b", pid=7, epoch=0, sequence=0))
east.create("bare")
east.write("bare", batch("a"))
Transaction(east, "unfinished", "aborted")
west.create_link("dr", east)
west.await_copy("dr", east, *ENDS, "bare")
west.link("pause dr --topic gap")
west.reaches("a topic is paused", "dr --topic gap", "paused")
east.write("gap", batch("c", "d", "e"))
east.ask("DeleteRecords", 1, wire_cases.cut("gap", (0, 5)))
west.link("resume dr")
west.reaches("and gets a gap", "dr", "gap-0 lacks offsets 2 to 4")
matches("the link ends", "^0: ", west.link("failover dr"))
east.stop()
west.write("written", batch("c"))
west.ask("DeleteRecords", 1, wire_cases.cut("bare", (0, 1)))
assert eventually(lambda: len(stored(0, "bare")) == 1)
west.commit("released", "idle", 3)  # where a consumer of release 0.2.0 may be
west.stop()
written = stored(0, "written")
for node in (0, 1):  # release 0.2.0 begins no segment for the empty batch
    (_, records), (_, ending) = stored(node, "joined")
    for path in Path(f"west{node}.data/joined-0").glob(f"{2:020}.*"):
        path.unlink()
    files(node, "joined", ".log")[0].write_bytes(records + ending)
    files(node, "joined", ".index")[0].write_bytes(struct.pack(">ii", 2, len(records)))

matches("a log without records is named", "bare-0 has only the empty batch", hand_over("export-kafka", interrupt))
for topic, end in ENDS.items():
    after, last = stored(0, topic)[-1]
    same(f"{topic} keeps its end, in a batch with records", (end, True), (after, struct.unpack_from(">i", last, 57)[0] > 0))
    same("on both replicas", stored(0, topic), stored(1, topic))
same("a log with a later record is as it was", written, stored(0, "written"))
same("no index entry is left of the empty batch", b"", files(0, "joined", ".index")[0].read_bytes())
same("the snapshot at the end has no producer", bytes(4), Path("west0.data/idle-0/00000000000000000003.snapshot").read_bytes()[6:])

same("check-log finds no fault", {0}, {tool("check-log", f"west0.data/{topic}-0")[0] for topic in ENDS})
if KAFKA:
    for node in west.nodes:
        node.server = KAFKA
    west.start()
else:
    hand_over("adopt")
    west.start()
    assert eventually(lambda: len(west.partitions("idle")[0]["IsrNodes"]) == 2)
    follower = 1 - west.partitions("idle")[0]["LeaderId"]
    west.nodes[follower].stop()
    shutil.rmtree(f"west{follower}.data/idle-0")
    west.nodes[follower].start()
    check("a new replica catches up", eventually(lambda: files(follower, "idle", ".log") and stored(1, "idle") == stored(0, "idle")))
same("the ends are those of the files", ENDS, {topic: west.end(topic) for topic in ENDS})
same("the next record comes where the group waits", west.committed("released", "idle")[0], west.write("idle", batch("c")))
same("a copied producer's id and sequence are no duplicate", 3, west.write("joined", batch("c", "d", pid=7, epoch=0, sequence=0)))
for topic in ("aborted", "gap"):
    west.write(topic, batch("c"))
for topic in ("idle", "joined", "aborted", "gap"):
    same(f"a consumer reads {topic}", ["a", "b", "c"], west.consume(topic, 3))
check("the replicas agree", eventually(lambda: all(stored(0, topic) == stored(1, topic) for topic in ENDS)))
if KAFKA:
    west.kill()  # Kafka's last node would wait for a quorum
else:
    west.stop()
finish()
