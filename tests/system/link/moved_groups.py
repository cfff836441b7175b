#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""After __consumer_offsets has got more partitions, two brokers of Kafka list some groups. The link goes on copying their offsets."""


import wire_cases
from apache_kafka import SMALL_JVM, require_kafka
from cluster import Cluster
from cluster_requests import batch
from rig import check, eventually, finish

GROUPS = [f"group-{i}" for i in range(4)]
SETTINGS = {"log.cleaner.dedupe.buffer.size": 1 << 21, "offsets.topic.replication.factor": 1}
old, new = Cluster("kafka", 2, SETTINGS, require_kafka(SMALL_JVM)).start(), Cluster("skiff").start()
for topic in "orders", "__consumer_offsets":
    old.ask("CreateTopics", 3, wire_cases.create(old.peers[0], "=" + topic, partitions=-1, replicas=-1, assignments=[(0, [0])]))
old.write("orders", batch("a", "b", "c"))
for group in GROUPS:
    old.commit(group, "orders", 1)
new.create_link("old", old)

growth = {"Name": "__consumer_offsets", "Count": 2, "Assignments": [{"BrokerIds": [1]}]}
old.ask("CreatePartitions", 1, {"Topics": [growth], "TimeoutMs": 60000, "ValidateOnly": False})
old.kill()
old.start()
for group in GROUPS:
    old.commit(group, "orders", 2)
first, second = ({group["GroupId"] for group in peer.must("ListGroups", 2, {})["Groups"]} for peer in old.peers)
check("both brokers list a group", first & second)
check("all offsets follow", eventually(lambda: all(new.committed(group, "orders")[0] == 2 for group in GROUPS)), new.link("status old"))
finish()
