#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
# alone
"""Counts the instructions that nodes run for a request and for a megabyte, with callgrind, and compares them with instructions.txt.
The kernel's work is not in them. They hardly depend on what else the machine does, unless the nodes get so little CPU time that their
timers and heartbeats add to each request.

  tests/bench/instructions.py [FOLDER]     keeps the profile of each case there, for callgrind_annotate

SKIFF_SERVER=$PWD/build/release-optimized/skiff counts the program of packages, which has lower bounds.

One client asks and waits, so that every request has a turn of the loop to itself.
"""
import glob
import os
import re
import shutil
import subprocess
import sys
import time

import kmsg
import wire_cases
from caller import Caller
from cluster import Cluster
from node_process import Node
from rig import SERVER, check, eventually, finish, read, require_programs, skip_all, write
from wire_peer import ROOT, SCHEMA, Peer, header

require_programs("valgrind")
PROGRAM = read(SERVER)
if os.uname().machine != "x86_64" or not re.search(r"GCC: \([^)]*\) 16\.", PROGRAM) or "clang version" in PROGRAM:
    skip_all("the bounds are for GCC 16 on x86-64")
PROFILES = os.path.join(ROOT, sys.argv[1]) if sys.argv[1:] else None
COLUMN = 2 if os.path.dirname(SERVER).endswith("-optimized") else 1
BOUNDS = {cells[0].strip(): int(cells[COLUMN]) for cells in
          (line.split("|") for line in read(f"{ROOT}/tests/bench/instructions.txt").splitlines() if not line.startswith("#"))}
NOW_MS = int(time.time() * 1000)
SMALL = wire_cases.batch((bytes(100),), timestamp=NOW_MS)
LARGE = wire_cases.batch((bytes(1010),) * 128, timestamp=NOW_MS)
SMALL_COUNT, LARGE_COUNT = 2000, 200
COUNTED = write("counted", f'#!/bin/sh\nexec valgrind -q --tool=callgrind --vgdb-prefix="$PWD/vgdb" --callgrind-out-file=counts.%p {SERVER} "$@"\n')
os.chmod(COUNTED, 0o755)


def start(count):
    nodes = [Node(f"node{i}-of-{count}", {"PLAINTEXT": "PLAINTEXT"}, {"log.flush.policy": "os"}, server=COUNTED, node_id=i) for i in range(count)]
    return Cluster.of(nodes, voters=1).start().nodes


def tell_callgrind(nodes, command):
    for node in nodes:
        subprocess.run(["vgdb", f"--vgdb-prefix={os.getcwd()}/vgdb", f"--pid={node.process.pid}", command], check=True, capture_output=True)


def take_counts(name):
    total = 0
    for number, path in enumerate(sorted(glob.glob("counts.*.*"))):
        total += int(re.search(r"^(?:summary|totals): (\d+)", read(path), re.M).group(1))
        if PROFILES:
            os.makedirs(PROFILES, exist_ok=True)
            shutil.copy(path, f"{PROFILES}/{name.replace(', ', '-').replace(' ', '-')}.{number}")
        os.remove(path)
    return total


def error_of(answer):
    """The first error code in an answer, at any depth."""
    parts = answer.values() if isinstance(answer, dict) else answer if isinstance(answer, list) else ()
    return (isinstance(answer, dict) and answer.get("ErrorCode")) or next(filter(None, map(error_of, parts)), 0)


def count(name, nodes, api, version, request, times, units=1.0):
    """Sends the request so many times to the first node. `units`: how many of the case's unit one request is."""
    caller = Caller(nodes[0].ports["PLAINTEXT"])
    frame = header(api, version) + kmsg.encode(SCHEMA[api + "Request"], version, request)

    def is_answered():
        return not error_of(Peer.read(None, api, version, caller.exchange(frame)))
    assert eventually(is_answered), name
    tell_callgrind(nodes, "zero")
    assert all(is_answered() for _ in range(times)), name
    tell_callgrind(nodes, "dump")
    each = round(take_counts(name) / times / units)
    check(f"{name}: {each:,} of at most {BOUNDS[name]:,}", 0 < each <= BOUNDS[name], "make it cheaper, or raise the bound in tests/bench/instructions.txt and say why")


def count_produce(verb, nodes):
    for topic, unit, batch, times in (("small", "a request", SMALL, SMALL_COUNT), ("large", "a MB", LARGE, LARGE_COUNT)):
        replicas = [{"PartitionIndex": 0, "BrokerIds": list(range(len(nodes)))}]
        creation = {"Topics": [{"Name": topic, "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": replicas}], "TimeoutMs": 30000}
        assert eventually(lambda c=creation: not error_of(Caller(nodes[0].ports["PLAINTEXT"]).ask("CreateTopics", 7, c))), topic
        count(f"{verb}, {unit}", nodes, "Produce", 9, wire_cases.produce(None, 9, batch, topic), times, len(batch) / 1e6 if batch is LARGE else 1)


def count_fetch_and_commit(nodes):
    count("fetch, a request", nodes, "Fetch", 12, wire_cases.fetch(None, 12, "small", SMALL_COUNT), SMALL_COUNT)
    count("fetch, a MB", nodes, "Fetch", 12, wire_cases.fetch(None, 12, "large", 128 * 10), LARGE_COUNT, (1 << 20) // len(LARGE) * len(LARGE) / 1e6)
    Caller(nodes[0].ports["PLAINTEXT"]).ask("FindCoordinator", 3, {"Key": "group"})
    commit = {"GroupId": "group", "GenerationIdOrMemberEpoch": -1, "Topics": [{"Name": "small", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 7}]}]}
    count("commit, a request", nodes, "OffsetCommit", 8, commit, SMALL_COUNT)


one = start(1)
count_produce("produce", one)
count_fetch_and_commit(one)
one[0].stop()
count_produce("replicate", start(3))
finish()
