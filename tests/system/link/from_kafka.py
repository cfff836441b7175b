#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A move from three running brokers of Apache Kafka (KAFKA_RELEASE; 2.x has ZooKeeper), with killed leaders on both sides, and the way
back.
"""
import glob
import os
import re
import subprocess

from apache_kafka import KAFKA_TOOL, SMALL_JVM, kafka_version, require_clients, require_kafka
from cluster import Cluster
from cluster_requests import Transaction, batch
from jvm import background, use_zookeeper
from rig import ROOT, check, eventually, finish, matches, same, tool
from verifier import Verifier

KAFKA, RELEASE = require_kafka(SMALL_JVM), kafka_version()
require_clients("kafka-streams")
SETTINGS = {"min.insync.replicas": 2, "log.cleaner.dedupe.buffer.size": 1 << 21}
fed = []


def start_streams(cluster):
    build = ROOT + "/build/compat/kafka-streams"
    return background("streams", "java", "-XX:TieredStopAtLevel=1", "-Xmx200M", "-cp", f"{build}/classes:{build}/libs/*", "CountOnce",
                      cluster.address, "counter", "numbers", "counted", "state")


def feed(cluster, codec):
    numbers = range(len(fed), len(fed) + 200)
    fed.extend(numbers)
    cluster.run("console-producer", "--topic", "numbers", "--compression-codec", codec, text="".join(f"{n}\n" for n in numbers))


def counted(cluster):
    assert eventually(lambda: cluster.committed("counter", "numbers")[0] == cluster.end("numbers"), 600)
    return sorted(map(int, cluster.consume("counted", len(fed))))


def is_compacted():
    old.write("keyed", batch("again", key=b"changing"))
    return len(old.batches("keyed")) < old.end("keyed") - 5


def dump(cluster, topics):
    """Kafka's own line for each batch, by partition."""
    files = sorted(file for topic in topics for file in glob.glob(f"{cluster.nodes[0].settings['log.dirs']}/{topic}-[0-9]/*.log"))
    output = subprocess.check_output([KAFKA_TOOL, "kafka-dump-log", "--files", ",".join(files)], text=True)
    lines = {}
    for part in output.split("Dumping ")[1:]:
        lines.setdefault(part.split("\n")[0].split("/")[-2], []).extend(re.findall("(?m)^baseOffset.*", re.sub(r"position: \d+", "", part)))
    return lines


old, new = Cluster("kafka", 3, SETTINGS, KAFKA), Cluster("skiff", 3, SETTINGS)
if RELEASE.startswith("2."):
    use_zookeeper(old, KAFKA_TOOL)
old.start()
new.start()
for name in ("numbers", "counted", "decided"):
    old.create(name)
old.create("keyed", "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0")
old.write("keyed", batch("once", key=b"constant"))
assert eventually(is_compacted)
Transaction(old, "aborted", "decided").end(False)
Transaction(old, "committed", "decided").end(True)
streams = start_streams(old)
feed(old, "zstd")
verifier = Verifier("moving", "--bootstrap-server", old.address, "--move-to", new.address, "--rate", "200", "--partitions", "3")
verifier.await_records()
new.create_link("old", old)
same(f"Streams counts on Kafka {RELEASE}", fed, counted(old))

feed(old, "lz4")
old.kill_leader("counted", verifier.await_records)
feed(old, "snappy")
new.kill_leader("counted", verifier.await_records)
matches("promote refuses while producers run", "^1: .*(still grows|has members)", new.link("promote old"))
assert counted(old) == fed
feed(old, "gzip")
streams.kill()
feed(old, "none")
old.await_end_of_streams_transactions()
with verifier.moving():
    new.promote("old")
    same("the group is where it stopped", old.committed("counter", "numbers"), new.committed("counter", "numbers"))
    matches("verify, also of compacted topics", "^0: the copy equals the source.* 0 more", new.link("verify old"))
old.write("keyed", batch("late"))
new.reaches("a forgotten producer is reported", "old", "the source has grown by 1 ")
old.kill()

streams = start_streams(new)
feed(new, "none")
same("Streams keeps its counts", fed, counted(new))
streams.kill()
verifier.finish()
same("an aborted record stays so", ["committed"], new.consume("decided", 1))
matches("Kafka cannot follow", "^1: .*export-kafka", new.link("reverse old"))
matches("delete", "^0: ", new.link("delete old"))
new.stop()

os.environ.pop("KAFKA_RELEASE", None)
theirs, ours = (dump(cluster, ["numbers", "counted", "decided", verifier.topic + "-*"]) for cluster in (old, new))
check(f"DumpLogSegments prints {sum(map(len, theirs.values()))} batches", len(theirs) == 9 and all(theirs.values()), theirs)
for partition, lines in theirs.items():
    same(f"the same ones for {partition.replace(verifier.topic, 'verify')}", lines, ours[partition][:len(lines)])

if RELEASE.startswith("4."):
    for node in new.nodes:
        matches("export-kafka saves", r"^\(0,", str(tool("export-kafka", "--config", node.config(), "--save", node.name + ".handover")))
    for node in new.nodes:
        matches("export-kafka", r"^\(0,", str(tool("export-kafka", "--config", node.config(), *glob.glob("*.handover"))))
        node.server = KAFKA
    same("Kafka serves the records of both clusters", fed, counted(new.start()))
finish()
