#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A source that is cut, made again, stopped or replaced: the copy stays, and `resync` is the way on."""
import shutil
import signal

import wire_cases
from cluster import Cluster
from cluster_requests import batch
from rig import check, finish, matches, same

REASONS = {"cut": "lost or replaced offsets 1 to 1", "rewritten": "lost or replaced offsets 1 to 1",
           "again": "deleted and created again", "gone": "no longer has this partition"}

east, west = Cluster("east").start(), Cluster("west").start()
for topic in REASONS:
    east.create(topic)
    east.write(topic, batch("old-" + topic))
east.stop()
shutil.copytree("east0.data", "saved")
east.start()
for topic in ("cut", "rewritten"):
    east.write(topic, batch("acknowledged-" + topic))
west.create_link("dr", east)
west.await_copy("dr", east, *REASONS)
west.commit("reader", "rewritten", 2)
before = {topic: west.batches(topic) for topic in REASONS}

east.nodes[0].process.send_signal(signal.SIGSTOP)
west.create("own")
same("a source that hangs does not affect other topics", 0, west.write("own", batch("x")))
west.stop()
east.kill()
shutil.rmtree("east0.data")
shutil.move("saved", "east0.data")
east.start()
for value in ("other", "records"):
    east.write("rewritten", batch(value))
east.ask("DeleteTopics", 3, wire_cases.delete(None, 3, "again", "gone"))
east.create("again", "retention.bytes=1")
east.write("again", batch("new", "topic"))

west.start()
for topic, reason in REASONS.items():
    west.reaches(f"{topic} is stuck", f"dr --topic {topic}", reason)
matches("the metric counts those that need an operator", r'skiff_link_stuck_partitions\{link="dr"\} 3', west.http("/metrics"))
matches("the dashboard has the problem", "Link dr is stuck", west.http("/cluster"))
matches("promote refuses", "^1: .*stuck", west.link("promote dr"))
matches("verify fails", "^1: .*not verified", west.link("verify dr"))
matches("a dry run of resync", "^0: .*cut-0: each replica sets offsets 1 to 1 aside.*nothing was changed", west.link("resync dr --dry-run"))
same("the copy is as it was", before, {topic: west.batches(topic) for topic in REASONS})

matches("resync", "^0: .*gone stays as it is", west.link("resync dr"))
for topic in ("cut", "rewritten", "again"):
    check(f"{topic} follows again", west.has_copy_of(east, topic))
same("a group goes back to the cut", 1, west.committed("reader", "rewritten")[0])
check("what was cut is set aside", all(map(west.keeps, ["acknowledged-cut", "acknowledged-rewritten", "old-again"])))
matches("failover of one topic", "^0: ", west.link("failover dr --topic gone"))
west.write("gone", batch("new"))
same("keeps its records", ["old-gone", "new"], west.consume("gone", 2))
west.reaches("the others can be promoted", "dr", "ready for a promotion")

east.kill()
shutil.rmtree("east0.data")
east.start().create("cut")
west.reaches("another cluster at the address is not copied", "dr", "another cluster answers")
same("and the copy stays", before["cut"][:1], west.batches("cut"))
east.stop()
west.stop()
finish()
