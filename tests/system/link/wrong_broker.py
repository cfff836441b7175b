"""See wrong_broker.sh."""

import wire_cases
from clusters import Cluster, batch
from rig import finish, matches, same

GROUPS = [f"group-{i}" for i in range(6)]

settings = {"offsets.topic.num.partitions": 2, "offsets.topic.replication.factor": 1}
east, west = Cluster("east", 2, settings, protocols={"OUTSIDE": "PLAINTEXT"}), Cluster("west").start()
first, second = east.nodes
second.settings["advertised.listeners"] = f"PLAINTEXT://{second.address('PLAINTEXT')},OUTSIDE://localhost:{first.ports['OUTSIDE']}"
east.start()

# Broker 1 leads no partition that is copied, so only its groups are at stake.
east.ask("CreateTopics", 3, wire_cases.create(east.peers[0], "=orders", partitions=-1, replicas=-1, assignments=[(0, [0])]))
east.write("orders", batch("a", "b", "c"))
for group in GROUPS:
    east.commit(group, "orders", 2)
same("each broker coordinates groups", [3, 3], [len(peer.must("ListGroups", 2, {})["Groups"]) for peer in east.peers])

matches("the link is created", "^0: ", west.link(f"create dr --source {first.address('OUTSIDE')} --topic orders"))
west.reaches("the status names the broker", "dr", "broker 1 of the source does not serve its partitions")
matches("promote refuses", "^1: ", west.link("promote dr --timeout 5"))

second.stop()
del second.settings["advertised.listeners"]
second.launch()
west.promote("dr")
same("all groups have their offsets", [2] * len(GROUPS), [west.committed(group, "orders")[0] for group in GROUPS])
finish()
