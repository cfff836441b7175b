"""Produce requests whose batches cost far more than their size suggests, for costs.py."""

import json
import struct

from visitor import Visitor
from wire_cases import batch, zigzag

GZIP = 1
NUMBERS = {"type": "array", "items": {"type": "integer"}}
EMPTY_RECORDS = {"type": "array", "items": {"type": "record", "name": "Nothing", "fields": []}}
BACKTRACKING = {"type": "string", "pattern": "^(?=a)(a+)+$"}
LONG_PATTERNS = {"properties": {f"p{n}": {"pattern": f"{n}|" + "[a-z]{900}" * 40} for n in range(40)}}
# Each topic has its settings, and perhaps the type and text of a schema.
TOPICS = {
    "opened": ({}, None, None),
    "converted": ({"compression.type": "uncompressed"}, None, None),
    "numbers": ({"schema.check": "content"}, "JSON", NUMBERS),
    "empties": ({"schema.check": "content"}, "AVRO", EMPTY_RECORDS),
    "backtracking": ({"schema.check": "content"}, "JSON", BACKTRACKING),
    "patterns": ({"schema.check": "content"}, "JSON", LONG_PATTERNS),
}


def request(topic, batches):
    data = [{"Index": 0, "Records": each} for each in batches]
    return {"TransactionalId": None, "Acks": 1, "TimeoutMs": 60_000, "TopicData": [{"Name": topic, "PartitionData": data}]}


class CostlyBatches:
    def __init__(self, node, headers, create_topic):
        self.registry, self.frames = Visitor(node, headers), {}
        for topic, (settings, kind, schema) in TOPICS.items():
            create_topic(topic, settings)
            self.frames[topic] = self.register(topic, kind, schema) if schema else b""

    def register(self, topic, kind, schema):
        """The bytes before each record of this schema."""
        self.registry.connection.close()  # the node may have closed it as idle
        answer = self.registry.ask("POST", f"/subjects/{topic}-value/versions", {"schemaType": kind, "schema": json.dumps(schema)})
        return struct.pack(">bi", 0, answer["id"])

    def packed(self, topic, value):
        return batch([self.frames[topic] + value], attributes=GZIP)

    def cases(self, count):
        """What it is, the topic, its batches, and the errors that they may get."""

        def many(what, topic, value, number=count, errors=(0,)):
            return f"{number} batches of {what}", topic, [self.packed(topic, value)] * number, set(errors)

        yield many("250 KB of zeros", "opened", bytes(250_000))
        yield many("900 KB of zeros, to be stored uncompressed", "converted", bytes(900_000), count // 2)
        yield many("10,000 JSON numbers", "numbers", b"[" + b"1," * 9999 + b"1]")
        yield many("30 million JSON numbers", "numbers", b"[" + b"1," * 30_000_000 + b"1]", 2, (87,))
        yield many("45,000 empty Avro records", "empties", zigzag(45_000) + b"\0")
        yield many("a text on which a pattern backtracks", "backtracking", b'"' + b"a" * 40 + b'b"', 20, (87,))
        versions = [self.register("patterns", "JSON", {**LONG_PATTERNS, "title": str(n)}) for n in range(24)]
        value = json.dumps({name: name[1:] for name in LONG_PATTERNS["properties"]}).encode()
        yield "24 versions of a schema with long patterns", "patterns", [batch([frame + value]) for frame in versions], {0}
