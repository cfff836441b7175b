#!/usr/bin/env -S tests/compat/tables/support/python.sh isolated kafka debezium
"""Debezium follows a table of MariaDB's, and Skiff's table in mode latest ends equal to it.

Kafka Connect runs Debezium with its JSON converter. `skiff table infer` gives the stream its schema, and so the table its columns.
"""

import json
import os
import subprocess

import readers
import rig
from services import ROOT, Program, Stream, TableNode, chance, must, same_rows

PLUGINS = os.environ["DEBEZIUM_PLUGINS"]
TOPIC = "cdc.shop.items"
DATABASE_PORT = 3306  # the namespace has no other user


def try_sql(statements):
    client = ["mariadb", "--no-defaults", "--host=127.0.0.1", f"--port={DATABASE_PORT}", "--user=root", "--default-character-set=utf8mb4"]
    return subprocess.run([*client, "--skip-column-names", "--raw", "--execute", statements], capture_output=True, text=True, check=False)


def sql(statements):
    done = try_sql("USE shop; " + statements)
    assert done.returncode == 0, done.stderr
    return done.stdout


def start_database():
    options = ["--no-defaults", f"--datadir={os.path.abspath('database')}", "--user=root", "--skip-name-resolve"]
    options.append("--innodb-log-file-size=8M")
    install = ["mariadb-install-db", *options, "--auth-root-authentication-method=normal", "--skip-test-db"]
    subprocess.run(install, check=True, capture_output=True)
    options += ["--bind-address=127.0.0.1", f"--port={DATABASE_PORT}", "--socket=socket"]
    Program("mariadb", ["mariadbd", *options, "--server-id=1", "--log-bin=binlog", "--binlog-format=ROW"])
    must("MariaDB starts", lambda: try_sql("CREATE DATABASE shop CHARACTER SET utf8mb4").returncode == 0)


def start_debezium(node):
    worker = {"bootstrap.servers": node.bootstrap, "listeners": f"http://127.0.0.1:{rig.reserve_port()}", "plugin.path": PLUGINS}
    worker |= {"plugin.discovery": "service_load", "offset.storage.file.filename": "connect.offsets", "offset.flush.interval.ms": 1000}
    for part in "key", "value":
        worker |= {f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter", f"{part}.converter.schemas.enable": "false"}
    source = {"name": "source", "connector.class": "io.debezium.connector.mariadb.MariaDbConnector", "topic.prefix": "cdc"}
    source |= {"database.hostname": "127.0.0.1", "database.port": DATABASE_PORT, "database.user": "root", "database.server.id": 2}
    source |= {"database.include.list": "shop", "include.schema.changes": "false"}
    source |= {"schema.history.internal.kafka.bootstrap.servers": node.bootstrap, "schema.history.internal.kafka.topic": "history"}
    files = rig.properties("worker.properties", worker), rig.properties("source.properties", source)
    return Program("connect", [ROOT / "tests/compat/kafka-tool.sh", "connect-standalone", *files])


def insert(first, last):
    sql(f"INSERT INTO items (id, name, weight) SELECT seq, CONCAT('größe \"', seq, '\" 🚣'), seq / 4 + 0.125 FROM seq_{first}_to_{last}")


def change_rows(number, assignment):
    """An update of the primary key is a delete and an insert for Debezium."""
    insert(1000 + 3 * number, 1002 + 3 * number)
    sql(
        f"UPDATE items SET {assignment} WHERE id % 10 = {chance.randrange(10)} AND id > 20;"
        f"UPDATE items SET weight = NULL WHERE id = {chance.randrange(21, 100)};"
        f"UPDATE items SET id = -id WHERE id = {1001 + 3 * number};"
        f"DELETE FROM items WHERE id IN ({1000 + 3 * number}, {chance.randrange(50, 100)});"
        "BEGIN; DELETE FROM items; ROLLBACK"
    )


def check_equal(name, columns):
    def source_rows():
        return [tuple(json.loads(line)) for line in sql(f"SELECT JSON_ARRAY({', '.join(columns)}) FROM items").splitlines()]

    def table_rows(read):
        return [tuple(row.get(column) for column in columns) for row in read(table)]

    def has_stream_arrived():
        """The last change in each partition is one of these, whose names are new."""
        return sum(name in (value or "") for _, _, _, value in node.records(TOPIC)) >= 20

    sql(f"UPDATE items SET name = '{name}' WHERE id BETWEEN 1 AND 20")
    must("Debezium sends all changes", has_stream_arrived)
    status = node.await_status(TOPIC, state="running", lag=0)
    same_rows(f"{name}: pyiceberg finds the rows of MariaDB", source_rows(), table_rows(readers.read_pyiceberg))
    same_rows(f"{name}: DuckDB finds the rows of MariaDB", source_rows(), table_rows(readers.read_duckdb))
    rig.same(f"{name}: no row is bad, and no offset was missed", (0, 0), (status["bad_rows"], status["missed_offsets"]))


def count_cleaned_records():
    records = node.records(TOPIC)
    ends = {partition: offset + 1 for partition, offset, _, _ in records}
    return sum(ends.values()) - len(records)


def change_while_the_cleaner_runs(first, assignment):
    cleaned = count_cleaned_records()
    with Stream(lambda number: change_rows(first + number, assignment)):
        must("the cleaner removes records", lambda: count_cleaned_records() > cleaned + 300)
        committed_ms = node.status(TOPIC)["committed_ms"]
        must("the table is written after that", lambda: node.status(TOPIC)["committed_ms"] > committed_ms)


os.mkdir("lake")
eager = {"log.cleaner.backoff.ms": 200, "log.retention.check.interval.ms": 500}
node = TableNode("node", {"iceberg.warehouse": "file://" + os.path.abspath("lake"), **eager}).start()
table = readers.Table(f"kafka.{TOPIC}", catalog=f"http://{node.admin}/iceberg")
node.create(TOPIC, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01", "delete.retention.ms=1000")
start_database()
sql("CREATE TABLE items (id BIGINT PRIMARY KEY, name VARCHAR(80) NOT NULL, weight DOUBLE)")
insert(1, 100)
connect = start_debezium(node)
must("Debezium takes its snapshot", lambda: len(node.records(TOPIC)) == 100)

node.do("table", "infer", TOPIC, "--register")
node.begin_table(TOPIC, "iceberg.value.field=after", mode="latest")
node.await_status(TOPIC, rows=100)
change_while_the_cleaner_runs(0, "weight = weight + 1")
check_equal("after inserts, updates and deletes", ["id", "name", "weight"])

sql("ALTER TABLE items ADD price INT; UPDATE items SET price = 2 * id WHERE id <= 40")
must("the new column is in the topic", lambda: any('"price":80' in (value or "") for _, _, _, value in node.records(TOPIC)))
# A new member in an open object is not backward compatible, because old records might have had it with another type.
node.do("schema", "config", TOPIC + "-value", "--compatibility", "NONE")
node.do("table", "infer", TOPIC, "--register")
change_while_the_cleaner_runs(10000, "price = id")
check_equal("after a new column", ["id", "name", "weight", "price"])
connect.kill()
node.stop()
rig.finish()
