"""See implied_upgrade.sh."""

import sys

from legacy_nodes import OPEN_ACLS, PLAIN, TLS, Cluster
from rig import SERVER, check, eventually, finish, same

RELEASED = sys.argv[1]


def replace(cluster: Cluster, places: list[int], server: str) -> bool:
    for place in places:
        node = cluster.nodes[place]
        node.stop()
        node.server = server
        if not (node.start() and cluster.is_whole()):
            return False
    return True


plain = Cluster("back", "SASL_SSL", {**TLS, **PLAIN}, server=RELEASED)
check("a released cluster starts", plain.start())
check("it is upgraded node by node", replace(plain, [0, 1, 2], SERVER))
check("one node goes back, and all survive a full stop", replace(plain, [1], RELEASED) and plain.restart())
check("the others go back", replace(plain, [0, 2], RELEASED))
plain.stop()

guarded = Cluster("guarded", "SASL_SSL", {**TLS, **PLAIN, **OPEN_ACLS, "super.users": "User:ops"}, server=RELEASED)
check("a released cluster with an authorizer starts", guarded.start())
check("two nodes are upgraded", replace(guarded, [0, 1], SERVER))
guarded.stop()
for each in guarded.nodes:
    each.launch()
check("after a full stop they serve again", all(each.await_start() for each in guarded.nodes[:2]))
check("the third one is upgraded, and all survive a full stop", replace(guarded, [2], SERVER) and guarded.restart())
same("the level is raised", 0, guarded.ask("cluster", "upgrade", "--yes")[0])
check("then no port of a controller serves a stranger", eventually(lambda: guarded.open_ports() == 0))
check("and the cluster survives a full stop", guarded.restart())
guarded.stop()
finish()
