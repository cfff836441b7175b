#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A link from Kafka 2.1, which has no topic ids, and whose Fetch does not say where two logs diverge."""

import os

from apache_kafka import KAFKA_TOOL, SMALL_JVM, require_kafka
from cluster import Cluster
from cluster_requests import Transaction, batch
from jvm import use_zookeeper
from rig import check, eventually, finish, matches, same

os.environ["KAFKA_RELEASE"] = "2.1.1"
old, new = Cluster("kafka", 2, {"log.cleaner.dedupe.buffer.size": 1 << 21}, require_kafka(SMALL_JVM)), Cluster("skiff")
use_zookeeper(old, KAFKA_TOOL)
old.start()
new.start()
for name in ("orders", "replaced"):
    old.create(name)
    old.write(name, batch("a", "b", attributes=1))
Transaction(old, "aborted", "orders").end(False)
Transaction(old, "c", "orders").end(True)
new.create_link("old", old)
check("batches arrive byte for byte", new.has_copy_of(old, "orders") and new.has_copy_of(old, "replaced"))

old.kill_leader("orders", lambda: old.write("orders", batch("d")))
check("also from the next leader", new.has_copy_of(old, "orders"))
old.commit("billing", "orders", 1)
check("group offsets follow", eventually(lambda: new.committed("billing", "orders")[0] == 1))

matches("pause", "^0: paused", new.link("pause old --topic replaced"))
old.ask("DeleteTopics", 3, {"TopicNames": ["replaced"], "TimeoutMs": 60000})
assert eventually(lambda: all("replaced" not in str(peer.ask("Metadata", 7, {"Topics": None})) for peer in old.peers))
old.create("replaced")
old.write("replaced", batch("x", "y", "z"))
new.link("resume old")
new.reaches("a topic that was made again is stuck", "old", "stuck")
same("and its copy stays", ["a", "b"], new.consume("replaced", 2))
matches("resync", "^0: .*resyncing", new.link("resync old"))
check("follows the new one", new.has_copy_of(old, "replaced"))

new.promote("old")
matches("verify", "^0: the copy equals the source", new.link("verify old"))
new.write("orders", batch("e"))
same("readers go on without the aborted record", ["a", "b", "c", "d", "e"], new.consume("orders", 5))
old.kill()
new.stop()
finish()
