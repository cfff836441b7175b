#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A link into tiered topics."""
import os

import wire_cases
from cluster import Cluster
from cluster_requests import batch
from rig import check, eventually, finish, matches


def is_start_only_in_store(topic):
    east.write(topic, batch("more"))
    return west.ask("ListOffsets", 8, wire_cases.list_offsets(-4, topic))["Topics"][0]["Partitions"][0]["Offset"] > 0


os.mkdir("bucket")
STORE = {"remote.log.storage.system.enable": "true", "remote.log.storage.url": "file://" + os.path.abspath("bucket"),
         "remote.log.manager.task.interval.ms": 100, "log.retention.check.interval.ms": 100}
east, west = Cluster("east").start(), Cluster("west", 3, STORE).start()
for name in ("kept", "again"):
    east.create(name)
east.commit("billing", "kept", 0)  # an exact moment needs __consumer_offsets
west.create_link("dr", east, "--topic * --config remote.storage.enable=true --config local.retention.ms=1 --config segment.ms=100")
check("copies move to the store", eventually(lambda: all([is_start_only_in_store("kept"), is_start_only_in_store("again")])))
west.kill_leader("kept", lambda: east.write("kept", batch("later")))
check("another leader goes on", west.has_copy_of(east, "kept"))
matches("records in the store do not count as compacted away", "^0: (?!.*may lack records)", west.link("status dr"))

east.ask("DeleteTopics", 3, wire_cases.delete(None, 3, "again"))
east.create("again")
west.reaches("a topic is stuck", "dr", "created again")
west.commit("reader", "again", 1)
for words in ("resync dr --dry-run", "resync dr"):
    matches(f"{words} does not cut the store", "^1: .*the object store has it", west.link(words))
check("and leaves the groups alone", west.committed("reader", "again")[0] == 1)
west.ask("DeleteTopics", 3, wire_cases.delete(None, 3, "again"))
check("a deleted copy is made anew", west.has_copy_of(east, "again"))
west.await_copy("dr", east, "kept", "again")


def refuses_exact_failover():
    """The paused topic keeps the moment old, while the other one's records go to the store."""
    east.write("kept", batch("newer"))
    return "the object store has it" in west.link("failover dr --exact --dry-run")


assert eventually(lambda: west.link("failover dr --exact --dry-run").startswith("0: "))
west.link("pause dr --topic again")
check("an exact failover does not cut the store", eventually(refuses_exact_failover))
matches("and does not advise to delete the copy", "^1: (?!.*delete the topic)", west.link("failover dr --exact --dry-run"))
west.link("resume dr --topic again")
west.promote("dr")
west.write("kept", batch("own"))
matches("the records in the store are the source's", "^0: the copy equals", west.link("verify dr"))
finish()
