#!/usr/bin/env -S tests/compat/tables/support/python.sh
"""What a table in mode append costs: CPU time and bytes beside pyarrow's writer, the worker's memory, and the time until a record is
visible.

  [ROUNDS=5] tests/bench/tables.py [RECORDS]

Measures tables in mode append, and prints the results beside their targets. README.md has the method.
"""

import glob
import io
import json
import os
import random
import resource
import statistics
import sys
import time
import uuid
from typing import Any

import fastavro
import pyarrow
import pyarrow.parquet
import rig
from values_lake import USUAL_TIME_MS, Lake

RECORDS = int(sys.argv[1]) if sys.argv[1:] else 200_000
ROUNDS = int(os.environ.get("ROUNDS", 5))
PARTITIONS = 6
COMMIT_MS = 1000
# For each field of text: its beginning, and how many values it has. Few of them are frequent, as in a shop's clicks.
TEXTS = {"session": ("s-", 50_000), "url": ("https://shop.example/products/item-", 20_000), "country": ("C", 60), "city": ("city-", 3000)}
TEXTS |= {"kind": ("kind-", 6), "device": ("device-", 4), "version": ("4.2.", 20), "referrer": ("https://search.example/?q=", 500)}
TYPES = dict.fromkeys(["event_id", *TEXTS], "string") | dict.fromkeys(["time", "user_id", "quantity", "latency_ms"], "long")
TYPES |= {"amount": "double", "member": "boolean"}
JSON_TYPES = {"string": ["string", "null"], "long": "integer", "double": "number", "boolean": "boolean"}
AVRO_FIELDS = [{"name": name, "type": ["null", kind] if name == "referrer" else kind} for name, kind in TYPES.items()]
SCHEMAS = {
    "AVRO": {"type": "record", "name": "Event", "fields": AVRO_FIELDS},
    "JSON": {"type": "object", "properties": {name: {"type": JSON_TYPES[kind]} for name, kind in TYPES.items()}},
}

rng = random.Random(1)
Record = tuple[str, bytes, int]  # its key, value and time


def make_event(number: int) -> dict[str, Any]:
    event: dict[str, Any] = {"event_id": str(uuid.UUID(int=rng.getrandbits(128)))}
    event |= {name: f"{start}{int(count ** rng.random())}" for name, (start, count) in TEXTS.items()}
    event |= {"time": USUAL_TIME_MS + 5 * number + rng.randrange(50), "user_id": int(10 ** rng.uniform(0, 6))}
    event |= {"quantity": rng.randint(1, 5), "latency_ms": int(rng.expovariate(1 / 50)), "amount": rng.randrange(30_000) / 100}
    return event | {"member": rng.random() < 0.3, "referrer": event["referrer"] if rng.random() < 0.4 else None}


def encode_events(events: list[dict[str, Any]], kind: str, prefix: bytes) -> list[Record]:
    parsed = fastavro.parse_schema(SCHEMAS["AVRO"])

    def encode(event: dict[str, Any]) -> bytes:
        if kind == "JSON":
            return json.dumps(event, separators=(",", ":")).encode()
        out = io.BytesIO()
        fastavro.schemaless_writer(out, parsed, event)
        return out.getvalue()

    return [(event["session"], prefix + encode(event), event["time"]) for event in events]


def fill_topic(lake: Lake, topic: str, records: list[Record], copies: int = 1) -> None:
    lake.create_topic(topic, PARTITIONS)
    producer = lake.producer("zstd")
    for _ in range(copies):
        for number, (key, value, time_ms) in enumerate(records):
            producer.produce(topic, value, key, partition=number // 500 % PARTITIONS, timestamp=time_ms)
            if number % 50_000 == 0:
                lake.flush()
    lake.flush()


# ---- CPU time and bytes ----


def time_skiff(lake: Lake, topic: str, folder: str) -> tuple[float, list[str]]:
    """The CPU seconds of a whole process that fetches the topic and commits its table, and the data files."""
    os.mkdir(folder)
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    status, text = lake.tool("table", "run", topic, "--once", "--warehouse", "file://" + os.path.abspath(folder))
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    assert status == 0 and f"{RECORDS} rows, of which 0 are bad" in text, text
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, glob.glob(f"{folder}/kafka/{topic}/data/*.parquet")


def time_pyarrow(columns: pyarrow.Table) -> tuple[float, int]:
    out, began = pyarrow.BufferOutputStream(), time.process_time()
    pyarrow.parquet.write_table(columns, out, compression="zstd", compression_level=3, store_schema=False)
    return time.process_time() - began, out.tell()


def print_row(name: str, values: list[float], digits: int, target: str = "") -> None:
    spread = f" ({min(values):,.{digits}f}–{max(values):,.{digits}f})" * (len(values) > 1)
    print(f"| {name} | {statistics.median(values):,.{digits}f}{spread} | {target} |", flush=True)


def measure_writers(lake: Lake) -> None:
    """pyarrow gets the rows of Skiff's file in their order, without the columns that Skiff fills with the same value in each row."""
    _, files = time_skiff(lake, "avro", "first")
    columns = pyarrow.concat_tables(map(pyarrow.parquet.read_table, files)).combine_chunks()
    columns = columns.select([*TYPES, "_kafka_partition", "_kafka_offset", "_kafka_timestamp", "_kafka_key"])
    _, their_bytes = time_pyarrow(columns)
    rounds = [
        {topic: time_skiff(lake, topic, f"{topic}-{i}")[0] for topic in ("avro", "json")} | {"pyarrow": time_pyarrow(columns)[0]}
        for i in range(ROUNDS)
    ]
    print_row("pyarrow, 1,000 rows for each CPU second", [RECORDS / each["pyarrow"] / 1000 for each in rounds], 0)
    for topic, name, target in ("avro", "Avro", "0.33"), ("json", "JSON", "0.10"):
        print_row(f"Skiff from {name}", [RECORDS / each[topic] / 1000 for each in rounds], 0)
        print_row("against pyarrow", [each["pyarrow"] / each[topic] for each in rounds], 2, target)
    our_bytes = sum(map(os.path.getsize, files))
    print_row("bytes for each row", [our_bytes / RECORDS], 1)
    print_row("against pyarrow", [our_bytes / their_bytes], 2, "1.1")


# ---- the node's worker ----


def count_committed_rows(topic: str) -> int:
    folder = f"lake/kafka/{topic}/metadata"
    snapshots = json.loads(rig.read(f"{folder}/v{int(rig.read(folder + '/version-hint.text'))}.metadata.json"))["snapshots"]
    return int(snapshots[-1]["summary"]["total-records"]) if snapshots else 0


def await_rows(topic: str, count: int) -> None:
    assert rig.eventually(lambda: count_committed_rows(topic) == count, 600), f"the table of {topic} does not get {count} rows"


def read_worker_mb(lake: Lake, field: str) -> float:
    (pid,) = " ".join(map(rig.read, glob.glob(f"/proc/{lake.node.process.pid}/task/*/children"))).split()
    return int(rig.read(f"/proc/{pid}/status").partition(field + ":")[2].split()[0]) * 1024 / 1e6


def measure_worker(lake: Lake) -> None:
    for topic, count in ("avro", RECORDS), ("tenfold", 10 * RECORDS):
        lake.ask_for_tables([topic], {"iceberg.commit.ms": str(COMMIT_MS)})
        await_rows(topic, count)
        print_row(f"the worker's most memory while it writes {count:,} rows, MB", [read_worker_mb(lake, "VmHWM")], 0, "256")
    delays, idle = [], []
    for number in range(1, 2 * ROUNDS + 1):
        began = time.monotonic()
        lake.producer().produce("avro", None, "key")
        lake.flush()
        await_rows("avro", RECORDS + number)
        delays.append(time.monotonic() - began)
        idle.append(read_worker_mb(lake, "VmRSS"))
    print_row("its memory afterwards, with one record a second, MB", idle, 1, "16")
    print_row(f"a record is visible after, with `iceberg.commit.ms={COMMIT_MS}`, s", delays, 2, f"{COMMIT_MS / 1000 + 5:.0f}")


def main() -> None:
    pyarrow.set_cpu_count(1)
    lake, events = Lake(), [make_event(number) for number in range(RECORDS)]
    lake.register("tenfold-value", "AVRO", SCHEMAS["AVRO"])
    records = {kind: encode_events(events, kind, lake.register(f"{kind.lower()}-value", kind, SCHEMAS[kind])) for kind in SCHEMAS}
    for kind in SCHEMAS:
        fill_topic(lake, kind.lower(), records[kind])
    print(f"load average {os.getloadavg()[0]:.1f} on {os.cpu_count()} cores\n\n| | Result | Target |\n|---|--:|--:|")
    measure_writers(lake)
    fill_topic(lake, "tenfold", records["AVRO"], 10)
    measure_worker(lake)
    lake.node.stop()
    rig.finish()


main()
