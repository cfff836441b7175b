"""Schemas that change. Each story runs twice: in one commit, and with a commit after each record. A row is given as it must be read at the
end, under the last names and with the last types."""

import decimal
import json
from collections.abc import Callable
from typing import Any

import protobuf_values
import rig
from google.protobuf import message_factory
from values_avro import decimal_type, encode, record
from values_compare import Map, check_tables, json_text, list_column_types
from values_filters import check_filters
from values_lake import Lake, Topic, bad_row

# The format, the schema, the value, and its row.
Step = tuple[str, Any, Any, dict[str, Any]]


def avro(value: dict[str, Any], row: dict[str, Any] | None = None, /, **fields: Any) -> Step:
    """A field's type may be a pair of the type and an alias."""
    schema = record("Value", **fields)
    for field in schema["fields"]:
        if isinstance(field["type"], tuple):
            field["type"], *field["aliases"] = field["type"]
    return "AVRO", schema, value, value if row is None else row


def protobuf(fields: str, value: dict[str, Any], row: dict[str, Any]) -> Step:
    return "PROTOBUF", f'syntax = "proto3"; package evolving; message Value {{ {fields} }}', value, row


def json_object(value: dict[str, Any], row: dict[str, Any]) -> Step:
    def describe(part: Any) -> dict[str, Any]:
        if isinstance(part, dict):
            return {"type": "object", "properties": {name: describe(member) for name, member in part.items()}}
        return {"type": {int: "integer", float: "number", str: "string"}[type(part)]}

    return "JSON", describe(value), value, row


def array(items: Any) -> dict[str, Any]:
    return {"type": "array", "items": items}


def wide(prefix: str, count: int, is_stored: bool = True) -> Step:
    value = {f"{prefix}{i}": i for i in range(count)}
    return avro(value, value if is_stored else {"_kafka_error": "1,000 columns"}, **dict.fromkeys(value, "int"))


def list_stories() -> dict[str, list[Step]]:
    cents, many = decimal.Decimal("-1.25"), {f"f{i}": i for i in range(901)}
    narrow = avro({"n": -1, "x": 0.5, "d": cents, "l": [1]}, n="int", x="float", d=decimal_type(4, 2), l=array("int"))
    first_price, old_name = avro({"price": 1}, price="int"), avro({"old": 1}, {"new": 1}, old="int")
    reserved = ["_file", "_pos", "_partition", "_spec_id", "_deleted", "_kafka_timestamp_day"]
    reserved += ["__filename", "__fragment_index", "__batch_index", "__last_in_fragment"]
    return {
        "adding": [
            avro({"a": 1, "items": [{"x": 1}]}, a="int", items=array(record("Item", x="int"))),
            avro({"b": "b", "items": [{"y": "y", "x": 2}]}, b="string", items=array(record("Item", y="string", x="int"))),
            avro({"m": {"k": 1}}, {"m": Map(k=1)}, m={"type": "map", "values": "int"}),
        ],
        "promoting": [
            narrow,
            avro({"n": 2**40, "x": 0.1, "d": cents * 10**20, "l": [2**40]}, n="long", x="double", d=decimal_type(30, 2), l=array("long")),
            narrow,
        ],
        "changing": [
            first_price,
            avro({"price": "one"}, {"price_2": "one"}, price="string"),
            avro({"price": cents}, {"price_3": cents}, price=decimal_type(4, 2)),
            avro({"price": cents}, {"price_4": cents}, price=decimal_type(5, 3)),
            first_price,
        ],
        "renaming": [
            old_name,
            avro({"new": 2}, new=("int", "old")),
            old_name,
            avro({"new": 3, "old": 4}, new="int", old="int"),
            old_name,
        ],
        "numbers": [
            protobuf("int32 a = 1; string b = 2;", {"a": 1, "b": "x"}, {"renamed": 1, "b": "x"}),
            protobuf("int64 renamed = 1; string b = 3;", {"renamed": 2, "b": "y"}, {"renamed": 2, "b_2": "y"}),
            protobuf("int32 a = 1; string b = 2;", {"a": 3}, {"renamed": 3, "b": ""}),
        ],
        "swapping": [
            protobuf("int32 a = 1; int32 b = 2;", {"a": 1, "b": 2}, {"b": 1, "a": 2}),
            protobuf("int32 b = 1; int32 a = 2;", {"b": 3, "a": 4}, {"b": 3, "a": 4}),
        ],
        "formats": [
            avro({"id": 1}, id="int"),
            protobuf("int64 id = 7;", {"id": 2}, {"id": 2}),
            json_object({"id": 3}, {"id": 3}),
            json_object({"id": 0.5}, {"id_2": 0.5}),
        ],
        "cases": [
            avro({"id": 1, "ID": 2}, {"id": 1, "ID_2": 2}, id="int", ID="int"),
            avro({"ID": 3, "Id": 4, "id_2": 5}, {"ID_2": 3, "Id_3": 4, "id_2_2": 5}, ID="int", Id="int", id_2="int"),
            json_object({"é": 1, "É": 2}, {"é": 1, "É_2": 2}),
        ],
        "own_names": [
            avro({"_kafka_offset": 70, "a": 1}, {"_kafka_offset_2": 70, "a": 1}, _kafka_offset="long", a="int"),
            avro({"_kafka_offset": 71}, {"_kafka_offset_2": 71}, _kafka_offset="long"),
            avro({"a": 2}, a="int"),
            json_object(dict.fromkeys(reserved, 1), {f"{name}_2": 1 for name in reserved}),
        ],
        "odd_names": [
            json_object({"a.b": 1, "a": {"b": 2}, "": 3, "_": 4}, {"a_b": 1, "a": {"b": 2}, "_": 3, "__2": 4}),
            json_object({"_": 5, "a_b": 6, "a.b": 7, "": 8}, {"__2": 5, "a_b_2": 6, "a_b": 7, "_": 8}),
        ],
        "too_many": [wide("a", 900), wide("b", 86, False), wide("c", 85), wide("d", 1, False), wide("a", 2)],
        "too_wide": [avro(many, {"value": json_text(many)}, **dict.fromkeys(many, "int"))],
    }


def encode_step(kind: str, schema: Any, value: Any) -> bytes:
    if kind == "PROTOBUF":
        return message_factory.GetMessageClass(*protobuf_values.compiled([schema]))(**value).SerializeToString()
    return encode(schema, value) if kind == "AVRO" else json.dumps(value).encode()


def tell_story(topic: Topic, steps: list[Step], commits_each: bool) -> Topic:
    for kind, schema, value, row in steps:
        prefix, data = topic.register(kind, schema), encode_step(kind, schema, value)
        topic.send_typed(prefix, data, bad_row(prefix + data, row["_kafka_error"]) if "_kafka_error" in row else row)
        if commits_each:
            topic.write_table()
    return topic


def prepare(lake: Lake) -> list[Callable[[], Any]]:
    topics = {
        name: [tell_story(Topic(lake, f"{name}_{int(each)}"), steps, each) for each in (False, True)]
        for name, steps in list_stories().items()
    }
    promoted = {"n": "long", "x": "double", "d": "decimal(30, 2)", "l": "list"}
    # The bounds of the first file stay those of the narrow types.
    conditions = [("n", "=", -1), ("n", "=", 2**40), ("n", "<", 0), ("x", "=", 0.5), ("x", ">", 0.25), ("x", "<", 0.25)]
    return [
        lambda: check_filters("promoted columns", topics["promoting"][1].table, conditions),
        *(lambda name=name: check_tables(f"evolution: {name.replace('_', ' ')}", topics[name]) for name in topics),
        lambda: rig.same("promoted columns keep their names", promoted, list_column_types(topics["promoting"][1].table)),
    ]
