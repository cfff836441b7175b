#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Without a terminal, Skiff's own commands destroy nothing unless they get --yes. Neither topic loses records by an undelete."""

import wire_cases
from cluster import Cluster
from rig import check, eventually, finish, matches, same, write


def refuses(name, expression, *words):
    status, output = cluster.try_to(*words)
    matches(name, f"^1: .*{expression}", f"{status}: {output}")


def values(topic):
    return cluster.run("consume", topic, "--exit-at-end").split()


cluster = Cluster("node", 1, {"log.retention.check.interval.ms": 100}).start()
cluster.create("orders")
cluster.produce("orders", ["old"] * 3)
cluster.commit("billing", "orders", 1)

refuses("a retention of 30 ms is refused", "30d means days.*--yes", "topic", "config", "orders", "retention.ms=30")
file = write("cluster.json", '{"topics": [{"name": "orders", "config": {"retention.ms": 30}}]}')
refuses("also in a file", "would delete.*--yes", "apply", file)
refuses("a reset to the future is refused", "in the future", "group", "reset", "billing", "--to", "2099-01-01T00:00:00Z", "--yes")
same("nothing has changed", (["old"] * 3, 1), (values("orders"), cluster.committed("billing", "orders")[0]))

cluster.run("topic", "delete", "orders", "--yes")
refuses("a purge is refused", "--yes", "topic", "purge", "orders")
cluster.create("orders")
cluster.produce("orders", ["new"] * 2)
refuses("an undelete names the way to keep both topics", "--as NAME", "topic", "undelete", "orders")
cluster.try_to("topic", "undelete", "orders", "--as", "orders-old")
same("both topics have their records", (["old"] * 3, ["new"] * 2), (values("orders-old"), values("orders")))
check("the group's offset follows the older topic", eventually(lambda: cluster.committed("billing", "orders-old")[0] == 1))

for topic in "seconds", "as-in-kafka":
    cluster.create(topic)
    cluster.write(topic, wire_cases.batch(timestamp=1_800_000_000))
cluster.run("topic", "config", "as-in-kafka", "retention.by.arrival=false", "--yes")
check("by Kafka's rule, a record with seconds for milliseconds expires", eventually(lambda: cluster.begin("as-in-kafka") == 1))
same("by default it stays", 0, cluster.begin("seconds"))
cluster.stop()

cluster = Cluster("upgraded", 1, {"initial.features": "skiff.version=9"}).start()
refuses("an upgrade first says which defaults change", r"\[log.retention.by.arrival=false\].*add --yes", "cluster", "upgrade")
cluster.stop()
finish()
