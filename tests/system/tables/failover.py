#!/usr/bin/env tests/system/tables/python.sh
"""Tables of three nodes, of which the writer's is killed while the warehouse is away."""

from lake import APPEND, Tables, start_cluster, warehouse_away, workers_of
from rig import check, eventually, finish, same

SHORT_RETENTION = ("retention.ms=1", "segment.ms=1", "--yes")

cluster = start_cluster(3)
tables = Tables(cluster)
cluster.run("topic", "create", "events", "--partitions", 3, *APPEND, *SHORT_RETENTION)
for partition in range(3):
    cluster.produce("events", range(partition * 10, partition * 10 + 10), "--partition", partition)
check("the table has the records of all nodes", tables.reaches("events", rows=30), tables.status("events"))
owners = [node for node in cluster.nodes if workers_of(node)]
same("one node writes it", 1, len(owners))

with warehouse_away():
    for partition in range(3):
        cluster.produce("events", range(partition * 10 + 30, partition * 10 + 40), "--partition", partition)
    cluster.run("topic", "create", "witness", *SHORT_RETENTION)
    cluster.produce("witness", [1])
    assert eventually(lambda: cluster.begin("witness") == 1)
    owners[0].abandon()

check("another node goes on", tables.reaches("events", state="running", rows=60, missed_offsets=0), tables.status("events"))
same("its replicas have kept what the table lacked", list(range(60)), tables.numbers("events"))
check("and then let go of it", eventually(lambda: cluster.begin("events") == 20))
cluster.stop()
finish()
