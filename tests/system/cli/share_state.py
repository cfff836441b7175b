#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The broker with a share group's state is down, while the group's coordinator and its partition's leader run."""

from cluster import Cluster
from cluster_requests import batch
from rig import finish
from typed import says

cluster = Cluster("node", 3).start()
AT = f"-b {cluster.nodes[0].address('PLAINTEXT')}"

cluster.run("topic", "create", "__share_group_state", "--replica-assignment", "2")
cluster.run("topic", "create", "jobs", "--replica-assignment", "0")
cluster.write("jobs", batch("a", "b", "c"))
says(f"group reset workers --share --topic jobs --to 1 --yes {AT}", 0, "Reset group")
cluster.nodes[2].stop()
says(f"group describe workers --window 0 {AT}", 1, "its state for jobs-0 cannot be read")
says(f"group reset workers --to current --export {AT}", 1, "its state for jobs-0 cannot be read")
finish()
