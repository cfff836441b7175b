"""Nodes with a warehouse in a folder, and what their tables hold."""

import contextlib
import json
import os
from pathlib import Path

from cluster import Cluster
from pyiceberg.catalog.noop import NoopCatalog
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.table import CommitTableResponse, Table
from pyiceberg.table.update import update_table_metadata
from rig import eventually, read

LAKE = os.path.abspath("lake")
APPEND = ("iceberg.mode=append", "iceberg.commit.ms=1000")
os.mkdir(LAKE)


def workers_of(node):
    """The pids of the node's writers."""
    children = read(f"/proc/{node.process.pid}/task/{node.process.pid}/children").split()
    return [int(pid) for pid in children if "table-worker" in read(f"/proc/{pid}/cmdline")]


@contextlib.contextmanager
def warehouse_away():
    """As if its file system were not mounted."""
    os.rename(LAKE, LAKE + ".away")
    try:
        yield
    finally:
        os.rename(LAKE + ".away", LAKE)


class OtherEngine(NoopCatalog):
    """Lets pyiceberg commit to the folder of a table that has no other writer at the time."""

    def take(self, table):
        return Table(table.name(), table.metadata, table.metadata_location, table.io, self)

    def commit_table(self, table, _requirements, updates):
        metadata = update_table_metadata(table.metadata, updates)
        last = Path(table.metadata_location.removeprefix("file://"))
        path = last.with_name(f"v{int(last.name[1:].split('.')[0]) + 1}.metadata.json")
        path.write_text(metadata.model_dump_json())
        return CommitTableResponse(metadata=metadata, metadata_location=f"file://{path}")


def start_cluster(count):
    settings = {"iceberg.warehouse": "file://" + LAKE, "log.retention.check.interval.ms": 100, "default.replication.factor": count}
    cluster = Cluster("node", count, settings)
    for node in cluster.nodes:
        node.serve_http("schema.registry.listener")
    return cluster.start()


class Tables:
    """The tables of a cluster, as its commands and its catalog show them."""

    def __init__(self, cluster):
        self.cluster = cluster

    def status(self, topic):
        status, output = self.cluster.try_to("table", "status", topic, "--json")
        return json.loads(output) if status == 0 else {}

    def await_status(self, topic, **wanted):
        """The status once it has these members; otherwise the last one."""
        return eventually(lambda: wanted.items() <= (status := self.status(topic)).items() and status) or self.status(topic)

    def reaches(self, topic, **wanted):
        return wanted.items() <= self.await_status(topic, **wanted).items()

    def catalog(self):
        return RestCatalog("skiff", uri=f"http://{self.cluster.http_address()}/iceberg")

    def rows(self, topic, **scan):
        rows = self.catalog().load_table(("kafka", topic)).scan(**scan).to_arrow().to_pylist()
        return sorted(rows, key=lambda row: (row["_kafka_partition"], row["_kafka_offset"]))

    def numbers(self, topic):
        return sorted(int(row["_kafka_value"]) for row in self.rows(topic))
