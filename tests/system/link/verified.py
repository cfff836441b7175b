#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""`skiff verify` moves between two clusters of three nodes: by a promotion, a reversal and a failover."""
from cluster import Cluster
from rig import finish, matches
from verifier import Verifier

east, west = (Cluster(name, 3, {"min.insync.replicas": 2}).start() for name in ("east", "west"))
verifier = Verifier("moving", "--bootstrap-server", east.address, "--move-to", west.address)
verifier.await_records()
west.create_link("dr", east)
for cluster in (east, west):
    cluster.kill_leader(verifier.topic + "-in", verifier.await_records)
with verifier.moving():
    west.promote("dr")
matches("a reversal under load", "^0: .*reversed", west.link("reverse dr"))
verifier.await_records()

# A failover loses what is not copied, which would be a finding. So the site is lost when the copy has caught up.
with verifier.moving():
    east.await_copy("dr", west, verifier.topic + "-in", verifier.topic + "-out")
    west.kill()
    matches("a failover", "^0: failed over", east.link("failover dr"))
west.start()
matches("the lost site follows", "^0: .*reversed", east.link("reverse dr --set-aside"))
with verifier.moving():
    west.promote("dr")
verifier.finish()
matches("both sites have the same batches", "^0: the copy equals", west.link("verify dr"))
finish()
