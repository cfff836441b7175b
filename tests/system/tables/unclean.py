#!/usr/bin/env tests/system/tables/python.sh
"""A table that is resumed after two unclean elections, of which the second brings back a record at an offset that the table has passed.
Also tables whose logs have the same end after such an election as before it.
"""

from lake import APPEND, LAKE, Tables, start_cluster
from rig import eventually, finish, matches, same

MODES = "append", "latest"  # also the names of topics whose logs grow back to the same end
UNCLEAN = "--replica-assignment", "0:1", "unclean.leader.election.enable=true", "min.insync.replicas=1"

cluster = start_cluster(3)
tables = Tables(cluster)
first, second, _ = cluster.nodes


def await_leader(leader: int) -> None:
    assert eventually(lambda: f"Leader: {leader}" in cluster.try_to("topics", "--describe", "--topic", "events")[1])


def write_quiet_tables() -> list[tuple[int, str]]:
    return [cluster.try_to("table", "run", mode, "--mode", mode, "--once", "--warehouse", "file://" + LAKE) for mode in MODES]


def produce_to_quiet_topics(value: int) -> None:
    for mode in MODES:
        cluster.produce(mode, [value], "--key", "only")


cluster.run("topic", "create", "events", *UNCLEAN)
for name in MODES:
    cluster.run("topic", "create", name, *UNCLEAN, "cleanup.policy=compact")
cluster.produce("events", [1])
second.stop()
cluster.produce("events", [2])
produce_to_quiet_topics(2)
same("the quiet topics have tables", [0, 0], [status for status, _ in write_quiet_tables()])
first.stop()
second.start()
await_leader(1)
cluster.produce("events", [3])
produce_to_quiet_topics(3)
matches("other records at the same offsets stop a table", "stopped: partition 0 has lost its records", write_quiet_tables()[0][1])
same("and in mode latest they replace its rows", [3], tables.numbers("latest"))
cluster.run("table", "run", "events", "--once", "--warehouse", "file://" + LAKE)
second.stop()
first.start()
await_leader(0)
second.start()
cluster.produce("events", [4])
cluster.run("topic", "config", "events", *APPEND)
matches("the table stops, and warns", "may differ below that offset", tables.await_status("events", state="stopped")["reason"])
matches("so does the resumption", "may differ below that offset", cluster.run("table", "resume", "events"))
tables.await_status("events", rows=3)
same(
    "the topic has a record that the table lacks",
    ("1\n2\n4\n", [1, 3, 4]),
    (cluster.run("consume", "events", "-e"), tables.numbers("events")),
)
status, output = cluster.try_to("table", "status", "events")
matches("which the status reports", "^1 .*events: the table may lack records", f"{status} {output}")
matches("and the doctor", "table of events: the table may lack records", cluster.try_to("doctor")[1])
same("no offset counts as deleted", 0, tables.status("events")["missed_offsets"])
cluster.stop()
finish()
