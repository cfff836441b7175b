"""JSON: generated JSON Schemas, values with and without a prefix, _kafka_rest, and `skiff table infer`. jsonschema says what is valid."""

import datetime
import json
from collections.abc import Callable
from typing import Any

import json_values
import jsonschema
import rig
from values import rng
from values_compare import SCHEMA_COUNT, Instant, Map, check_tables, json_text, list_column_types
from values_lake import Lake, Topic, bad_row

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
SAMPLES = {
    "boolean": [True, False],
    "integer": [0, -1, 7.0, 2**63 - 1, -(2**63), 2**63],
    "number": [0, -0.0, 0.1, 1e300, 5e-324, 2**53 + 1],
    "string": ["", "a", 'é\n"\x00😀', "x" * 100, "\ud800"],
    "date-time": ["2024-02-29T01:02:03Z", "1969-12-31T23:59:59.999999Z", "2024-02-29t01:02:03.5-07:30", "yesterday"],
}


class Shape:
    """A part of a schema, which makes values and says what the table makes of them."""

    def __init__(self, depth: int, definitions: dict[str, Any], kind: str = "") -> None:
        self.kind = kind or rng.choice([*SAMPLES, "mixed"] + ["object", "array", "map"] * 2 * (depth > 0))
        self.members: dict[str, Shape] = {}
        self.schema: dict[str, Any] = {"type": self.kind}
        if self.kind == "object":
            self.members = {name: Shape(depth - 1, definitions) for name in rng.sample(["a", "b", "é", "c d", "e-f", "1"], 2 + depth)}
            self.schema["properties"] = {name: member.schema for name, member in self.members.items()}
        elif self.kind in ("array", "map"):
            self.element = Shape(depth - 1, definitions)
            word = {"array": "items", "map": "additionalProperties"}[self.kind]
            self.schema = {"type": "array" if self.kind == "array" else "object", word: self.element.schema}
        elif self.kind == "date-time":
            self.schema = {"type": "string", "format": "date-time"}
        elif self.kind == "mixed":
            self.schema = rng.choice([{}, {"type": json_values.TYPES}, {"anyOf": [{"type": name} for name in json_values.TYPES]}])
        if self.kind != "mixed" and not kind:
            self.schema = self.disguised(definitions)

    def disguised(self, definitions: dict[str, Any]) -> dict[str, Any]:
        """The ways in which schemas say that a value may be null."""
        nullable, name = self.schema | {"type": [self.schema["type"], "null"]}, f"d{len(definitions)}"
        definitions[name] = nullable
        return rng.choice([nullable, {"oneOf": [{"type": "null"}, self.schema]}, {"$ref": f"#/definitions/{name}"}])

    def value(self) -> Any:
        if self.kind == "object":
            members = [(name, member.any_value()) for name, member in self.members.items() if rng.random() < 0.8]
            members += [("undeclared", json_values.value())] * (rng.random() < 0.2)
            return dict(rng.sample(members, len(members)))
        if self.kind == "array":
            return [self.element.any_value() for _ in range(rng.randrange(4))]
        if self.kind == "map":
            return {name: self.element.any_value() for name in rng.sample(json_values.NAMES, rng.randrange(4))}
        return json_values.value() if self.kind == "mixed" else rng.choice(SAMPLES[self.kind])

    def any_value(self) -> Any:
        return rng.choices([self.value, lambda: None, json_values.value], [89, 10, 1])[0]()

    def split_scalar(self, value: Any) -> tuple[Any, list[Any]]:
        if self.kind == "date-time" and value in SAMPLES["date-time"][:3]:
            return Instant((datetime.datetime.fromisoformat(value.upper()) - EPOCH) // datetime.timedelta(microseconds=1)), []
        if self.kind == "date-time" or value in (2**63, "\ud800"):
            return None, [value]
        return {"integer": int, "number": float, "mixed": json_text}.get(self.kind, lambda same: same)(value), []

    def split(self, value: Any) -> tuple[Any, list[Any]]:
        """The cell, and a list with the rest if there is one."""
        if value is None:
            return None, []
        if self.kind == "array":
            pairs = [self.element.split(element) for element in value]
            count = max((i + 1 for i, (_, rest) in enumerate(pairs) if rest), default=0)
            return [cell for cell, _ in pairs], [[(rest or [None])[0] for _, rest in pairs[:count]]] * (count > 0)
        if self.kind not in ("object", "map"):
            return self.split_scalar(value)
        cells, rests = Map() if self.kind == "map" else {}, {}
        for name, member in value.items():
            shape, rest = self.element if self.kind == "map" else self.members.get(name), [member]
            if shape:
                cells[name], rest = shape.split(member)
            if rest:
                rests[name] = rest[0]
        return cells, [rests] * bool(rests)


def generate_topic(lake: Lake, name: str) -> Topic:
    definitions: dict[str, Any] = {}
    shape, topic = Shape(3, definitions, "object"), Topic(lake, name)
    schema = shape.schema | {"$schema": json_values.DRAFTS[7], "definitions": definitions}
    prefix = topic.register("JSON", schema)
    for value in (shape.value() for _ in range(20)):
        data = json.dumps(value, indent=rng.choice([None, 1])).encode()
        framed = rng.choice([prefix + data, data])
        row = bad_row(framed)
        if jsonschema.Draft7Validator(schema).is_valid(value):
            cells, rest = shape.split(value)
            row = cells | {"_kafka_rest": json_text(*rest) if rest else None}
        topic.send(framed, row | {"_kafka_schema_id": int.from_bytes(prefix[1:]) if framed != data else None})
    return topic


def prepare_inference(lake: Lake) -> list[Callable[[], Any]]:
    """The records before the registration are in the table by then, and stay text."""
    topic = Topic(lake, "inferred")
    first = {"id": 1, "price": 1, "at": "1970-01-01T00:00:01Z", "user": {"name": "a"}, "tags": [], "mixed": 1, "never": None}
    second = {"id": 2, "price": 2.5, "at": None, "user": {"age": 3}, "tags": ["t"], "mixed": "x", 'é"': True}
    first["hash"], second["hash"] = 2**64 - 1, 2**53 + 1
    for data in json.dumps(first), json.dumps(second), "no JSON":
        topic.send(data.encode(), {"_kafka_value": data})
    topic.write_table()
    rig.matches(
        "`table columns` says how plain JSON gets columns", "skiff table infer inferred", lake.tool("table", "columns", topic.name)[1]
    )
    status, text = lake.tool("table", "infer", topic.name, "--register")
    rig.check("`table infer` registers a schema, and counts what is no object", status == 0 and "1 of 3 values" in text, text)
    topic.send(json.dumps(first).encode(), first | {"price": 1.0, "at": Instant(10**6), "mixed": "1", "hash": str(first["hash"])})
    texts = {"mixed": '"x"', "hash": str(second["hash"]), "_kafka_rest": '{"new":[1]}'}
    topic.send(json.dumps(second | {"new": [1]}).encode(), second | texts)
    topic.send(b'{"id": "one"}', bad_row(b'{"id": "one"}', "id"))
    topic.send(b"no JSON", bad_row(b"no JSON"))
    types = {"id": "long", "price": "double", "at": "timestamptz", "user": "struct", "tags": "list", "mixed": "string", "never": "string"}
    return [
        lambda: check_tables("plain JSON before and after `table infer --register`", [topic]),
        lambda: rig.same("the inferred columns", types | {'é"': "boolean", "hash": "string"}, list_column_types(topic.table)),
    ]


def prepare(lake: Lake) -> list[Callable[[], Any]]:
    topics = [generate_topic(lake, f"json_{i}") for i in range(SCHEMA_COUNT)]
    rows = [row for topic in topics for row in topic.rows]
    assert all(any(row.get(name) for row in rows) for name in ("_kafka_rest", "_kafka_error", "a"))
    return [lambda: check_tables("generated JSON", topics), *prepare_inference(lake)]
