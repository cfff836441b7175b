#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A broker whose metadata lags behind the controller's stops only when it has applied the moves of its leaderships."""

from rig import finish, matches, tool, write
from unhealthy import Health

health = Health("slow", {"broker.demotion.enable": "false"}, has_proxies=False)
cluster = health.cluster
slow = (cluster.controller() + 1) % 3
node = cluster.nodes[slow]
write(node.name + ".fault", "pwritev -300 /controller/")
matches("server-stop counts the moved leader", r"1 of 1 leaders moved", tool("server-stop", node.name + ".properties")[1])
cluster.kill()
finish()
