"""Skiff's own columns: keys, headers, tombstones, timestamps, compressions, values without a schema, and bad records."""

import json
from collections.abc import Callable
from typing import Any

import avro_values
from values import rng
from values_avro import encode, record
from values_compare import Text, check_tables, json_text
from values_lake import DAY_MS, Lake, Topic, bad_row


def fill_plain(lake: Lake) -> Topic:
    topic = Topic(lake, "plain")
    for text in "", "é😀", '{"a": 1}', "x" * 2_000_000:
        topic.send(text.encode(), {"_kafka_value": text, "_kafka_key": text[:99]}, key=text[:99].encode())
    for data in (1).to_bytes(8), b"\xff", b"\xed\xa0\x80", b"\0\x7f\xff\xff\xff looks framed":
        topic.send(data, {"_kafka_value_bytes": data, "_kafka_key_bytes": data}, key=data)
    number = lake.register("elsewhere-value", "AVRO", "long") + avro_values.long(10_000)  # eight bytes that fit another topic's schema
    topic.send(b"v", {"_kafka_value": "v", "_kafka_key_bytes": number}, key=number)
    total = number[:5] + bytes(3)  # a long that begins like the id of that schema
    topic.send(total, {"_kafka_value_bytes": total})
    topic.send(None, {"_kafka_key": "gone"}, key=b"gone")
    topic.send(None, {}, headers=[("a", b"1"), ("a", b"\xff"), ("", b""), ("é", None)])
    for compression in "gzip", "snappy", "lz4", "zstd":
        lake.flush()
        for number in range(100):
            topic.send(f"{compression} {number}".encode() * 9, {"_kafka_value": f"{compression} {number}" * 9}, compression)
    lake.flush()
    return topic


def fill_times(lake: Lake, count: int) -> Topic:
    topic = Topic(lake, f"times_{count}")
    for ms in [-1, 1, DAY_MS - 1, DAY_MS, 2**63 - 1, -1] + [rng.randrange(1, 100 * 365 * DAY_MS) for _ in range(count)]:
        topic.send(b"", {"_kafka_value": ""}, timestamp=ms)
    topic.write_table()
    return topic


def fill_keys(lake: Lake) -> Topic:
    topic, schema = Topic(lake, "keys"), record("Key", id="long", name="string")
    prefix = lake.register("keys-key", "AVRO", schema)
    key, cut = prefix + encode(schema, {"id": 1, "name": "é"}), prefix + b"\2"
    topic.send(b"v", {"_kafka_value": "v", "_kafka_key": json_text({"id": 1, "name": "é"})}, key=key)
    error = Text(lambda text: text.startswith("key: "), "an error of the key")
    topic.send(b"v", {"_kafka_value": "v", "_kafka_key_bytes": cut, "_kafka_error": error}, key=cut)
    prefix = lake.register("keys-key", "PROTOBUF", 'syntax = "proto3"; message Key { int32 id = 1; }')
    topic.send(None, {"_kafka_key": json_text({"id": 0})}, key=prefix)
    return topic


def fill_bad(lake: Lake) -> Topic:
    """A value that fails in its last field must leave nothing in the columns of the others."""
    time = {"type": "long", "logicalType": "timestamp-millis"}
    topic, schema = Topic(lake, "bad"), record("Late", names={"type": "array", "items": "string"}, time=["null", time])
    prefix, names = topic.register("AVRO", schema), avro_values.long(2) + b"\2a\2b\0"
    for rest, words in (b"", "time"), (b"\2" + avro_values.long(2**62), "beyond what a table can hold"), (b"\0\0", "follow the end"):
        topic.send_bad(prefix, names + rest, words)
        topic.send_typed(prefix, names + b"\0", {"names": ["a", "b"]})
    topic.send(b"text", bad_row(b"text", "no schema id"))
    topic.send_bad(b"\0\x7f\0\0\0", b"unknown id")
    topic.send(None, {})
    number = int.from_bytes(prefix[1:])
    topic.send(names + b"\0", {"names": ["a", "b"], "_kafka_schema_id": number}, headers=[("__value_schema_id", prefix)])
    # Each of these nulls takes one byte in the record, and a place in 500 columns.
    wide = record("Outer", rows={"type": "array", "items": ["null", record("Wide", **{f"f{i}": "int" for i in range(500)})]})
    topic.send_bad(topic.register("AVRO", wide), encode(wide, {"rows": [None] * 20_000}), "8 million")
    return topic


def fill_envelopes(lake: Lake) -> Topic:
    topic = Topic(lake, "envelopes", {"iceberg.value.field": "payload.after"})
    topic.send(json.dumps({"payload": {"after": {"id": 1}}}).encode(), {"_kafka_value": json_text({"id": 1})})
    topic.send(b'{"payload": {"after": null}}', {"_kafka_tombstone": True})
    topic.send(b'{"payload": {}}', bad_row(b'{"payload": {}}', "iceberg.value.field"))
    topic.write_table()
    schema = record("Envelope", payload=record("Payload", op="string", after=["null", record("Row", id="int")]))
    prefix = topic.register("AVRO", schema)
    topic.send_typed(prefix, encode(schema, {"payload": {"op": "c", "after": {"id": 2}}}), {"id": 2})
    topic.send_typed(prefix, encode(schema, {"payload": {"op": "d", "after": None}}), {"_kafka_tombstone": True})
    return topic


def fill_json_envelopes(lake: Lake) -> Topic:
    topic = Topic(lake, "json_envelopes", {"iceberg.value.field": "at"})
    prefix = topic.register("JSON", {"properties": {"at": {"type": ["string", "null"], "format": "date-time"}}})
    topic.send_typed(prefix, b'{"at": null}', {"_kafka_tombstone": True})
    topic.send_typed(prefix, b'{"at": "tomorrow"}', {"_kafka_rest": json_text({"at": "tomorrow"})})
    topic.send_bad(prefix, b'{"id": 1}', "it has no field at")
    topic.send_bad(topic.register("JSON", {"type": "object"}), b'{"at": 1}', "its schema has no field at")
    return topic


def prepare(lake: Lake) -> list[Callable[[], Any]]:
    topics = {
        "values without a schema, headers, tombstones and all compressions": fill_plain(lake),
        "timestamps of -1, and scattered over a century": fill_times(lake, 20),
        "keys with schemas": fill_keys(lake),
        "bad records between good ones": fill_bad(lake),
        "iceberg.value.field": fill_envelopes(lake),
        "iceberg.value.field with a JSON Schema": fill_json_envelopes(lake),
    }
    scattered = fill_times(lake, 1100)
    return [
        *(lambda name=name: check_tables(name, [topics[name]]) for name in topics),
        lambda: check_tables("more days than one round keeps files open", [scattered], ("duckdb",)),
    ]
