#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Retention, DeleteRecords, compaction and tiering close the segments of more idle partitions at once than there are file descriptors."""

import os
from pathlib import Path

import wire_cases
from caller import Caller
from cluster import Cluster
from cluster_requests import batch
from rig import check, eventually, finish, require_programs, same

require_programs("prlimit")
FILES, PARTITIONS, VERY_MANY = 512, 200, 1200
PATIENCE_SECONDS = 240
OFTEN = {"log.retention.check.interval.ms": 200}


def start(name, partitions=PARTITIONS, settings=(), topic=()):
    """A node whose topic t has two records of an idempotent producer, with the same key, in each partition."""
    cluster = Cluster(name, 1, settings)
    cluster.nodes[0].launcher = ("prlimit", f"--nofile={FILES}")
    cluster.start().create("t", *topic, partitions=partitions)
    producer = cluster.ask("InitProducerId", 1, {"TransactionalId": None, "TransactionTimeoutMs": 1000})["ProducerId"]
    for sequence in 0, 1:
        write_everywhere(cluster, partitions, pid=producer, epoch=0, sequence=sequence)
    return cluster


def write_everywhere(cluster, partitions, **producer):
    """The appends wait for many flushes, which takes longer than the usual time limit of a request."""
    request = wire_cases.produce(None, 7, b"", "t") | {"TimeoutMs": PATIENCE_SECONDS * 1000}
    request["TopicData"][0]["PartitionData"] = [{"Index": i, "Records": batch("x", **producer)} for i in range(partitions)]
    caller = Caller(cluster.peers[0].address[1])
    with caller.socket:
        caller.socket.settimeout(PATIENCE_SECONDS)
        results = caller.ask("Produce", 7, request)["Responses"][0]["PartitionResponses"]
    assert [result["ErrorCode"] for result in results] == [0] * partitions, results


def configure(cluster, settings):
    cluster.run("configs", "--alter", "--topic", "t", "--add-config", settings)


def holds_closed_files(node):
    names = [str(link.readlink()) for link in Path(f"/proc/{node.process.pid}/fd").iterdir()]
    return any("/t-" in name and ("index" in name or ".snapshot" in name) for name in names)


def judge(cluster, what, is_done, partitions=PARTITIONS):
    node = cluster.nodes[0]
    eventually(lambda: node.process.poll() is not None or is_done(node), PATIENCE_SECONDS)
    check(f"{what} reaches every partition", node.process.poll() is None and is_done(node), node.log()[-1000:])
    if node.process.poll() is None:
        check(f"{what} leaves no index or snapshot open", eventually(lambda: not holds_closed_files(node)))
        write_everywhere(cluster, partitions)
        same(f"after {what} the offsets go on", {3}, {cluster.end("t", i) for i in range(partitions)})
        cluster.stop()


def count_compacted(node):
    return node.log().count("compacted up to offset 2")


def has_lost_first_segments(node):
    return not any(Path(node.settings["log.dirs"]).glob(f"t-*/{0:020}.log"))


def test_retention(name, partitions):
    cluster = start(name, partitions, OFTEN)
    configure(cluster, "retention.ms=1")
    judge(cluster, f"the retention of {partitions} partitions", has_lost_first_segments, partitions)


def test_delete_records():
    """The next check of retention is five minutes away, so the partitions that had to wait must be taken up without it."""
    cluster = start("deleted", VERY_MANY)
    cluster.peers[0].ask("DeleteRecords", 1, wire_cases.cut("t", *[(i, 2) for i in range(VERY_MANY)]))
    judge(cluster, "DeleteRecords", has_lost_first_segments, VERY_MANY)


def test_compaction():
    cluster = start("compacted", topic=["cleanup.policy=compact"])
    configure(cluster, "max.compaction.lag.ms=1")
    judge(cluster, "compaction", lambda node: count_compacted(node) >= PARTITIONS)


def test_retention_after_compaction():
    """No roll is due any more. But without a checkpoint, each log must write its leader epochs when it becomes empty."""
    settings = OFTEN | {"replica.high.watermark.checkpoint.interval.ms": 3_600_000}
    cluster = start("both", VERY_MANY, settings, ["cleanup.policy=compact,delete"])
    configure(cluster, "max.compaction.lag.ms=1")
    assert eventually(lambda: count_compacted(cluster.nodes[0]) >= VERY_MANY, 300)
    configure(cluster, "retention.ms=1")
    judge(cluster, "retention after compaction", has_lost_first_segments, VERY_MANY)


def test_tiering():
    """The store's threads open files of their own, and the default number of them would need half of this small reserve."""
    os.mkdir("store")
    store = {"remote.log.storage.system.enable": "true", "remote.log.storage.url": Path("store").absolute().as_uri()}
    tasks = {"remote.log.manager.task.interval.ms": 200, "remote.log.manager.copier.thread.pool.size": 2}
    cluster = start("tiered", settings=OFTEN | store | tasks, topic=["remote.storage.enable=true"])
    configure(cluster, "local.retention.ms=1")
    judge(cluster, "tiering", has_lost_first_segments)


test_retention("few", 5)
test_retention("many", PARTITIONS)
test_delete_records()
test_compaction()
test_retention_after_compaction()
test_tiering()
finish()
