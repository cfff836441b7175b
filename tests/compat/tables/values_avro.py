"""Avro: the generated schemas and values of tests/compat/schemas, and one record with each logical type. fastavro decodes them."""

import collections
import datetime
import decimal
import io
import json
import re
import struct
import uuid
from collections.abc import Callable
from typing import Any

import avro_cases
import avro_values
import fastavro
import rig
from values import rng
from values_compare import SCHEMA_COUNT, Day, Instant, LocalTime, Map, Text, check_tables, json_text, list_column_types
from values_lake import Lake, Refused, Topic

NAMED = ("record", "enum", "fixed")
decimal.getcontext().prec = 100


def record(name: str, /, **fields: Any) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


def encode(schema: Any, value: Any) -> bytes:
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, value)
    return out.getvalue()


def decimal_type(precision: int, scale: int) -> dict[str, Any]:
    return {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}


class BadRow(Exception):
    """No column can hold the value."""


class MaybeText(Exception):
    """An invalid decimal consists of printable bytes. test_value_avro.c says which of those count as text."""


def is_decimal(node: dict[str, Any]) -> bool:
    return (node["type"], node.get("logicalType")) == ("bytes", "decimal") and node.get("precision", 0) >= max(1, node.get("scale", 0))


class Model:
    """Says what docs/reference/table-columns.md makes of the values of one generated schema."""

    def __init__(self, root: dict[str, Any]) -> None:
        self.root, self.names, self.wrappers = root, avro_values.named_types(root, {}), 0
        self.decoder = fastavro.parse_schema(self.simplified(root, set()))

    def resolved(self, node: Any) -> Any:
        return self.names.get(node.split(".")[-1], {"type": node}) if isinstance(node, str) else node

    def simplified(self, node: Any, defined: set[str]) -> Any:
        """The same encoding without logical types. Each branch of a union is a record, whose field tells which branch it is."""
        if isinstance(node, list):
            first, self.wrappers = self.wrappers, self.wrappers + len(node)
            return [record(f"W{first + i}", **{f"b{i}": self.simplified(branch, defined)}) for i, branch in enumerate(node)]
        node = self.resolved(node)
        if node["type"] in NAMED and node["name"] in defined:
            return node["name"]
        defined.add(node.get("name"))
        if node["type"] == "record":
            return record(node["name"], **{field["name"]: self.simplified(field["type"], defined) for field in node["fields"]})
        if node["type"] == "map":  # A dict would hide the first value of a repeated key.
            self.wrappers += 1
            return {"type": "array", "items": record(f"W{self.wrappers - 1}", key="string", value=self.simplified(node["values"], defined))}
        inner = {"items": self.simplified(node["items"], defined)} if "items" in node else {}
        return {key: node[key] for key in ("type", "name", "size", "symbols") if key in node} | inner

    def branch_of(self, union: list[Any], value: dict[str, Any]) -> tuple[dict[str, Any], Any, bool]:
        """The branch, its value, and whether the union has no other one beside null."""
        ((field, inner),) = value.items()
        return self.resolved(union[int(field[1:])]), inner, sum(branch != "null" for branch in union) == 1

    def scalar(self, node: dict[str, Any], value: Any) -> Any:
        logical = node["type"], node.get("logicalType")
        if is_decimal(node):
            units = int.from_bytes(value, signed=True)
            if abs(units) >= 10 ** node["precision"]:
                raise BadRow("digits")
            return decimal.Decimal(units).scaleb(-node.get("scale", 0))
        if logical == ("long", "timestamp-millis"):
            if abs(value) > 2**63 // 1000:
                raise BadRow("beyond what a table can hold")
            return Instant(value * 1000)
        return Day(value) if logical == ("int", "date") else value

    def column(self, node: Any, value: Any, around: tuple[str, ...] = ()) -> Any:
        if isinstance(node, list):
            branch, inner, is_plain = self.branch_of(node, value)
            cell = self.column(branch, inner, around)
            return cell if is_plain or branch["type"] == "null" else {branch.get("name", branch["type"]): cell}
        node = self.resolved(node)
        if node["type"] == "array":
            return [self.column(node["items"], element, around) for element in value]
        if node["type"] == "map":
            return Map((entry["key"], self.column(node["values"], entry["value"], around)) for entry in value)
        if node["type"] != "record":
            return self.scalar(node, value)
        if node["name"] in around or not node["fields"]:
            self.check_decimals_in_json(node, value)
            return Text(lambda text: self.is_json_of(node, value, json.loads(text)), value)
        return {field["name"]: self.column(field["type"], value[field["name"]], (*around, node["name"])) for field in node["fields"]}

    def check_decimals_in_json(self, node: Any, value: Any) -> None:
        if isinstance(node, list):
            node, value, _ = self.branch_of(node, value)
        node = self.resolved(node)
        if node["type"] == "array":
            for element in value:
                self.check_decimals_in_json(node["items"], element)
        elif node["type"] == "map":
            for entry in value:
                self.check_decimals_in_json(node["values"], entry["value"])
        elif node["type"] == "record":
            for field in node["fields"]:
                self.check_decimals_in_json(field["type"], value[field["name"]])
        elif is_decimal(node):
            if not value:
                raise BadRow("decimal is empty")
            if abs(int.from_bytes(value, signed=True)) >= 10 ** node["precision"] and re.fullmatch(b"[ -~\xa3\xa5]+", value):
                raise MaybeText

    def is_json_of(self, node: Any, value: Any, found: Any) -> bool:
        if isinstance(node, list):
            branch, inner, is_plain = self.branch_of(node, value)
            looks_wrapped = branch["type"] == "map" and inner and inner[0]["key"] == "map"
            if looks_wrapped or (not is_plain and branch["type"] != "null"):
                ((name, found),) = found.items()
                return name.split(".")[-1] == branch.get("name", branch["type"]) and self.is_json_of(branch, inner, found)
            return self.is_json_of(branch, inner, found)
        node = self.resolved(node)
        if node["type"] == "array":
            return len(value) == len(found) and all(self.is_json_of(node["items"], *pair) for pair in zip(value, found, strict=True))
        if node["type"] in ("map", "record"):
            value = {entry["key"]: entry["value"] for entry in value} if node["type"] == "map" else value
            types = {field["name"]: field["type"] for field in node.get("fields", [])}
            return value.keys() == found.keys() and all(self.is_json_of(types.get(k) or node["values"], value[k], found[k]) for k in value)
        if node["type"] in ("float", "double"):
            return struct.pack(node["type"][0], value) == struct.pack(node["type"][0], float(found))
        if isinstance(value, bytes) and not isinstance(found, str):
            return found == int.from_bytes(value, signed=True) / 10 ** node.get("scale", 0)
        return found == (value.decode("latin-1") if isinstance(value, bytes) else value)

    def row(self, data: bytes) -> dict[str, Any]:
        cells = self.column(self.root, fastavro.schemaless_reader(io.BytesIO(data), self.decoder))
        return cells if isinstance(cells, dict) else {"value": cells}


def generate_topic(lake: Lake, name: str, outcomes: collections.Counter) -> Topic:
    """One generated record has few fields, so the root has those of several."""
    while True:
        maker = avro_cases.Maker(rng)
        root = maker.record(3)
        root["fields"] += [maker.field(f"g{i}", 3, root.get("namespace", "")) for i in range(6)]
        try:
            values = [avro_values.datum(root, avro_values.named_types(root, {})) for _ in range(20)]
            prefix = lake.register(f"{name}-value", "AVRO", root)
            break
        except (RecursionError, KeyError, Refused):  # a type that never ends, that a union has dropped, or that is invalid
            continue
    topic, model = Topic(lake, name), Model(root)
    topic.schema = json.dumps(root)
    for data in values:
        try:
            topic.send_typed(prefix, data, model.row(data))
            outcomes["good"] += 1
        except BadRow as error:
            topic.send_bad(prefix, data, str(error))
        except MaybeText:
            outcomes["left out"] += 1
        if data and rng.random() < 0.2:
            topic.send_bad(prefix, data[: rng.randrange(len(data))])
            outcomes["cut"] += 1
    return topic


def logical_cases() -> dict[str, tuple[Any, Any, str, Any]]:
    """For each field: its type, a value for fastavro, the column's type and the column's value."""

    def logical(plain: str, name: str) -> dict[str, str]:
        return {"type": plain, "connect.name" if "." in name else "logicalType": name}

    moment, us = datetime.datetime(2024, 2, 29, 1, 2, 3, 456000, datetime.UTC), 1709168523456000
    local, identifier, large = moment.replace(tzinfo=None), uuid.UUID(int=2**127 + 10), decimal.Decimal(1 - 10**38).scaleb(-10)
    fixed = {"type": "fixed", "size": 16}
    node = record("Node", number="int", next=["null", "Node"])
    return {
        "flag": ("boolean", True, "boolean", True),
        "narrow": ("float", 0.5, "float", 0.5),
        "choice": ({"type": "enum", "name": "Choice", "symbols": ["A", "B"]}, "B", "string", "B"),
        "uuid_text": (logical("string", "uuid"), identifier, "string", str(identifier)),
        "uuid_bytes": (fixed | {"name": "Uuid", "logicalType": "uuid"}, identifier.bytes, "string", str(identifier)),
        "fixed": (fixed | {"name": "Fixed"}, identifier.bytes, "binary", identifier.bytes),
        "day": (logical("int", "date"), datetime.date(1969, 12, 31), "date", Day(-1)),
        "time_ms": (logical("int", "time-millis"), moment.time(), "string", "01:02:03.456"),
        "time_us": (logical("long", "time-micros"), moment.time(), "string", "01:02:03.456000"),
        "instant_ms": (logical("long", "timestamp-millis"), moment, "timestamptz", Instant(us)),
        "instant_us": (logical("long", "timestamp-micros"), moment, "timestamptz", Instant(us)),
        "instant_ns": (logical("long", "timestamp-nanos"), -1, "timestamptz", Instant(-1)),
        "local_ms": (logical("long", "local-timestamp-millis"), local, "timestamp", LocalTime(us)),
        "local_us": (logical("long", "local-timestamp-micros"), local, "timestamp", LocalTime(us)),
        "local_ns": (logical("long", "local-timestamp-nanos"), us * 1000 + 999, "timestamp", LocalTime(us)),
        "connect_day": (logical("int", "org.apache.kafka.connect.data.Date"), 3, "date", Day(3)),
        "connect_time": (logical("int", "org.apache.kafka.connect.data.Time"), 1, "string", "00:00:00.001"),
        "connect_instant": (logical("long", "org.apache.kafka.connect.data.Timestamp"), 2, "timestamptz", Instant(2000)),
        "debezium_day": (logical("int", "io.debezium.time.Date"), 4, "date", Day(4)),
        "debezium_time": (logical("long", "io.debezium.time.MicroTime"), -838 * 3600 * 10**6, "string", "-838:00:00.000000"),
        "debezium_ms": (logical("long", "io.debezium.time.Timestamp"), 5, "timestamp", LocalTime(5000)),
        "debezium_us": (logical("long", "io.debezium.time.MicroTimestamp"), 6, "timestamp", LocalTime(6)),
        "debezium_ns": (logical("long", "io.debezium.time.NanoTimestamp"), 7000, "timestamp", LocalTime(7)),
        "zoned": (logical("string", "io.debezium.time.ZonedTimestamp"), "2024-02-29T03:02:03.456+02:00", "timestamptz", Instant(us)),
        "small": (decimal_type(9, 2), decimal.Decimal("-9999999.99"), "decimal(9, 2)", decimal.Decimal("-9999999.99")),
        "medium": (decimal_type(18, 0), decimal.Decimal(10**18 - 1), "decimal(18, 0)", decimal.Decimal(10**18 - 1)),
        "large": (decimal_type(38, 10), large, "decimal(38, 10)", large),
        "large_fixed": (decimal_type(38, 10) | fixed | {"name": "Large"}, -large, "decimal(38, 10)", -large),
        "huge": (decimal_type(50, 1), decimal.Decimal(10**48 + 1), "string", f"{10**48 + 1}.0"),
        "optional": (["null", "long"], 1, "long", 1),
        "either": (["null", "long", "string"], "a", "struct", {"long": None, "string": "a"}),
        "numbers": ({"type": "array", "items": ["null", "int"]}, [1, None], "list", [1, None]),
        "by_name": ({"type": "map", "values": "string"}, {"": ""}, "map", Map({"": ""})),
        "empty": (record("Empty"), {}, "string", "{}"),
        "node": (node, {"number": 1, "next": {"number": 2}}, "struct", {"number": 1, "next": json_text({"number": 2, "next": None})}),
    }


def prepare(lake: Lake) -> list[Callable[[], Any]]:
    outcomes: collections.Counter = collections.Counter()
    generated = [generate_topic(lake, f"avro_{i}", outcomes) for i in range(SCHEMA_COUNT)]
    assert outcomes["good"] > 10 * SCHEMA_COUNT and outcomes["cut"] > 0, outcomes

    cases, logical = logical_cases(), Topic(lake, "avro_logical")
    schema = record("Logical", **{name: case[0] for name, case in cases.items()})
    data = encode(schema, {name: case[1] for name, case in cases.items()})
    logical.send_typed(logical.register("AVRO", schema), data, {name: case[3] for name, case in cases.items()})
    types = {name: case[2] for name, case in cases.items()}

    roots = [Topic(lake, f"avro_root_{i}") for i in range(3)]
    roots[0].send_typed(roots[0].register("AVRO", "string"), encode("string", ""), {"value": ""})
    roots[1].send_typed(roots[1].register("AVRO", "bytes"), b"\xff no length", {"value": b"\xff no length"})
    optional = ["null", record("Inner", number="int")]
    roots[2].send_typed(roots[2].register("AVRO", optional), encode(optional, {"number": 1}), {"number": 1})
    roots[2].send_typed(roots[2].register("AVRO", optional), encode(optional, None), {})

    def check_preview() -> None:
        shown = {entry["column"]: entry["type"] for entry in lake.tool_json("table", "columns", logical.name)}
        rig.same("`table columns` shows the types of the table", types, {name: shown.get(name) for name in types})

    return [
        lambda: check_tables("generated Avro", generated),
        lambda: check_tables("Avro's logical types, and roots that are no record", [logical, *roots]),
        lambda: rig.same("the columns of Avro's logical types", types, list_column_types(logical.table)),
        check_preview,
    ]
