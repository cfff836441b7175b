#!/usr/bin/env -S tests/compat/tables/support/python.sh isolated fixture spark
"""Spark deletes, rewrites, expires and rolls back through Iceberg's REST fixture, while Skiff goes on writing the table.

After each thing that Spark does, the table has each record once, except those that Spark has deleted.
"""

import datetime
import itertools
import os

import readers
import rig
from fronts import CatalogFront
from py4j.protocol import Py4JJavaError
from services import Fixture, TableNode, as_records, must, same_rows, send_some

MERGED_APPENDS = 16  # Skiff merges the files of so many commits
DELETED_KEYS = ("0-1", "1-2", "2-3")

os.mkdir("lake")
LAKE = "file://" + os.path.abspath("lake")
fixture = Fixture(LAKE)
front = CatalogFront(fixture)
node = TableNode("node").start()
producer = node.producer()
catalog = readers.spark_catalog(front.uri)


class Subject:
    """A topic with its table, which `skiff table run` writes during the `with` block."""

    def __init__(self, topic, *options):
        self.topic, self.name, self.labels, self.deleted = topic, f"{catalog}.kafka.{topic}", itertools.count(), ()
        node.create(topic, "cleanup.policy=compact" if options else "cleanup.policy=delete")
        self.runner = node.run_table(topic, topic, {"iceberg.catalog.uri": fixture.uri, "iceberg.warehouse": LAKE}, *options)

    def __enter__(self):
        self.advance(3)
        return self

    def __exit__(self, *_):
        self.runner.kill()

    def summaries(self):
        snapshots = sorted(fixture.metadata(self.topic).get("snapshots", []), key=lambda snapshot: snapshot["sequence-number"])
        return [snapshot["summary"] for snapshot in snapshots]

    def count_merges(self):
        return sum("skiff.state" in summary and summary["operation"] == "replace" for summary in self.summaries())

    def advance(self, commits):
        """Makes Skiff commit at least so many times."""
        for _ in range(commits):
            send_some(producer, self.topic, next(self.labels))
            node.await_status(self.topic, state="running", lag=0)

    def advance_past_a_merge(self):
        before = self.count_merges()
        must("Skiff merges files", lambda: self.advance(1) or self.count_merges() > before)

    def spark(self, statement, races=True):
        """Spark's first commit is held until Skiff has made one. If that has merged Spark's files away, the statement is repeated."""
        commits = itertools.count()
        front.on_commit = lambda _: races and next(commits) == 0 and self.advance(1)
        try:
            return readers.spark_session().sql(statement).collect()
        except Py4JJavaError as failure:
            if not races or "ValidationException" not in str(failure):
                raise
            return self.spark(statement, races=False)

    def call(self, procedure, *arguments, races=True):
        listed = ", ".join([f"table => 'kafka.{self.topic}'", *arguments])
        return self.spark(f"CALL {catalog}.system.{procedure}({listed})", races)[0]

    def rewrite(self, races=True):
        return self.call("rewrite_data_files", "options => map('rewrite-all', 'true', 'remove-dangling-deletes', 'true')", races=races)

    def expire(self, races=True):
        now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%d %H:%M:%S.%f")
        return self.call("expire_snapshots", f"older_than => TIMESTAMP '{now}'", "retain_last => 1", races=races)

    def delete(self, mode, races=True):
        """The files of these rows have others that stay."""
        self.spark(f"ALTER TABLE {self.name} SET TBLPROPERTIES ('write.delete.mode' = '{mode}')", races=False)
        self.spark(f"DELETE FROM {self.name} WHERE _kafka_key IN {DELETED_KEYS}", races)
        self.deleted = DELETED_KEYS

    def check(self, name):
        node.await_status(self.topic, state="running", lag=0)
        expected = [record for record in node.records(self.topic) if record[2] not in self.deleted]
        same_rows(f"{name}, for Spark", expected, as_records(readers.read_spark(fixture.table(self.topic))))
        same_rows(f"{name}, for pyiceberg", expected, as_records(readers.read_pyiceberg(fixture.table(self.topic))))


def test_copy_on_write_and_rollback():
    """The offsets follow a rollback, so the records of the abandoned snapshots are added again."""
    with Subject("copied") as table:
        table.delete("copy-on-write")
        rig.check("Spark's commit has lost against Skiff's, and was repeated", front.seen[409] and front.seen[200], front.seen)
        good = fixture.metadata("copied")["current-snapshot-id"]
        table.spark(f"INSERT INTO {table.name} (_kafka_partition, _kafka_offset, _kafka_key) VALUES (0, 0, 'a mistake')")
        table.advance(1)
        table.call("rollback_to_snapshot", f"snapshot_id => {good}")
        table.advance(1)
        table.check("a rollback stays, and loses no record")
        table.advance_past_a_merge()
        table.check("rows that were deleted by copy-on-write stay deleted after Skiff's merge")


def test_merge_on_read_and_maintenance():
    with Subject("marked") as table:
        table.delete("merge-on-read")
        rig.check("Spark has written delete files", int(table.summaries()[-1]["total-delete-files"]) > 0, table.summaries()[-1])
        table.advance(MERGED_APPENDS)
        table.check("rows that were deleted by merge-on-read stay deleted")
        rig.check("Spark rewrites data files", table.rewrite().rewritten_data_files_count > MERGED_APPENDS)
        table.call("rewrite_position_delete_files", "options => map('rewrite-all', 'true')")
        rig.check("Spark rewrites manifests", table.call("rewrite_manifests").rewritten_manifests_count > 0)
        rig.check("Spark expires snapshots", table.expire().deleted_data_files_count > 0)
        table.advance_past_a_merge()
        table.check("Skiff goes on, and merges again, after Spark's maintenance")
        table.rewrite(races=False)
        table.expire(races=False)
        rig.same("only Spark's own snapshot is left", [False], ["skiff.state" in summary for summary in table.summaries()])
        table.advance(1)
        table.check("Skiff goes on at its offsets, though no snapshot has them")


def test_latest():
    with Subject("prices", "--mode", "latest") as table:
        table.rewrite(races=False)
        table.expire(races=False)
        table.advance(1)
        table.check("mode latest goes on after Spark's rewrite and expiry")
        table.delete("copy-on-write", races=False)
        kept = [record for record in node.records("prices") if record[2] not in table.deleted]
        send_some(producer, "prices", "newer")
        rig.matches("mode latest stops after Spark's delete", "another engine", node.await_status("prices", state="stopped")["reason"])
        same_rows("the delete is not undone meanwhile", kept, as_records(readers.read_spark(fixture.table("prices"))))
        node.do("table", "resume", "prices")
        table.deleted = ()
        table.check("`skiff table resume` writes the table anew")


test_copy_on_write_and_rollback()
test_merge_on_read_and_maintenance()
test_latest()
node.stop()
rig.finish()
