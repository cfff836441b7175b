#!/usr/bin/env -S tests/compat/tables/support/python.sh isolated fixture
"""Iceberg's own REST catalog decides between two writers that are killed, and whose commits are lost, late or not answered.

A node's worker and `skiff table run` write one table in Iceberg's REST fixture.
"""

import os
import signal

import readers
import rig
from fronts import CatalogFront
from services import Fixture, TableNode, as_records, chance, check_table, must, same_rows, send_some, stream_records

KILLS = 6
LAKE = "file://" + os.path.abspath("lake")

os.mkdir("lake")
fixture = Fixture("file://" + os.path.abspath("elsewhere"))
front = CatalogFront(fixture)
settings = {"iceberg.catalog.uri": front.uri, "iceberg.warehouse": LAKE}
node = TableNode("node", settings).start()
producer = node.producer()


def operations(name):
    return {snapshot["summary"]["operation"] for snapshot in fixture.metadata(name).get("snapshots", [])}


def kill_at_a_commit(kill):
    """The commit goes on to the fixture after the kill. It is the victim's own, or the victim is anywhere in its round."""
    commits_left = [chance.randint(1, 4)]

    def count_commit(_):
        commits_left[0] -= 1
        if commits_left[0] == 0:
            kill()

    front.on_commit = count_commit
    must("a commit comes", lambda: commits_left[0] <= 0)


def test_two_writers():
    node.create("orders")
    node.begin_table("orders")
    runner = node.run_table("runner", "orders", settings)
    front.fault_rate = 0.4
    with stream_records(node, "orders"):
        for _ in range(KILLS):
            worker = must("the node has a worker", node.worker)
            if chance.random() < 0.3:
                kill_at_a_commit(lambda pid=worker: os.kill(pid, signal.SIGKILL))
                must("the worker is replaced", lambda pid=worker: node.worker() not in (pid, None))
                continue
            must("`skiff table run` has not ended by itself", runner.is_running)
            kill_at_a_commit(runner.process.kill)
            runner.process.wait()
            runner.start()
        must("each fault and a conflict happen", lambda: all(front.seen[each] for each in (*front.FAULTS, 409)), lambda: front.seen)
        must("small files are merged", lambda: "replace" in operations("orders"))
    front.fault_rate = 0
    front.deliver_late_commits()
    print(f"# {dict(front.seen)}")
    check_table("pyiceberg finds each record once", node, "orders", fixture.table("orders"))
    check_table("DuckDB finds each record once", node, "orders", fixture.table("orders"), readers.read_duckdb)
    rig.same("the fixture finds no commit malformed", {200, 409}, {each for each in front.seen if isinstance(each, int)})
    rig.same("the table is in the node's warehouse", LAKE + "/kafka/orders", fixture.metadata("orders")["location"])
    runner.kill()


def test_once_after_a_lost_race():
    """A commit of older records arrives late, just before that of --once."""
    node.create("race")
    send_some(producer, "race", "early")
    front.FAULTS, front.fault_rate = ("commit late",), 1
    status, output = node.run_once("race", settings)
    front.fault_rate = 0
    rig.matches("--once fails if its commit has had no effect", "^1 .*answers 504", f"{status} {output}")
    send_some(producer, "race", "late")
    status, output = node.run_once("race", settings)
    rig.check("--once succeeds after it was overtaken", status == 0, output)
    same_rows("the table then has all records", node.records("race"), as_records(readers.read_pyiceberg(fixture.table("race"))))


def test_new_columns():
    """The fixture gives the columns of a new table its own ids, and checks each later schema."""
    node.create("users")
    node.begin_table("users")
    fields = '{"name": "id", "type": "int"}, {"name": "tags", "type": {"type": "map", "values": "string"}}'
    wider = fields.replace('"int"', '"long"') + ', {"name": "city", "type": "string", "default": ""}'
    for rows, (members, value) in enumerate([(fields, '"id": 1, "tags": {"a": "b"}'), (wider, '"id": 2, "tags": {}, "city": "Oslo"')], 1):
        node.do("schema", "register", "users-value", rig.write("user.avsc", f'{{"type": "record", "name": "U", "fields": [{members}]}}'))
        node.do("produce", "users", "--encode", "-H", "from=test", f"{{{value}}}")
        node.await_status("users", rows=rows)
    header = [{"key": "from", "value": b"test"}]
    rows = sorted((row["id"], row["tags"], row["city"], row["_kafka_headers"]) for row in readers.read_pyiceberg(fixture.table("users")))
    rig.same("a column is added and another is widened", [(1, [("a", "b")], None, header), (2, [], "Oslo", header)], rows)


def test_expiry():
    """The last run has nothing to add, so its commit only removes snapshots."""
    node.create("expiring")
    for label in "tagged", "old", "new":
        send_some(producer, "expiring", label)
        node.run_once("expiring", settings)
    table = readers.open_with_pyiceberg(fixture.table("expiring"))
    tagged, _, last = (snapshot.snapshot_id for snapshot in sorted(table.snapshots(), key=lambda snapshot: snapshot.sequence_number))
    table.manage_snapshots().create_tag(tagged, "audit").commit()
    table.transaction().set_properties({"history.expire.max-snapshot-age-ms": "1"}).commit_transaction()
    status, output = node.run_once("expiring", settings)
    left = {snapshot.snapshot_id for snapshot in table.refresh().snapshots()}
    rig.check("old snapshots expire, except one with a tag", status == 0 and left == {tagged, last}, f"{left}\n{output}")
    check_table("the table keeps its records", node, "expiring", fixture.table("expiring"))


def add_commit(topic, label):
    """Returns the table as pyiceberg loads it afterwards."""
    send_some(producer, topic, label)
    status, output = node.run_once(topic, settings)
    assert status == 0, output
    return readers.open_with_pyiceberg(fixture.table(topic))


def add_empty_snapshot(table, branch="main"):
    table.append(table.schema().as_arrow().empty_table(), branch=branch)


def test_branches():
    node.create("forked")
    ids = [add_commit("forked", label).current_snapshot().snapshot_id for label in range(7)]
    table = add_commit("forked", "last")
    table.manage_snapshots().create_branch(ids[1], "by_age", max_snapshot_age_ms=3600000).commit()
    table.manage_snapshots().create_branch(ids[4], "by_count", min_snapshots_to_keep=2).commit()
    table.manage_snapshots().create_branch(ids[5], "repair", min_snapshots_to_keep=1).commit()
    for _ in range(2):
        add_empty_snapshot(table, "repair")
    history = {"history.expire.max-snapshot-age-ms": "1", "history.expire.min-snapshots-to-keep": "2"}
    table.transaction().set_properties(history).commit_transaction()
    node.run_once("forked", settings)
    table.refresh()
    rig.same("each branch keeps its history", [2], [at for at, each in enumerate(ids) if not table.snapshot_by_id(each)])
    table.manage_snapshots().set_current_snapshot(ref_name="repair").commit()
    add_commit("forked", "later")
    check_table("a branch that becomes the main one gets the records that it lacks", node, "forked", fixture.table("forked"))


def test_rollback_without_history():
    """Another engine commits on top of its rollback, and expires snapshots. They are numbered in the order of their commits."""
    for topic, commits, expired in ("all_gone", 1, (0, 1)), ("base_gone", 2, (0, 2)):
        node.create(topic)
        first = add_commit(topic, "kept").current_snapshot().snapshot_id
        table = add_commit(topic, "removed")
        table.manage_snapshots().rollback_to_snapshot(first).commit()
        for _ in range(commits):
            add_empty_snapshot(table)
        snapshots = sorted(table.snapshots(), key=lambda snapshot: snapshot.sequence_number)
        table.maintenance.expire_snapshots().by_ids([snapshots[at].snapshot_id for at in expired]).commit()
        rig.matches(f"{topic}: a rollback to unknown offsets stops the table", "stopped: .* rolled back", node.run_once(topic, settings)[1])


def test_history_that_shows_nothing():
    """Another engine rewrites all files, commits again, and keeps only its last snapshot."""
    for topic, rolls_back in ("rewritten", False), ("hidden", True), ("same_count", True):
        node.create(topic)
        table = add_commit(topic, "kept")
        first = table.current_snapshot().snapshot_id
        if topic == "same_count":
            table.delete()
        table = add_commit(topic, "last")
        if rolls_back:
            table.manage_snapshots().rollback_to_snapshot(first).commit()
        table.update_spec().remove_field("_kafka_timestamp_day").commit()
        table.overwrite(table.scan().to_arrow())
        add_empty_snapshot(table)
        table.maintenance.expire_snapshots().by_ids(
            [each.snapshot_id for each in table.snapshots() if each != table.current_snapshot()]
        ).commit()
        status, output = node.run_once(topic, settings)
        rig.same(
            f"{topic}: the table goes on, and warns only if it may lack rows", (0, rolls_back), (status, "rolled the table back" in output)
        )


def test_retention_of_other_partitions():
    node.create("regrouped")
    table = add_commit("regrouped", "early")
    table.update_spec().remove_field("_kafka_timestamp_day").commit()
    table.overwrite(table.scan().to_arrow())
    send_some(producer, "regrouped", "late")
    output = node.run_once("regrouped", settings, "--retention", "1d")[1]
    rig.matches("a retention that cannot reach all rows says so", "iceberg.retention.ms cannot delete", output)
    same_rows("the table still gets new rows", node.records("regrouped"), as_records(readers.read_pyiceberg(fixture.table("regrouped"))))


def test_metadata_files():
    node.create("tidy")
    add_commit("tidy", "first").transaction().set_properties({"write.metadata.previous-versions-max": "1"}).commit_transaction()
    add_commit("tidy", "second")
    rig.same("the catalog deletes old metadata files", 2, sum(name.endswith(".json") for name in os.listdir("lake/kafka/tidy/metadata")))


def test_renamed_table():
    node.create("renamed")
    add_commit("renamed", "some").catalog.rename_table("kafka.renamed", "kafka.archive")
    node.run_once("renamed", settings, "--resume")
    locations = {fixture.metadata(name)["location"] for name in ("renamed", "archive")}
    rig.check("a new table does not share the folder of a renamed one", len(locations) == 2, locations)
    check_table("the new table has all records", node, "renamed", fixture.table("renamed"))


def test_names_that_collide():
    for topic in "a.b", "a-b", "A.b":
        node.create(topic)
        send_some(producer, topic, topic)
    node.begin_table("a.b")
    node.await_status("a.b", rows=10)
    for topic in "a-b", "A.b":
        node.begin_table(topic)
        rig.matches(f"the table of {topic} is refused", r"the topic a\.b", node.await_status(topic, state="stopped")["reason"])
    check_table("the first table keeps its own records", node, "a.b", fixture.table("a_b"))


def test_folder_outside_the_warehouse():
    node.create("outside")
    send_some(producer, "outside", "some")
    status, output = node.run_once("outside", {"iceberg.catalog.uri": front.uri})
    rig.matches("a catalog cannot choose a folder on the writer's machine", "^1 .*elsewhere.*iceberg.warehouse", f"{status} {output}")


test_once_after_a_lost_race()
del front.FAULTS
test_new_columns()
test_expiry()
test_branches()
test_rollback_without_history()
test_history_that_shows_nothing()
test_retention_of_other_partitions()
test_metadata_files()
test_renamed_table()
test_names_that_collide()
test_folder_outside_the_warehouse()
test_two_writers()
node.stop()
rig.finish()
