#!/usr/bin/env tests/system/tables/python.sh
"""Tables of one node, read by pyiceberg: what they hold, kills, outages, gaps, and the operator's mistakes."""

import contextlib
import json
import os
import random
import signal
import subprocess
import sys

import wire_cases
from lake import APPEND, LAKE, OtherEngine, Tables, start_cluster, warehouse_away, workers_of
from node_process import Node
from rig import TOOL, check, eventually, finish, matches, same, tool, write
from wire_peer import ask_any
from wire_transact import transact

SHORT_RETENTION = ("retention.ms=1", "segment.ms=1", "file.delete.delay.ms=0", "--yes")
ORDER = [{"name": "id", "type": "int"}, {"name": "country", "type": "string"}]

cluster = start_cluster(1)
tables = Tables(cluster)
[node] = cluster.nodes
peers = cluster.peers


def register(fields):
    cluster.run(
        "schema", "register", "orders-value", write("order.avsc", json.dumps({"type": "record", "name": "Order", "fields": fields}))
    )


def await_retention(name):
    """Retention has looked at all topics when it has emptied one that was written after them."""
    cluster.run("topic", "create", name, *SHORT_RETENTION)
    cluster.produce(name, [1])
    assert eventually(lambda: cluster.begin(name) == 1)


def columns_follow_the_schema():
    cluster.run("topic", "create", "orders")
    register(ORDER)
    cluster.produce("orders", ['{"id": 1, "country": "de"}'], "--encode", "--key", "first", "--header", "from=web")
    same("a node without tables has no worker", [], workers_of(node))
    cluster.run("topic", "config", "orders", *APPEND)
    check("a table begins at the oldest record", tables.reaches("orders", state="running", rows=1), node.log())
    [entry] = tables.catalog().load_table("kafka.orders").inspect.entries().to_pylist()
    check("its manifest has the size of each column", 0 < entry["readable_metrics"]["country"]["column_size"] < 200, entry)
    register([{"name": "id", "type": "long"}, ORDER[1], {"name": "amount", "type": "double", "default": 0}])
    cluster.produce("orders", ['{"id": 5000000000, "country": "fr", "amount": 2.5}'], "--encode")
    ask_any(peers, "Produce", 9, wire_cases.produce(None, 9, wire_cases.batch([b"\0\0\0\0\1\xff"]), "orders"))
    check("the status counts a bad record", tables.reaches("orders", rows=3, bad_rows=1, lag=0), tables.status("orders"))
    rows = tables.rows("orders")
    expected = [(1, "de", None), (5000000000, "fr", 2.5), (None, None, None)]
    same("a column is promoted, and one is added", expected, [(row["id"], row["country"], row["amount"]) for row in rows])
    same("a row has its key and headers", ("first", [{"key": "from", "value": b"web"}]), (rows[0]["_kafka_key"], rows[0]["_kafka_headers"]))
    same("a bad row has its bytes and an error", (b"\0\0\0\0\1\xff", True), (rows[2]["_kafka_value_bytes"], bool(rows[2]["_kafka_error"])))
    same("a filter finds its row", ["fr"], [row["country"] for row in tables.rows("orders", row_filter="id > 1")])
    matches("the status says how to connect", f"ENDPOINT 'http://{cluster.http_address()}/iceberg'", cluster.run("table", "status"))
    check("the metrics have the rows", eventually(lambda: 'skiff_table_rows{topic="orders"} 3' in cluster.ask_http("/metrics")[1]))


def other_subjects_are_kept_apart():
    def avro(name, *fields):
        text = json.dumps({"type": "record", "name": name, "fields": [{"type": "int", **field} for field in fields]})
        return json.loads(cluster.run("schema", "register", "mixed-" + name, write("mixed.avsc", text), "--json"))["id"]

    cluster.run("topic", "create", "mixed", *APPEND)
    values = [
        (avro("Order", {"name": "amount"}), b"\2"),
        (avro("Order", {"name": "net", "aliases": ["amount"]}), b"\4"),
        (avro("Refund", {"name": "amount"}, {"name": "net"}), b"\74\6"),
        (999, b"\2"),
    ]
    batch = wire_cases.batch([b"\0" + schema.to_bytes(4, "big") + data for schema, data in values])
    ask_any(peers, "Produce", 9, wire_cases.produce(None, 9, batch, "mixed"))
    tables.await_status("mixed", rows=4)
    *good, unknown = tables.rows("mixed")
    same("a former name is free for another type", [(1, None), (2, None), (3, 30)], [(row["net"], row.get("amount")) for row in good])
    same("a schema that is not found makes a bad row", (999, True), (unknown["_kafka_schema_id"], bool(unknown["_kafka_error"])))


def only_committed_records_are_rows():
    cluster.run("topic", "create", "ledger", *APPEND)
    transact(peers, "ledger", "clerk", "commit", "abort", "commit", "open")
    cluster.produce("ledger", ["behind"])
    tables.await_status("ledger", rows=2, lag=0)
    same("an open transaction holds the table up", ["commit"] * 2, [row["_kafka_value"] for row in tables.rows("ledger")])
    cluster.run("txn", "terminate", "clerk", "--yes")
    tables.await_status("ledger", rows=3)
    same("aborted records are left out", ["commit", "commit", "behind"], [row["_kafka_value"] for row in tables.rows("ledger")])


def two_writers_are_killed():
    cluster.run("topic", "create", "busy", "--partitions", 3, *APPEND)
    command = [TOOL, "table", "run", "busy", "-b", cluster.address, "--warehouse", "file://" + LAKE]
    for first in range(0, 1000, 100):
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as other:
            for part in first, first + 50:
                cluster.produce("busy", range(part, part + 50), "--partition", random.randrange(3))
            other.kill()
        if first == 500:
            os.kill(eventually(lambda: workers_of(node))[0], signal.SIGKILL)
    tables.await_status("busy", rows=1000, lag=0)
    same("two writers that are killed add each record once", list(range(1000)), tables.numbers("busy"))
    matches("the node reports the end of its worker", "has ended with signal 9", node.log())


def the_log_waits_for_the_warehouse():
    cluster.run("topic", "create", "brief", *APPEND, *SHORT_RETENTION)
    tables.await_status("brief", state="running")
    with warehouse_away():
        cluster.produce("brief", range(10))
        matches("a table says what it waits for", "mount its file system", tables.await_status("brief", state="waiting")["reason"])
        node.stop()
        node.start()
        cluster.run("table", "run", "brief", "--once", "--warehouse", "file://" + os.getcwd())
        await_retention("witness")
        same("retention keeps what the table lacks, also after a restart and a run to another warehouse", 0, cluster.begin("brief"))
        for change in ["iceberg.mode=off"], ["--unset", "iceberg.mode"], ["iceberg.hold.bytes=1MB"]:
            refusal = cluster.try_to("topic", "config", "brief", *change, "--keep-records")[1]
            matches(f"{' '.join(change)} does not release these records in silence", "would delete .* until its table has them", refusal)
        same("a larger hold needs no consent", 0, cluster.try_to("topic", "config", "brief", "iceberg.hold.bytes=1TB", "--keep-records")[0])
    check("the table goes on by itself", tables.reaches("brief", state="running", rows=10, missed_offsets=0), tables.status("brief"))
    lowering = cluster.try_to("topic", "config", "brief", "iceberg.hold.bytes=1GB", "--keep-records")
    same("a table that has all records gets a smaller hold without consent", 0, lowering[0])
    check("and then retention does", eventually(lambda: cluster.begin("brief") == 10))
    with warehouse_away():
        cluster.run("topic", "config", "brief", "iceberg.hold.bytes=0", "--yes")
        cluster.produce("brief", range(10, 15))
        assert eventually(lambda: cluster.begin("brief") == 15)
        cluster.run("topic", "config", "brief", "--unset", "iceberg.hold.bytes")
        cluster.produce("brief", [15])
    check("a gap is recorded", tables.reaches("brief", rows=11, missed_offsets=5), tables.status("brief"))
    same("and the table goes on behind it", [*range(10), 15], tables.numbers("brief"))
    same("the status of the command tells of it", 1, cluster.try_to("table", "status", "brief")[0])
    matches("so does a run", "brief has missed records", cluster.run("table", "run", "brief", "--once", "--warehouse", "file://" + LAKE))
    matches("so does the doctor", "table of brief: the records of 5 offsets", cluster.try_to("doctor")[1])
    check("and the metric", eventually(lambda: 'skiff_table_recent_gap{topic="brief"} 1' in cluster.ask_http("/metrics")[1]))


def a_warning_comes_before_the_gap():
    def is_counted(topic, count):
        return f'skiff_table_partitions_behind{{topic="{topic}"}} {count}' in cluster.ask_http("/metrics")[1]

    settings = (APPEND[0], "iceberg.commit.ms=1h", "iceberg.hold.bytes=1000000", "segment.bytes=1048576")
    retentions = {"endless": -1, "expiring": 3600000}
    for topic, retention_ms in retentions.items():
        cluster.run("topic", "create", topic, *settings, f"retention.ms={retention_ms}")
        tables.await_status(topic, state="running")
    with warehouse_away():  # a new writer visits all tables, whatever their iceberg.commit.ms
        for topic in [*retentions] * 2:
            cluster.produce(topic, ["x" * 600_000])
        check("a table that has used half of its hold is counted", eventually(lambda: is_counted("expiring", 1)))
        check("unless its topic deletes nothing", is_counted("endless", 0))
        matches("the doctor warns of it", r"partitions \(1\) of which the table lacks", cluster.try_to("doctor")[1])
    cluster.run("topic", "config", "expiring", APPEND[1])
    check("until it has caught up", eventually(lambda: is_counted("expiring", 0)))


def an_empty_mount_point_gets_no_table():
    cluster.run("topic", "create", "mounted", *APPEND, *SHORT_RETENTION)
    cluster.produce("mounted", [1])
    tables.await_status("mounted", rows=1)
    node.stop()
    with warehouse_away():
        os.mkdir(LAKE)
        node.start()
        cluster.produce("mounted", [2])
        matches("a table that is missing stops", "Mount the warehouse", tables.await_status("mounted", state="stopped")["reason"])
        await_retention("witness3")
        os.rename(LAKE, LAKE + ".mount-point")  # at once, because the writers make empty folders in it
    check("and goes on when it is back", tables.reaches("mounted", rows=2, missed_offsets=0), tables.status("mounted"))
    os.rename(LAKE + "/kafka/mounted", LAKE + ".dropped")
    assert eventually(lambda: "not there" in (tables.status("mounted")["reason"] or ""))
    cluster.run("table", "resume", "mounted")
    check("a resumption begins a new one", tables.reaches("mounted", state="running", rows=0), tables.status("mounted"))
    cluster.run("topic", "config", "mounted", "iceberg.mode=off", "--yes")
    check("one that is switched off is not listed", "mounted" not in cluster.try_to("table", "status")[1])


def another_cluster_goes_on():
    other = Node("other", {"PLAINTEXT": "PLAINTEXT"}, {}).start()
    at_other, once = ("-b", other.address("PLAINTEXT")), ("--once", "--warehouse", "file://" + LAKE)

    def at_standby(*words):
        status, output = tool(*words, *at_other)
        assert status == 0, (words, output)
        return output

    for topic in "wiped", "linked":
        cluster.run("topic", "create", topic)
        cluster.produce(topic, [1])
        cluster.run("table", "run", topic, *once)
    at_standby("topic", "create", "wiped")
    at_standby("produce", "wiped", 11, 12)
    status, output = tool("table", "run", "wiped", *once, *at_other)
    check("another cluster stops the table", status == 1 and "add --same-offsets" in output, output)
    at_standby("table", "run", "wiped", "--resume", *once)
    same("which then takes all records of its topic", [1, 11, 12], tables.numbers("wiped"))

    cluster.run("group", "reset", "witness", "--topic", "linked", "--to", "latest", "--yes")
    at_standby("link", "create", "standby", "--source", cluster.address, "--topic", "linked")
    assert eventually(lambda: "witness" in at_standby("group", "list"), 20), tool("link", "status", "standby", *at_other)
    check("a link leaves out the groups of tables", "skiff-table.linked" not in at_standby("group", "list"))
    at_standby("link", "failover", "standby", "--yes")
    cluster.produce("linked", [2, 3])
    cluster.run("table", "run", "linked", *once)
    at_standby("produce", "linked", 12, 13, 14)
    at_standby("table", "run", "linked", "--resume", "--same-offsets", *once)
    same("after a failover it goes on where the copy has ended", [1, 2, 3, 12, 13, 14], tables.numbers("linked"))
    other.stop()


def latest_has_a_row_for_each_key():
    cleaned = ("cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0")
    cluster.run("topic", "create", "stock", "--partitions", 2, "iceberg.mode=latest", "iceberg.commit.ms=1000", *cleaned)
    expected = {}
    for _ in range(3):
        changes = [(str(random.randrange(30)), random.choice(["gone", str(random.random())])) for _ in range(100)]
        cluster.produce("stock", map(":".join, changes), "--key-separator", ":", "--null", "gone")
        expected = {key: value for key, value in {**expected, **dict(changes)}.items() if value != "gone"}
        tables.await_status("stock", lag=0)
        same(
            "mode latest equals a consumer's map",
            sorted(expected.items()),
            sorted((row["_kafka_key"], row["_kafka_value"]) for row in tables.rows("stock")),
        )
    check("while the cleaner runs", eventually(lambda: "stock-0: compacted up to" in node.log()))
    cluster.run("topic", "create", "changes", "iceberg.mode=latest", "iceberg.commit.ms=1000", "cleanup.policy=compact")
    cluster.produce("changes", ['a:{"after": 1}', 'b:{"after": null}'], "--key-separator", ":")
    tables.await_status("changes", rows=2)
    cluster.run("topic", "config", "changes", "iceberg.value.field=after")
    check("another value field rewrites the table", tables.reaches("changes", rows=1), tables.status("changes"))
    cluster.run("table", "infer", "changes", "--register")
    cluster.produce("changes", ['a:{"unwrapped": 2}'], "--key-separator", ":")
    check("a value that lacks the field deletes no row", tables.reaches("changes", rows=1, bad_rows=1), tables.status("changes"))
    matches("new partitions come with a warning", "keeps its old row", cluster.run("topic", "add-partitions", "changes", 1))
    check("which the mode append does not need", "old row" not in cluster.run("topic", "alter", "brief", "--partitions", 2))


def a_topic_is_created_again():
    cluster.run("topic", "create", "again", *APPEND)
    cluster.produce("again", [1, 2])
    tables.await_status("again", rows=2)
    cluster.run("backup", os.path.abspath("saved"), "--topic", "again")
    matches("a running table is not resumed", "is not stopped", cluster.try_to("table", "resume", "again")[1])
    cluster.run("topic", "delete", "again", "--yes")
    same("a deleted topic keeps its table", [1, 2], tables.numbers("again"))
    check("which the catalog lists", ("kafka", "again") in tables.catalog().list_tables("kafka"))
    cluster.run("restore", os.path.abspath("saved"))
    run = ("table", "run", "again", "--warehouse", "file://" + LAKE, "--same-offsets")
    matches("--same-offsets alone resumes nothing", "no effect without --resume", cluster.try_to(*run, "--once")[1])
    with subprocess.Popen([TOOL, "table", "resume", "again", "-b", cluster.address], stderr=subprocess.DEVNULL) as request:
        assert eventually(lambda: tables.status("again").get("state") != "stopped")
        request.kill()
    cluster.run(*run, "--once", "--resume")
    same("a restored topic adds no row twice, despite an older request to resume", [1, 2], tables.numbers("again"))
    cluster.run("topic", "delete", "again", "--yes")
    cluster.run("topic", "create", "again", *APPEND, *SHORT_RETENTION)
    cluster.produce("again", [3])
    matches("a new topic stops the table", "created again.*table resume again", tables.await_status("again", state="stopped")["reason"])
    await_retention("witness2")
    cluster.run("table", "resume", "again")
    same("which then takes all of the new topic", [1, 2, 3], tables.numbers("again"))


def a_resumption_outlasts_an_outage():
    cluster.run("topic", "create", "moved")
    cluster.run("table", "run", "moved", "--once", "--warehouse", "file://" + LAKE)
    os.mkdir(LAKE + ".other")
    reports = []
    for _ in range(2):
        cluster.try_to("table", "run", "moved", "--once", "--warehouse", f"file://{LAKE}.other")
        reports.append(tables.await_status("moved", state="stopped"))
    same("a stopped table does not repeat its report, which could overwrite a request to resume", *reports)
    command = [TOOL, "table", "run", "moved", "-b", cluster.address, "--warehouse", f"file://{LAKE}.new", "--commit", "1s", "--resume"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as runner:
        output = runner.stdout.readline()
        os.mkdir(LAKE + ".new")
        output += runner.stdout.readline()
        runner.kill()
    matches("--resume still counts when the warehouse has come", "is waiting.*\nmoved: 0 rows", output)


def mistakes_are_explained():
    cluster.run("topic", "create", "slow", APPEND[0], "iceberg.commit.ms=1h")
    tables.await_status("slow", state="running")
    cluster.produce("slow", [1, 2])
    refusal = cluster.try_to("topic", "config", "slow", "iceberg.mode=off", "--keep-records")[1]
    matches("a table that runs and lags does not release its records in silence", "would delete .* until its table has them", refusal)
    matches("a deletion warns of a table that lags", "lacks the last 2 record", cluster.run("topic", "delete", "slow", "--yes"))
    cluster.run("topic", "config", "ledger", "iceberg.mode=latest")
    matches("a mode cannot change", "has the mode append", tables.await_status("ledger", state="stopped")["reason"])
    cluster.run("topic", "create", "uncompacted", "iceberg.mode=latest")
    matches("latest needs compaction", "cleanup.policy=compact", tables.await_status("uncompacted", state="stopped")["reason"])
    for value, words in ("30", "below a day"), ("30d", "would delete .* rows of its table"):
        refusal = cluster.try_to("topic", "config", "orders", "iceberg.retention.ms=" + value, "--keep-records")[1]
        matches(f"iceberg.retention.ms={value} is not taken in silence", words, refusal)
    matches("internal topics have no tables", "internal topics", cluster.try_to("topic", "config", "__consumer_offsets", APPEND[0])[1])
    status, text = cluster.ask_http("/iceberg/v1/namespaces/kafka/tables/orders", "DELETE")
    same("the catalog is read-only", (403, "ForbiddenException"), (status, json.loads(text)["error"]["type"]))
    text = cluster.ask_http("/iceberg/v1/namespaces/kafka%1Forders/tables/snapshots")[1]
    same("Spark gets the error after which it tries a metadata table", "NoSuchTableException", json.loads(text)["error"]["type"])
    for name in "none", "..", "%2E%2E%2Fkafka%2Forders", "a%00b":
        same(f"there is no table {name}", 404, cluster.ask_http("/iceberg/v1/namespaces/kafka/tables/" + name)[0])
    for setting, words in {
        "warehouse=/var/lake": "three slashes",
        "namespace=A.b": "small letters",
        "catalog.token=x": "catalog.uri",
    }.items():
        matches(
            f"iceberg.{setting} is refused",
            words,
            tool("server", "--check-config", node.config(**dict([f"iceberg.{setting}".split("=")])))[1],
        )
    plain = Node("plain", {"PLAINTEXT": "PLAINTEXT"}, {}).start()
    at_plain = ("-b", plain.address("PLAINTEXT"))
    matches("a table needs a warehouse", "set iceberg.warehouse", tool("topic", "create", "t", APPEND[0], *at_plain)[1])
    if os.path.exists("saved"):
        status, output = tool("restore", os.path.abspath("saved"), *at_plain)
        check("a backup is restored without one", status == 0 and "loses its setting iceberg.mode" in output, output)
    plain.stop()
    node.stop()
    warehouse = node.settings.pop("iceberg.warehouse")
    matches("a node that has lost the setting says so", "topic orders has a table, which nobody writes", node.start().log())
    node.stop()
    node.settings["iceberg.warehouse"] = warehouse
    node.start()


def the_worker_ends_with_its_node():
    def has_ended():
        with contextlib.suppress(FileNotFoundError), open(f"/proc/{worker}/stat", encoding="utf-8") as facts:
            return facts.read().rpartition(") ")[2][0] == "Z"
        return True

    [worker] = eventually(lambda: workers_of(node))
    node.abandon()
    check("the worker ends when its node is killed", eventually(has_ended))


def an_inferred_schema_is_explained() -> None:
    cluster.run("topic", "create", "clicks")
    cluster.produce("clicks", ['{"page": 1}'])
    matches("infer says what its schema does to plain JSON", "now call it bad", cluster.run("table", "infer", "clicks", "--register"))
    same("and its advice works", '{"page":1}\n', cluster.run("consume", "clicks", "-e", "--decoder", "json"))


def plain_json_may_be_of_an_older_version() -> None:
    cluster.run("topic", "create", "visits", "cleanup.policy=compact")
    cluster.run("schema", "config", "visits-value", "--compatibility", "NONE")
    for names in "a", "ab", "abc":
        schema = {"type": "object", "properties": {name: {"type": "integer"} for name in names}, "required": list(names)}
        cluster.produce("visits", [json.dumps(dict.fromkeys(names, 1))], "--key", names)
        cluster.run("schema", "register", "visits-value", write("visit.json", json.dumps(schema)))
    cluster.produce("visits", ["{}"], "--key", "none")
    cluster.run("table", "run", "visits", "--mode", "latest", "--once", "--warehouse", "file://" + LAKE)
    same(
        "plain JSON is read with the newest version that accepts it",
        [(1, None, None, False), (1, 1, None, False), (1, 1, 1, False), (None, None, None, True)],
        [(row["a"], row["b"], row["c"], bool(row["_kafka_error"])) for row in tables.rows("visits")],
    )


def only_a_snapshot_that_is_left_can_hide_a_rollback() -> None:
    """A table has two rows, none, one, and two again. Another engine then rewrites it, and keeps only its own last snapshot."""

    def run_once(topic):
        return cluster.run("table", "run", topic, "--once", "--warehouse", "file://" + LAKE)

    def add_rows(topic, count):
        cluster.produce(topic, range(count))
        run_once(topic)
        return OtherEngine("other").take(tables.catalog().load_table(("kafka", topic)))

    def expire_history(table):
        old = [each.snapshot_id for each in table.snapshots() if each != table.current_snapshot()]
        table.maintenance.expire_snapshots().by_ids(old).commit()

    for topic, rolls_back in ("rolled_back", True), ("shrunk", False):
        cluster.run("topic", "create", topic)
        table = add_rows(topic, 2)
        first = table.current_snapshot().snapshot_id
        table.delete()
        table = add_rows(topic, 1)
        if not rolls_back:
            expire_history(table)
        table = add_rows(topic, 1)
        if rolls_back:
            table.manage_snapshots().rollback_to_snapshot(first).commit()
        table.update_spec().remove_field("_kafka_timestamp_day").commit()
        table.overwrite(table.scan().to_arrow())
        expire_history(table)
        same(f"{topic}: the table warns only if it may lack rows", rolls_back, "rolled the table back" in run_once(topic))


CASES = (
    columns_follow_the_schema,
    other_subjects_are_kept_apart,
    only_committed_records_are_rows,
    two_writers_are_killed,
    the_log_waits_for_the_warehouse,
    a_warning_comes_before_the_gap,
    an_empty_mount_point_gets_no_table,
    another_cluster_goes_on,
    latest_has_a_row_for_each_key,
    a_topic_is_created_again,
    a_resumption_outlasts_an_outage,
    mistakes_are_explained,
    an_inferred_schema_is_explained,
    plain_json_may_be_of_an_older_version,
    only_a_snapshot_that_is_left_can_hide_a_rollback,
    the_worker_ends_with_its_node,
)
for case in CASES:
    if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
        case()
cluster.stop()
finish()
