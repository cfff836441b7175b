#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A standby that lacks records of its source is not healthy, although it is not behind."""

import wire_cases
from cluster import Cluster
from rig import finish, matches, same

east, west = Cluster("east").start(), Cluster("west").start()
east.create("orders", "retention.bytes=100000000000")
east.write("orders", wire_cases.batch((b"stamped in seconds",) * 100, timestamp=1_800_000_000))
west.create_link("dr", east)
west.await_copy("dr", east, "orders")
east.stop()
west.link("failover dr")
east.start()
east.run("topic", "empty", "orders", "--yes")
matches("the link is reversed", "^0: ", west.link("reverse dr --set-aside"))
east.reaches("the old site says what it lacks", "dr", "orders-0 lacks offsets 0 to 99")
status = east.status("dr")
same("it is not healthy, and counts the records", ("not healthy", 100), (status["health"], status.get("failover_loss_records")))
matches("doctor says so, too", "link dr does not copy everything: orders-0 lacks", east.try_to("doctor")[1])
same("the verdict calls them lost", "loss", east.verdict("promote dr --dry-run")[1]["outcome"])
east.run("topic", "delete", "orders", "--yes")
east.reaches("the advice repairs it", "dr", "\nhealthy")
same("the copy is whole", (0, 100), (east.begin("orders"), east.end("orders")))
east.stop()
west.stop()
finish()
