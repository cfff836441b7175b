"""See slow_stop.sh."""

from rig import finish, matches, tool, write
from unhealthy import Cluster

cluster = Cluster("slow", {"broker.demotion.enable": "false"}, has_proxies=False)
slow = (cluster.controller() + 1) % 3
node = cluster.nodes[slow]
write(node.name + ".fault", "pwritev -300 /controller/")
matches("server-stop counts the moved leader", r"1 of 1 leaders moved", tool("server-stop", node.name + ".properties")[1])
cluster.kill()
finish()
