#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The rate at which `skiff consume` searches records, beside that at which it only decodes and prints them.

  [ROUNDS=3] tests/bench/filters.py [RECORDS [FORMAT]...]

Each search finds nothing, so it must look at every record, and at every field that it names.
"""

import json
import os
import subprocess
import sys
import time

from node_process import Node
from rig import SERVER, finish, write

COUNT = int(sys.argv[1]) if sys.argv[1:] else 1_000_000
ROUNDS = int(os.environ.get("ROUNDS", "3"))
DISTINCT = 1000
ITEM = [{"name": "sku", "type": "string"}, {"name": "count", "type": "int"}, {"name": "price", "type": "double"}]
ORDER = [
    *({"name": name, "type": kind} for name, kind in (("id", "long"), ("customer", "string"), ("status", "string"), ("total", "double"))),
    {"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "Item", "fields": ITEM}}},
]
SCHEMAS = {
    "avro": ("avsc", json.dumps({"type": "record", "name": "Order", "fields": ORDER})),
    "protobuf": (
        "proto",
        'syntax = "proto3"; message Order { int64 id = 1; string customer = 2; string status = 3; double total = 4; '
        "repeated Item items = 5; } message Item { string sku = 1; int32 count = 2; double price = 3; }",
    ),
    "json-schema": ("json", json.dumps({"required": ["id"], "properties": {"id": {"type": "integer"}, "items": {"type": "array"}}})),
    "plain-json": None,
}
SEARCHES = {
    "decode only": [],
    "two fields": ["--where", 'value.status == "NEW" and value.total > 1000'],
    "any element": ["--where", "value.items[*].count > 100"],
    "contains": ["--where", 'contains "Cömpany"'],
    "cannot be decoded": ["--where", "cannot be decoded"],
    "plain search": ["--filter", '"status": "LOST",'],
}

node = Node("node", {"PLAINTEXT": "PLAINTEXT"}, {"schema.registry.listener": "127.0.0.1:0"}).start()


def command(*words):
    return [SERVER, *words, "-b", node.address("PLAINTEXT")]


def order(number):
    items = [{"sku": f"ABC-{number + i}", "count": i + 1, "price": 19.99 + i} for i in range(3)]
    return {"id": 1234567890123 + number, "customer": f"customer-{number}@example.com", "status": "NEW", "total": 120.5, "items": items}


def fill(topic):
    quiet = {"check": True, "capture_output": True}
    subprocess.run(command("topic", "create", topic, "--partitions", "4"), **quiet)
    if schema := SCHEMAS[topic]:
        subprocess.run(command("schema", "register", f"{topic}-value", write(f"order.{schema[0]}", schema[1])), **quiet)
    lines = "".join(f"{number}\t{json.dumps(order(number))}\n" for number in range(DISTINCT)).encode() * (COUNT // DISTINCT)
    subprocess.run(command("produce", topic, "--key-separator", "\\t", *(["--encode"] if schema else [])), input=lines, **quiet)


def measure(topic, options):
    """Seconds on the clock and of CPU time."""
    began, before = time.monotonic(), os.times()
    subprocess.run(command("consume", topic, "-e", *options), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True)
    after = os.times()
    return time.monotonic() - began, after.children_user + after.children_system - before.children_user - before.children_system


print(f"| {COUNT:,} records | search | records a second | of decode only | CPU seconds |\n|---|---|--:|--:|--:|")
for name in sys.argv[2:] or SCHEMAS:
    fill(name)
    rounds = [{search: measure(name, options) for search, options in SEARCHES.items()} for _ in range(ROUNDS)]
    best = {search: min(each[search] for each in rounds) for search in SEARCHES}
    for search, (seconds, cpu) in best.items():
        print(f"| {name} | {search} | {COUNT / seconds:,.0f} | {best['decode only'][0] / seconds:.2f} | {cpu:.2f} |", flush=True)
node.stop()
finish()
