#!/usr/bin/env -S tests/compat/tables/support/python.sh isolated kafka
"""`skiff table run` against Apache Kafka: transactions, kills, a restart of the broker, a gap by retention, and the mode latest.

`skiff table run` writes tables in a folder from the topics of Apache Kafka.
"""

import json
import os
import time

import readers
import rig
from services import PATIENCE_S, Stream, TableNode, as_records, chance, check_table, must, same_rows, send_some

KILLS = 5
LAKE = "file://" + os.path.abspath("lake")
SETTINGS = {"iceberg.warehouse": LAKE}

os.mkdir("lake")
eager = {"log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 0, "log.cleaner.backoff.ms": 200}
kafka = TableNode("kafka", {**eager, "log.cleaner.dedupe.buffer.size": 1 << 22}, is_kafka=True).start()
producer = kafka.producer()


def table_of(topic):
    return readers.Table(f"kafka.{topic}", f"{LAKE}/kafka/{topic}")


def rows_of(topic):
    return as_records(readers.read_pyiceberg(table_of(topic)))


def run_once(topic, *options):
    status, output = kafka.run_once(topic, SETTINGS, *options)
    if status != 0:
        rig.check(f"--once succeeds for {topic}", False, output)
    return output


def transactional_producer(name):
    made = kafka.producer(**{"transactional.id": name, "transaction.timeout.ms": 600000})
    made.init_transactions(PATIENCE_S)
    return made


def test_once():
    """This is the cluster's first use of a group, so Kafka has to create __consumer_offsets meanwhile."""
    kafka.create("once")
    send_some(producer, "once", "first")
    rig.matches("--once reports its rows", "once: 10 rows, of which 0 are bad", run_once("once"))
    pending = transactional_producer("pending")
    pending.begin_transaction()
    send_some(pending, "once", "pending", 30)
    send_some(producer, "once", "behind")
    rig.matches("--once ends before an open transaction", "once: 10 rows", run_once("once"))
    pending.commit_transaction(PATIENCE_S)
    must("the transaction is visible", lambda: len(kafka.records("once")) == 50)
    kafka.do("topic", "alter", "once", "--partitions", 4)
    kafka.do("produce", "once", "--partition", 3, "in a new partition")
    run_once("once")
    same_rows("the next run adds the rest, and a new partition", kafka.records("once"), rows_of("once"))


def test_kills():
    kafka.create("orders")
    writers = [transactional_producer(f"writer-{i}") for i in range(2)]

    def interleave_transactions(number):
        kept, aborted = writers if number % 2 else reversed(writers)
        for writer, label in (aborted, "aborted"), (kept, "kept"):
            writer.begin_transaction()
            send_some(writer, "orders", f"{label}-{number}")
        kept.commit_transaction(PATIENCE_S)
        aborted.abort_transaction(PATIENCE_S)

    runners = [kafka.run_table(f"runner-{i}", "orders", SETTINGS) for i in range(2)]

    def await_new_file():
        """A new data file shows that a commit is under way."""
        folder = "lake/kafka/orders/data"
        before = set(must("the table has files", lambda: os.listdir(folder)))
        must("a writer stores a file", lambda: set(os.listdir(folder)) - before)

    with Stream(interleave_transactions):
        for _ in range(KILLS):
            await_new_file()
            runner = chance.choice(runners)
            must("the writer has not ended by itself", runner.is_running)
            runner.kill()
            runner.start()
    kafka.stop()
    must("the writers say that they wait", lambda: all("is waiting" in runner.log() for runner in runners))
    kafka.start()
    with Stream(interleave_transactions):
        await_new_file()
        await_new_file()
    check_table("each committed record is there once, after kills and a restart of Kafka", kafka, "orders", table_of("orders"))
    rig.same("no aborted record is there", {"kept"}, {key.split("-")[0] for _, _, key, _ in rows_of("orders")})
    for runner in runners:
        runner.kill()


def test_gap():
    """Kafka's retention does not wait for the table."""
    kafka.create("short", "retention.ms=-1", partitions=1)
    send_some(producer, "short", "early")
    run_once("short")
    early = kafka.records("short")
    send_some(producer, "short", "lost", 7)
    kafka.do("topic", "config", "short", "retention.ms=1", "--yes")
    must("retention deletes all records", lambda: not kafka.records("short"))
    for i in range(5):  # records from the future outlast the retention
        producer.produce("short", f"late {i}", timestamp=int(time.time() + 1800) * 1000)
    producer.flush()
    run_once("short")
    same_rows("the table goes on behind a gap", early + kafka.records("short"), rows_of("short"))
    state = json.loads(readers.open_with_pyiceberg(table_of("short")).properties["skiff.state"])
    rig.same("the table records the gap", [[0, 10, 17]], [gap[:3] for gap in state["gaps"]])
    status, output = kafka.tool("table", "status", "short")
    rig.matches("the status fails, and counts the missed offsets", r"^1 .*short: .*\b7\b", f"{status} {output}")


def test_latest():
    kafka.create("prices", "cleanup.policy=compact", "segment.ms=500", "min.cleanable.dirty.ratio=0.01", "delete.retention.ms=1000")
    wanted = {}

    def change_prices(number):
        for key in (f"key-{chance.randrange(200)}" for _ in range(20)):
            wanted[key] = None if chance.random() < 0.2 else f"price {number}"
            producer.produce("prices", key=key, value=wanted[key])
        producer.flush()

    def is_cleaned():
        records = kafka.records("prices")
        return records and len(records) < max(offset for _, offset, _, _ in records)

    runner = kafka.run_table("latest", "prices", SETTINGS, "--mode", "latest")
    with Stream(change_prices):
        must("Kafka's cleaner removes most records", is_cleaned)
        commits = runner.log().count(" rows")
        must("the table is written while the cleaner runs", lambda: runner.log().count(" rows") >= commits + 4)
    kafka.await_status("prices", state="running", lag=0)
    expected = [(key, value) for key, value in wanted.items() if value]
    same_rows("mode latest has the last value of each key", expected, [row[2:] for row in rows_of("prices")])
    runner.kill()


def test_new_topic_of_the_same_name():
    before = rows_of("once")
    kafka.do("topic", "delete", "once", "--yes")
    must("the topic is created again", lambda: kafka.tool("topic", "create", "once")[0] == 0)
    send_some(kafka.producer(), "once", "new")
    runner = kafka.run_table("resumed", "once", SETTINGS)
    rig.matches("a new topic stops the table", "deleted and created again", kafka.await_status("once", state="stopped")["reason"])
    kafka.do("table", "resume", "once")
    kafka.await_status("once", state="running", lag=0)
    same_rows("after `skiff table resume` it has the rows of both topics", before + kafka.records("once"), rows_of("once"))
    runner.kill()


test_once()
test_gap()
test_latest()
test_new_topic_of_the_same_name()
test_kills()
kafka.stop()
rig.finish()
