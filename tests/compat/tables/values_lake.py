"""A node with a schema registry and a warehouse, and its topics with the rows that their tables must have."""

import json
import os
import urllib.error
import urllib.request
from collections.abc import Iterable
from typing import Any

import confluent_kafka
import readers
import rig
from confluent_kafka import admin
from node_process import Node
from values_compare import Instant, Text

DAY_MS = 86_400_000
USUAL_TIME_MS = 20_000 * DAY_MS


class Refused(Exception):
    """The registry does not take the schema."""


class Lake:
    def __init__(self, **settings: Any) -> None:
        self.registry, self.http = (f"127.0.0.1:{rig.reserve_port()}" for _ in range(2))
        self.warehouse = "file://" + os.path.abspath("lake")
        os.makedirs("lake", exist_ok=True)
        settings |= {"schema.registry.listener": self.registry, "admin.http.listener": self.http, "iceberg.warehouse": self.warehouse}
        settings |= {"log.retention.ms": -1, "log.roll.ms": 2**62, "log.message.timestamp.after.max.ms": 2**63 - 1}
        self.node = Node("node", {"PLAIN": "PLAINTEXT"}, settings | {"message.max.bytes": 2**24}).start()
        self.address = self.node.address("PLAIN")
        self.client_settings = {"bootstrap.servers": self.address, "log_level": 2}
        self.admin = admin.AdminClient(self.client_settings)
        self.producers: dict[str, confluent_kafka.Producer] = {}
        self.topics: list[Topic] = []
        assert rig.eventually(lambda: self.ask_registry("PUT", "/config", {"compatibility": "NONE"}))

    def ask_registry(self, method: str, path: str, body: dict[str, Any]) -> Any:
        request = urllib.request.Request(f"http://{self.registry}{path}", json.dumps(body).encode(), {"Content-Type": "application/json"})
        request.method = method
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as answer:
            return json.load(answer)

    def register(self, subject: str, kind: str, schema: Any, references: Iterable[str] = ()) -> bytes:
        """Returns the prefix of its records. A reference has the name of its subject."""
        body = {"schemaType": kind, "schema": schema if kind == "PROTOBUF" else json.dumps(schema)}
        body["references"] = [{"name": name, "subject": name, "version": 1} for name in references]
        try:
            number = self.ask_registry("POST", f"/subjects/{subject}/versions", body)["id"]
        except urllib.error.HTTPError as error:
            raise (Refused(error.read()) if error.code == 422 else error) from None
        return b"\0" + number.to_bytes(4) + b"\0" * (kind == "PROTOBUF")

    def producer(self, compression: str = "none") -> confluent_kafka.Producer:
        if compression not in self.producers:
            settings = self.client_settings | {"compression.type": compression, "message.max.bytes": 2**24}
            self.producers[compression] = confluent_kafka.Producer(settings | {"enable.idempotence": True, "linger.ms": 50})
        return self.producers[compression]

    def flush(self) -> None:
        for producer in self.producers.values():
            assert producer.flush(120) == 0

    def create_topic(self, name: str, partitions: int = 1, settings: dict[str, str] | None = None) -> None:
        self.admin.create_topics([admin.NewTopic(name, partitions, 1, config=settings or {})])[name].result()

    def tool(self, *arguments: Any) -> tuple[int, str]:
        return rig.tool(*arguments, "-b", self.address)

    def tool_json(self, *arguments: Any) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.tool(*arguments, "--json")[1].splitlines() if line.startswith("{")]

    def ask_for_tables(self, names: Iterable[str], settings: dict[str, str] | None = None) -> None:
        changes = [
            admin.ConfigEntry(key, value, incremental_operation=admin.AlterConfigOpType.SET)
            for key, value in {"iceberg.mode": "append", **(settings or {})}.items()
        ]
        resources = [admin.ConfigResource("topic", name, incremental_configs=changes) for name in names]
        for answer in self.admin.incremental_alter_configs(resources).values():
            answer.result()

    def table(self, topic: str) -> readers.Table:
        return readers.Table(f"kafka.{topic}", f"{self.warehouse}/kafka/{topic}", f"http://{self.http}/iceberg")

    def statuses(self) -> dict[str, dict[str, Any]]:
        return {status["topic"]: status for status in self.tool_json("table", "status")}

    def await_tables(self) -> None:
        def list_late() -> dict[str, Any]:
            statuses = self.statuses()
            return {each.name: statuses.get(each.name) for each in self.topics if statuses.get(each.name, {}).get("lag") != 0}

        self.flush()
        self.ask_for_tables(topic.name for topic in self.topics)
        rig.eventually(lambda: not list_late(), 300)
        late = list_late()
        if not rig.check(f"the node writes {len(self.topics)} tables", not late, late):
            rig.finish()


class Topic:
    """It has one partition. `rows` has the columns that each record must have; all other columns must be null."""

    def __init__(self, lake: Lake, name: str, settings: dict[str, str] | None = None) -> None:
        self.lake, self.name, self.table = lake, name, lake.table(name)
        self.rows: list[dict[str, Any]] = []
        self.schema: Any = None  # shown after a difference
        lake.create_topic(name, 1, settings)
        lake.topics.append(self)

    def register(self, kind: str, schema: Any, references: Iterable[str] = ()) -> bytes:
        self.schema = schema
        return self.lake.register(f"{self.name}-value", kind, schema, references)

    def send(self, value: bytes | None, row: dict[str, Any], compression: str = "none", **parts: Any) -> None:
        """`parts` are the key, the headers and the timestamp."""
        parts = {"timestamp": USUAL_TIME_MS, **parts}
        own = {"_kafka_partition": 0, "_kafka_offset": len(self.rows), "_kafka_tombstone": value is None}
        own["_kafka_timestamp"] = Instant(parts["timestamp"] * 1000) if 0 <= parts["timestamp"] < 2**63 // 1000 else None
        own["_kafka_headers"] = [{"key": key, "value": data} for key, data in parts.get("headers", [])]
        self.rows.append(own | row)
        self.lake.producer(compression).produce(self.name, value, **parts)

    def send_typed(self, prefix: bytes, data: bytes, row: dict[str, Any], **parts: Any) -> None:
        self.send(prefix + data, {"_kafka_schema_id": int.from_bytes(prefix[1:5]), **row}, **parts)

    def send_bad(self, prefix: bytes, data: bytes, words: str = "") -> None:
        self.send_typed(prefix, data, bad_row(prefix + data, words))

    def write_table(self) -> None:
        """Commits what was sent so far, so that the next records meet columns that were loaded from the table."""
        self.lake.flush()
        status, text = self.lake.tool("table", "run", self.name, "--once", "--warehouse", self.lake.warehouse)
        assert status == 0, text


def bad_row(value: bytes, words: str = "") -> dict[str, Any]:
    return {"_kafka_error": Text(lambda text: text.startswith("value: ") and words in text, words), "_kafka_value_bytes": value}
