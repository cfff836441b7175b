#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The options that choose what a link copies, and what it deletes."""

import wire_cases
from cluster import Cluster
from cluster_requests import batch
from rig import check, eventually, finish, matches, same

east, west = Cluster("east").start(), Cluster("west").start()
for name in ("orders", "orders-private"):
    east.create(name)
    for value in "abc":
        east.write(name, batch(value))
for group in ("audit", "billing-1"):
    east.commit(group, "orders", 2)
east.run("configs", "--alter", "--user", "shop", "--add-config", "SCRAM-SHA-512=[password=x]")

OPTIONS = "--topic orders* --exclude-topic *-private --group billing-* --follow-start"
planned = west.link(f"create dr --source {east.address} {OPTIONS} --dry-run")
matches(
    "a dry run names the chosen group, and who needs a password", "^0: (?!.*audit).*group billing-1.*user shop needs a password", planned
)
west.create_link("dr", east, OPTIONS)
check("the chosen group follows", eventually(lambda: west.committed("billing-1", "orders")[0] == 2))
same("another one does not", -1, west.committed("audit", "orders")[0])
same("nor does an excluded topic", ["orders"], west.run("topics", "--list", "--exclude-internal").split())
east.ask("DeleteRecords", 1, wire_cases.cut("orders", (0, 1)))
check("--follow-start deletes what the source has deleted", eventually(lambda: west.begin("orders") == 1))
same("and no more", ["b", "c"], west.consume("orders", 2))
east.stop()
west.stop()
finish()
