#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A schema id never comes to mean another schema, and a backup has the schemas and the positions of share groups."""

import json

from cluster import Cluster
from rig import finish, matches, reserve_port, same, write


def schema(*names):
    fields = [{"name": name, "type": "int"} for name in names]
    return write(f"{names[0]}.avsc", json.dumps({"type": "record", "name": "Row", "fields": fields}))


def start(name, **settings):
    return Cluster(name, 1, {"schema.registry.listener": f"127.0.0.1:{reserve_port()}", **settings}).start()


def register_stock(cluster):
    cluster.run("schema", "register", "stock-value", schema("count", "price"))


def read_order(cluster):
    """By the id alone, as a deserializer does."""
    return cluster.try_to("consume", "orders", "--exit-at-end", "--decoder", "registry")[1]


def outcome(cluster, *words):
    return "{}: {}".format(*cluster.try_to(*words))


ORDER = '{"price":900,"count":2}'
old = start("old")
old.run("schema", "register", "orders-value", schema("price", "count"))
old.create("orders")
old.run("produce", "orders", "--encode", ORDER)
old.run("group", "reset", "workers", "--share", "--topic", "orders", "--to", "earliest", "--yes")
old.run("backup", "monday", "--topic", "orders")
refusal = outcome(old, "topic", "delete", "_schemas", "--yes")
matches("the registry's topic cannot be deleted", "^1: .*delete.internal.topic.enable", refusal)
matches("nor emptied", "^1: ", outcome(old, "topic", "empty", "_schemas", "--yes"))
old.stop()

for name in "new", "with-an-empty-registry":
    new = start(name)
    if name != "new":
        new.run("schema", "list")
        new.try_to("topic", "create", "_schemas", "cleanup.policy=compact")
    new.run("restore", "monday")
    register_stock(new)
    same(f"{name}: the restored record keeps its schema", ORDER, read_order(new).strip())
    matches(f"{name}: the share group has its position", r"orders +0 +0 ", new.try_to("group", "describe", "workers", "--window", "0")[1])
    new.stop()

other = start("other", **{"delete.internal.topic.enable": "true"})
register_stock(other)
matches("a restore refuses an id that is taken", "^1: .*schema id 1 .*Nothing was restored", outcome(other, "restore", "monday"))
other.run("topic", "delete", "_schemas", "--yes")
other.stop()
other.start()
register_stock(other)
matches("ids do not begin anew when the topic is deleted all the same", "1000001", other.run("schema", "get", "stock-value", "--json"))
other.stop()
finish()
