#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Makes data/sites/COMMIT.tar.gz for old_sites.py, with the program of that release: make_site.py COMMIT /PATH/TO/skiff"""

import os
import subprocess
import sys

import rig
from node_process import Node
from rig import eventually, finish, matches, tool
from stored_site import COMMITTED, NUMBERS, SITES, is_only_in_store, make_source, make_standby

commit, program = sys.argv[1:]
Node.host = "127.83.75.1"  # The link stores its source's address. No test listens on this one.
os.mkdir("objects")
source = make_source(program).start()
source.create("years", "remote.storage.enable=true", "segment.ms=200", "local.retention.bytes=0")
source.create("orders")
for count in 50, 100:
    for topic in "years", "orders":
        source.produce(topic, NUMBERS[count - 50 : count])
    assert eventually(lambda stored=count: is_only_in_store(source, stored))
source.commit("readers", "orders", COMMITTED)
rig.TOOL = program  # The commands that store something are those of the release, which may lack the ones above.
source.run("backup", "backup")
folders = ["source0.data", "objects", "backup"]

if tool("link", "--help")[0] == 0:
    standby = make_standby(program).start()
    standby.create_link("dr", source, "--topic orders")
    assert eventually(lambda: standby.committed("readers", "orders")[0] == COMMITTED)
    matches("the link is paused", "^0: ", standby.link("pause dr"))
    standby.stop()
    folders.append("standby0.data")
source.stop()
subprocess.run(["tar", "--sparse", "-I", "gzip -9n", "-cf", SITES / f"{commit}.tar.gz", *folders], check=True)
finish()
