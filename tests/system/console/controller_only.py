#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The JSON routes of a node that is only a controller, and of a broker that cannot reach its advertised address."""

import re

from cluster import Cluster
from rig import check, eventually, finish

cluster = Cluster("node", 2, {"offsets.topic.replication.factor": 1}, voters=1)
controller, broker = cluster.nodes
controller.settings |= {"process.roles": "controller", "listeners": "CONTROLLER://" + controller.address("CONTROLLER")}


def shows(name, node, path, expression):
    check(name, eventually(lambda: re.search(expression, cluster.ask_http(path, node=node)[1])), cluster.ask_http(path, node=node))


controller.start()
shows("a controller says that there is no broker", controller, "/cluster", "knows of no broker that serves")
broker.start()
for each in cluster.nodes:
    shows(f"{each.name} shows both", each, "/cluster", r'"roles":\["controller"\],"state":"up".*"roles":\["broker"\],"state":"up"')

# As in a container whose port is published under another number: what is advertised does not lead to the broker from here.
broker.stop()
broker.settings |= {"advertised.listeners": "PLAINTEXT://" + cluster.http_address(controller), "log.dir.reserved.bytes": 1 << 60}
broker.start()
shows("a broker with a wrong address still finds itself", broker, "/topics", r'"topics":\[\]')
shows("so do its commands", broker, "/commands/group/list", r'"output":\[\]')
shows("and it says that its disk is full", broker, "/cluster", "SkiffDiskFull")
finish()
