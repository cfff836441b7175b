#!/usr/bin/env -S tests/compat/tables/support/python.sh isolated seaweedfs localhost
"""The built-in catalog on SeaweedFS: the node's confined worker writes it, the node serves it, and real readers read it.

Warehouses on SeaweedFS, without an external catalog.
"""

import json
import os
import re
import signal
import subprocess

import readers
import rig
from fronts import StoreFront
from services import REGION, SeaweedFS, TableNode, check_table, http, must, send_some, stream_records

rig.certificate("authority", "/CN=authority")
rig.certificate("store", "/CN=store", "authority", "DNS:localhost")
weed = SeaweedFS(os.path.abspath("store"))


def served_table(node, topic):
    return readers.Table(f"kafka.{topic}", catalog=f"http://{node.admin}/iceberg", s3=weed.s3)


def served_operations(node, topic):
    table = json.loads(http(f"http://{node.admin}/iceberg/v1/namespaces/kafka/tables/{topic}")[2])
    return {snapshot["summary"]["operation"] for snapshot in table.get("metadata", {}).get("snapshots", [])}


def start_with_table(name, settings, **environment):
    node = TableNode(name, {"iceberg.warehouse": f"s3://lake/env={name}", **settings}).start(**environment)
    node.create("orders")
    send_some(node.producer(), "orders", name)
    node.begin_table("orders")
    return node


def check_sweep(node):
    """A worker sweeps when it starts. The name of one of Skiff's files says when it was written."""
    folder = "/lake/env%3Dplain/kafka/orders/data/"
    prefix = re.search(r"skiff-\w+-", weed.send("GET", "/lake?list-type=2&prefix=env%3Dplain%2Fkafka%2Forders%2Fdata%2F")[2].decode())[0]
    orphan, foreign = f"{folder}{prefix}1000-0123456789abcdef.parquet", folder + "of-another-engine.parquet"
    for path in orphan, foreign:
        assert weed.send("PUT", path, b"unused")[0] == 200
    os.kill(node.worker(), signal.SIGKILL)
    must("the worker deletes an old file of its own that is not in the table", lambda: weed.send("GET", orphan)[0] == 404)
    rig.same("the sweep deletes only Skiff's own files", 200, weed.send("GET", foreign)[0])
    check_table("the table is whole after the sweep", node, "orders", served_table(node, "orders"))


def test_two_writers():
    node = start_with_table("plain", weed.settings())
    front = StoreFront(weed)
    runner = node.run_table("runner", "orders", {**node.settings, "iceberg.s3.endpoint": front.uri})
    with stream_records(node, "orders"):
        must("`skiff table run` writes too", lambda: "rows" in runner.log() and front.signers)
        must("small files are merged", lambda: "replace" in served_operations(node, "orders"))
    rig.matches("the worker is confined", r"NoNewPrivs:\s1\nSeccomp:\s2", rig.read(f"/proc/{node.worker()}/status"))
    check_table("pyiceberg reads through the node's catalog", node, "orders", served_table(node, "orders"))
    check_table("DuckDB reads through the node's catalog", node, "orders", served_table(node, "orders"), readers.read_duckdb)
    runner.kill()
    check_sweep(node)
    for topic in "orders-eu", "orders.old":  # SeaweedFS does not list these in byte order with "orders/"
        node.create(topic)
        node.begin_table(topic)
        node.await_status(topic, state="running")
    listed = http(f"http://{node.admin}/iceberg/v1/namespaces/kafka/tables")[2].decode()
    names = sorted(each["name"] for each in json.loads(listed).get("identifiers", []))
    rig.check("all tables are listed", names == ["orders", "orders-eu", "orders.old"], listed)
    node.stop()


def test_name_and_tls():
    """The keys are in a profile, which the confined processes must be able to read."""
    os.mkdir(".aws")
    rig.write(".aws/credentials", f"[default]\naws_access_key_id={weed.s3.key}\naws_secret_access_key={weed.s3.secret}\n")
    settings = {"iceberg.s3.endpoint": f"https://localhost:{weed.tls_port}", "iceberg.s3.region": REGION}
    node = start_with_table("tls", settings)
    must("an unknown authority is explained", lambda: "AWS_CA_BUNDLE" in (node.status("orders").get("reason") or ""), node.log)
    node.stop()
    node.start(AWS_CA_BUNDLE=os.path.abspath("authority.crt"))
    check_table("a store over TLS, with the keys of a profile", node, "orders", served_table(node, "orders"))
    node.stop()
    os.remove(".aws/credentials")


def test_name_from_the_system():
    """libcurl knows localhost by itself, but asks the C library for any other name. The namespace has mounts of its own."""
    subprocess.run(["mount", "--bind", rig.write("hosts", "127.0.0.1 localhost store.test\n"), "/etc/hosts"], check=True)
    node = start_with_table("named", {**weed.settings(), "iceberg.s3.endpoint": f"http://store.test:{weed.port}"})
    check_table("a store whose name is in /etc/hosts", node, "orders", served_table(node, "orders"))
    node.stop()


def test_stores_that_do_not_fit():
    node = TableNode("source").start()
    node.create("orders")
    send_some(node.producer(), "orders", "some")
    cases = {
        "ignores conditions": ({"iceberg.s3.endpoint": StoreFront(weed, "ignored").uri}, "ignores the condition.*iceberg.catalog.uri"),
        "refuses conditions": ({"iceberg.s3.endpoint": StoreFront(weed, "refused").uri}, "If-None-Match.*iceberg.catalog.uri"),
        "has another key": ({"iceberg.s3.secret.access.key": "secret-but-wrong"}, "Check the credentials.*SignatureDoesNotMatch"),
        "has no credentials": ({"iceberg.s3.access.key.id": None, "iceberg.s3.secret.access.key": None}, "iceberg.s3.access.key.id"),
    }
    for name, (settings, expression) in cases.items():
        status, output = node.run_once("orders", {**weed.settings(), **settings}, "--warehouse", "s3://lake/unfit")
        print(f"# {output.strip()}")
        is_clear = re.search(expression, output) and not re.search("secret-|remote.log", output)
        rig.check(f"a store that {name} is refused", status == 1 and is_clear, output)
    keys = weed.send("GET", "/lake?list-type=2&prefix=unfit")[2].decode()
    rig.check("none of them has got a table", "condition-probe" in keys and "metadata.json" not in keys, keys)
    node.stop()


test_stores_that_do_not_fit()
test_two_writers()
test_name_and_tls()
test_name_from_the_system()
rig.finish()
