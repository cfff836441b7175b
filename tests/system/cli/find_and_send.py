#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A user finds the three bad records among many, corrects one, and sends it again.

  tests/system/cli/find_and_send.py [RECORDS]
"""

import json
import subprocess
import sys

from node_process import Node
from rig import SERVER, finish, matches, same, write

COUNT = int(sys.argv[1]) if sys.argv[1:] else 4000
FIELDS = [{"name": "id", "type": "long"}, {"name": "status", "type": "string"}, {"name": "total", "type": "int"}]
node = Node("node", {"PLAINTEXT": "PLAINTEXT"}, {"schema.registry.listener": "127.0.0.1:0"}).start()


def skiff(*words, data=b""):
    done = subprocess.run([SERVER, *words, "-b", node.address("PLAINTEXT")], input=data, capture_output=True, timeout=900, check=False)
    assert done.returncode == 0, f"skiff {words}: {done.stderr!r}"
    return done


def find(condition):
    done = skiff("consume", "orders", "-e", "--where", condition, "--json")
    return sorted(map(json.loads, done.stdout.splitlines()), key=lambda record: record["key"]), done.stderr.decode()


def register(subject, fields):
    schema = write("schema.avsc", json.dumps({"type": "record", "name": "Order", "fields": fields}))
    return b"\0" + json.loads(skiff("schema", "register", subject, schema, "--json").stdout)["id"].to_bytes(4, "big")


def fill():
    """The bad ones are plain JSON, a record that is cut short, and one of another topic."""
    skiff("topic", "create", "orders", "--partitions", "4")
    own, other = register("orders-value", FIELDS), register("refunds-value", FIELDS[:1])
    bad = [b'{"id": -1, "status": "NEW", "total": "12"}', own + b"\2\6NE", other + b"\2"]
    good_count = COUNT - len(bad)
    for part in range(4):
        numbers = range(good_count * part // 4, good_count * (part + 1) // 4)
        lines = b"".join(b'%d\t{"id":%d,"status":"PAID","total":%d}\n' % (number, number, number % 500) for number in numbers)
        skiff("produce", "orders", "--encode", "--key-separator", "\\t", data=lines)
        if part < len(bad):
            skiff("produce", "orders", "--key", f"bad-{part}", "--header", "source=shop", "--file", "-", data=bad[part])


fill()
found, notes = find("cannot be decoded")
same("the three bad records are found", ["bad-0", "bad-1", "bad-2"], [record["key"] for record in found])
matches("among all", f"3 records found among {COUNT}\n", notes)
matches("each with its reason", "no schema id.*field status.*refunds-value", " ".join(record["value_error"] for record in found))

corrected = {**json.loads(found[0]["value"]), "total": 12}
skiff("produce", "orders", "--records", data=json.dumps({**found[0], "value": corrected}).encode())
again, notes = find('value.status == "NEW" and not cannot be decoded')
KEPT = ("key", "headers", "partition", "timestamp")
expected = [{"value": corrected, "value_subject": "orders-value", **{name: found[0][name] for name in KEPT}}]
same("the corrected one is sent again, in the topic's format", expected, [{name: each[name] for name in expected[0]} for each in again])
matches("and nothing else", f"1 record found among {COUNT + 1}\n", notes)
node.stop()
finish()
