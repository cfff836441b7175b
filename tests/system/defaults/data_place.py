#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A node puts its data where it lasts, and notices when its volume is missing."""

import os
import shutil

from node_process import Node
from rig import check, eventually, finish, matches


def refuses_to_start(name, node, expression):
    node.launch()
    eventually(lambda: not node.is_running() or "Kafka Server started" in node.log()[node.log_start :])
    matches(name, f"^1: .*{expression}", f"{node.process.poll()}: {node.log()[node.log_start :]}")
    node.abandon()


os.environ |= {"HOME": os.getcwd(), "XDG_DATA_HOME": "", "STATE_DIRECTORY": ""}
place = os.path.abspath(".local/share/skiff/node-1")
os.makedirs(place)
open(f"{place}/.used-with-config", "w", encoding="ascii").close()  # so that no data in the machine's /tmp/kafka-logs counts
first = Node("first", {"PLAINTEXT": "PLAINTEXT"}, {"log.dirs": None}).start()
eventually(lambda: "data in" in first.log())
matches("a config without log.dirs stores in the home", f"data in {place}\n", first.log())
refuses_to_start("a second node is refused there", Node("second", {"PLAINTEXT": "PLAINTEXT"}, {"log.dirs": None}), "another node uses")
first.stop()

installed = Node("installed", {"PLAINTEXT": "PLAINTEXT"}, {})
installed.environment = {"SKIFF_CLUSTER_ID_FILE": os.path.abspath("cluster-id")}
installed.start().stop()
volume = installed.settings["log.dirs"]
os.rename(volume, "unmounted")
refuses_to_start("an installed node founds no second cluster", installed, "belongs to cluster .* mount its volume")
shutil.rmtree(volume)
os.rename("unmounted", volume)
check("it starts with its volume", installed.start().is_running())
installed.stop()
finish()
