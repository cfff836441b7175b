"""A secured node with a registry, and records in it, for record_routes.py and records.py."""

import json
import sys
import traceback
from urllib.parse import urlencode

import wire_cases
from rig import check, eventually, finish, write
from secured import Visitor, secured_cluster

TIME_MS = 1_767_225_600_123  # 2026-01-01 00:00:00.123 UTC
LINE = {"type": "record", "name": "Line", "fields": [{"name": "name", "type": "string"}, {"name": "count", "type": "int"}]}
ORDER_FIELDS = {
    "id": "long",
    "status": {"type": "enum", "name": "Status", "symbols": ["NEW", "PAID", "SHIPPED"]},
    "total": {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2},
    "placed": {"type": "long", "logicalType": "timestamp-millis"},
    "items": {"type": "array", "items": LINE},
}
ORDER = json.dumps({"type": "record", "name": "Order", "fields": [{"name": name, "type": kind} for name, kind in ORDER_FIELDS.items()]})
PAYMENTS = """syntax = "proto3"; package shop;
enum Method { CARD = 0; CASH = 1; }
message Payment { int64 cents = 1; Method method = 2; }
message Refund { string reason = 1; Method method = 2; }"""

cluster = secured_cluster(1, {"log.retention.ms": -1}).start()
skiff = cluster.run
api = Visitor(cluster.nodes[0])
assert api.log_in("admin") == 200


def order(number, **changes):
    items = [{"name": name, "count": 1 + number % 4} for name in ("rope", "anchor", "sail")[: 1 + number % 3]]
    fields = {"id": number, "status": ("NEW", "PAID", "SHIPPED")[number % 3], "total": number % 200 + 0.25, "placed": TIME_MS + number}
    return json.dumps({**fields, "items": items, **changes})


def create(topic, partitions=1, schema=None, kind="avro"):
    skiff("topic", "create", topic, "--partitions", partitions)
    assert eventually(lambda: api.ask(f"/topics/{topic}")[1].get("records") == 0)
    if schema:
        skiff("schema", "register", f"{topic}-value", write("schema.txt", schema), "--type", kind)


def append(topic, records, partition=0, times=1, timestamp=TIME_MS, **batch):
    """One batch of (key, value[, headers]), all with one timestamp."""
    raw = b"".join(wire_cases.record(i, *record) for i, record in enumerate(records))
    packed = wire_cases.batch([b""] * len(records), records=raw, timestamp=timestamp, **batch)
    for _ in range(times):
        cluster.ask("Produce", 9, {**wire_cases.produce(None, 9, packed, topic, partition), "TimeoutMs": 30000})


def ask(path, body=None, status=200, user=api, **query):
    got, answer = user.ask(f"{path}?{urlencode(query, doseq=True)}", body)
    assert got == status, (path, query, got, answer)
    return answer


def stored(topic, **query):
    """On a busy machine, a search can use up its time before the end of even a short topic."""
    path = f"/topics/{topic}/records"
    page = ask(path, **query)
    records = page["records"]
    while query.keys() & {"filter", "search"} and page["more"] and len(records) < query.get("limit", 100):
        page = ask(path, **{**query, "from": page["next"]})
        records += page["records"]
    return records


def content(record):
    return record["key"], record["value"], record["headers"]


def equal(actual, expected):
    assert actual == expected, f"expected {expected!r:.900}, got {actual!r:.900}"


def run_cases(scope):
    """Runs the functions named case_... in their order."""
    for name, case in list(scope.items()):
        if not name.startswith("case_") or (sys.argv[1:] and not any(word in name for word in sys.argv[1:])):
            continue
        try:
            case()
            check(name[len("case_") :].replace("_", " "), True)
        except Exception:
            check(name[len("case_") :].replace("_", " "), False, traceback.format_exc())
    said = [line for line in cluster.nodes[0].log().splitlines() if "a worker of the console says" in line]
    check("no worker has failed", not said, said[:9])
    finish()
