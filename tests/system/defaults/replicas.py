#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A cluster without replication settings keeps its records when a disk is lost, and when a node's file lacks a line."""

import shutil

import wire_cases
from cluster import Cluster
from rig import check, eventually, finish, matches, same

cluster = Cluster("node", 3, {"log.retention.hours": -1, "log.retention.check.interval.ms": 100}).start()
cluster.run("topic", "create", "orders")
same("a topic gets three replicas", 3, len(cluster.partitions("orders")[0]["ReplicaNodes"]))
matches("and needs two in sync", r"min\.insync\.replicas +default +2\n", cluster.run("topic", "config", "orders", "--all"))
cluster.write("orders", wire_cases.batch((b"old",) * 100, timestamp=1_560_000_000_000))

leader = cluster.nodes[cluster.partitions("orders")[0]["LeaderId"]]
leader.kill()
shutil.rmtree(leader.settings["log.dirs"])
leader.settings |= {"log.retention.hours": None, "log.retention.by.arrival": "false"}
leader.start()
check("the node with the empty disk catches up", eventually(lambda: len(cluster.partitions("orders")[0]["IsrNodes"]) == 3))
check("and leads again", eventually(lambda: cluster.nodes[cluster.partitions("orders")[0]["LeaderId"]] is leader))
doctor = cluster.try_to("doctor")[1]
matches("doctor names the node whose file disagrees", rf"node {leader.settings['node.id']}\b.*log\.retention\.ms=-1", doctor)
in_force = cluster.run("node", "config", leader.settings["node.id"], "--all")
matches("that node applies the cluster's retention", r"log\.retention\.ms +\w+ +-1\b", in_force)
same("all records are there", (0, 100), (cluster.begin("orders"), cluster.end("orders")))
cluster.stop()
finish()
