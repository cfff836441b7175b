"""Nodes with a warehouse in a folder, and what their tables hold."""

import contextlib
import http.client
import json
import os
from pathlib import Path

from pyiceberg.catalog.noop import NoopCatalog
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.table import CommitTableResponse, Table
from pyiceberg.table.update import update_table_metadata
from rig import Node, eventually, read, reserve_port, tool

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


class Cluster:
    def __init__(self, count):
        common = {
            "iceberg.warehouse": "file://" + LAKE,
            "log.retention.check.interval.ms": 100,
            "log.cleaner.backoff.ms": 100,
            "auto.create.topics.enable": "false",
            "offsets.topic.replication.factor": count,
            "default.replication.factor": count,
        }
        self.nodes = [Node(f"node{i}", {"PLAINTEXT": "PLAINTEXT"}, common, node_id=i) for i in range(count)]
        voters = ",".join(f"{i}@{node.address('CONTROLLER')}" for i, node in enumerate(self.nodes))
        for node in self.nodes:
            node.settings["controller.quorum.voters"] = voters
            for name in "admin.http.listener", "schema.registry.listener":
                node.settings[name] = f"127.0.0.1:{reserve_port()}"
            node.launch()
        self.bootstrap = ",".join(node.await_start().address("PLAINTEXT") for node in self.nodes)

    def try_to(self, *words, text=""):
        return tool(*words, "-b", self.bootstrap, text=text)

    def run(self, *words, text=""):
        status, output = self.try_to(*words, text=text)
        assert status == 0, (words, output)
        return output

    def produce(self, topic, values, *options):
        self.run("produce", topic, *options, text="".join(f"{value}\n" for value in values))

    def status(self, topic):
        status, output = self.try_to("table", "status", topic, "--json")
        return json.loads(output) if status == 0 else {}

    def await_status(self, topic, **wanted):
        """The status once it has these members; otherwise the last one."""
        return eventually(lambda: wanted.items() <= (status := self.status(topic)).items() and status) or self.status(topic)

    def reaches(self, topic, **wanted):
        return wanted.items() <= self.await_status(topic, **wanted).items()

    def log_start(self, topic):
        """Of partition 0."""
        return int(self.run("get-offsets", "--topic", topic, "--partitions", 0, "--time", "earliest").split(":")[-1])

    def http_address(self):
        return next(node for node in self.nodes if node.process.poll() is None).settings["admin.http.listener"]

    def ask(self, path, method="GET"):
        with contextlib.closing(http.client.HTTPConnection(self.http_address(), timeout=60)) as connection:
            connection.request(method, path)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def catalog(self):
        return RestCatalog("skiff", uri=f"http://{self.http_address()}/iceberg")

    def rows(self, topic, **scan):
        rows = self.catalog().load_table(("kafka", topic)).scan(**scan).to_arrow().to_pylist()
        return sorted(rows, key=lambda row: (row["_kafka_partition"], row["_kafka_offset"]))

    def numbers(self, topic):
        return sorted(int(row["_kafka_value"]) for row in self.rows(topic))

    def stop(self):
        for node in self.nodes:
            if node.process.poll() is None:
                node.stop()
