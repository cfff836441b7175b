#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Thirty nodes in five racks hold 3,000 partitions with three replicas. load.py writes and reads each of them all the time, and
`skiff verify` adds a group and transactions. Nodes are killed, a rack is drained, and each node is restarted.
"""

import atexit
import json
import os
import re
import resource
import shutil
import subprocess
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import rig
from cluster import Cluster
from load import Load
from node_process import Node
from rig import TOOL, check, finish, matches, properties, same, tool
from verifier import CLIENT_SETTINGS, PATIENCE_S, Verifier, patiently
from wire_peer import Peer, ask_any

NODES, RACKS, VOTERS = 30, 5, 3
TOPICS, PARTITIONS = [f"load{number}" for number in range(10)], 300
DRAINED_RACK = 4
SETTINGS = {
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
    "offsets.topic.replication.factor": 3,
    "offsets.topic.num.partitions": 30,
    "transaction.state.log.replication.factor": 3,
    "transaction.state.log.num.partitions": 30,
    "transaction.state.log.min.isr": 2,
    # Thirty nodes on a few busy cores all seem to hang. A killed node is still noticed at once, because its port refuses connections.
    "broker.demotion.timeout.ms": 20000,
    "broker.session.timeout.ms": 30000,
    "controller.quorum.election.timeout.ms": 5000,
    "log.flush.stall.ms": 60000,
}


class Partition(NamedTuple):
    leader: int
    replicas: list[int]
    isr: list[int]


def rack_of(node: int) -> int:
    return node % RACKS


def nodes_in(*racks: int) -> list[int]:
    return [node for node in range(NODES) if rack_of(node) in racks]


def must(name: str, is_good: object, shown: object = "") -> None:
    if not check(f"{name} (after {time.monotonic() - began:.0f} s)", is_good, shown):
        finish()


def skiff(*words: object) -> tuple[int, str]:
    return tool(*words, "--bootstrap-server", bootstrap)


def node_list() -> dict:
    def ask() -> dict | None:
        status, output = skiff("node", "list", "--json")
        return json.loads(output.splitlines()[-1]) if status == 0 and re.search(r'"active_controller":\d', output) else None

    return patiently(ask)


def partitions_at(node: int) -> dict[str, Partition]:
    """By the names of their folders. It is empty if the node does not respond."""
    response = Peer(nodes[node].address("PLAINTEXT")).ask("Metadata", 7, {"Topics": None})
    return {
        f"{topic['Name']}-{each['PartitionIndex']}": Partition(each["LeaderId"], each["ReplicaNodes"], sorted(each["IsrNodes"]))
        for topic in ([] if isinstance(response, str) else response["Topics"])
        for each in topic["Partitions"]
    }


def partitions() -> dict[str, Partition]:
    return patiently(lambda: partitions_at(next(i for i, node in enumerate(nodes) if node.process.poll() is None)))


def none_of(name: str, find: Callable[[], list]) -> None:
    """Checks that `find` comes to return nothing. A finding of the load ends the test at once."""
    is_good = patiently(lambda: load.findings or not find())
    must(name, is_good and not load.findings, load.findings[:20] or is_good or find()[:20])


def start(*ids: int) -> None:
    for node in ids:
        nodes[node].launch()
    for node in ids:
        nodes[node].await_start()
    words = "cluster", "wait", "--node", ids[-1], "--timeout", "60s"
    assert patiently(lambda: skiff(*words)[0] == 0), skiff(*words)


def kill(*ids: int) -> None:
    for node in ids:
        assert nodes[node].process.poll() is None, f"node {node} has exited by itself"
        nodes[node].process.kill()
    for node in ids:
        nodes[node].process.wait()


def clients_go_on(when: str) -> None:
    counts = [count + 1 for count in load.counts_sent()]
    none_of(f"{when}, each partition takes a new record, which is read", lambda: load.behind(counts))
    verifier.await_records()


def survive_kill(what: str, ids: list[int], keeps_serving: bool = True) -> None:
    assert load.await_writes(PATIENCE_S), load.findings
    kill(*ids)
    if keeps_serving:
        none_of(
            f"without {what}, every partition has a leader, and no dead replica in its ISR",
            lambda: [name for name, each in partitions().items() if each.leader < 0 or {each.leader, *each.isr} & set(ids)],
        )
        clients_go_on(f"without {what}")
    start(*ids)
    must(f"{what}: all replicas are in sync again", True)


def drain(ids: list[int]) -> None:
    """All at once, so that no replica moves within the rack. The active controller is killed on the way."""

    def begin() -> list[subprocess.Popen]:
        commands = ([TOOL, "node", "drain", str(node), "--bootstrap-server", bootstrap] for node in ids)
        return [subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for command in commands]

    def count_replicas() -> int:
        return sum(node in ids for each in partitions().values() for node in each.replicas)

    before, commands = count_replicas(), begin()
    must(f"the rack's {before} replicas begin to move", patiently(lambda: count_replicas() < before))
    controller = node_list()["active_controller"]
    kill(controller)
    print(f"# the active controller is killed with {count_replicas()} replicas left", flush=True)
    start(controller)
    for node, command in zip(ids, commands, strict=True):
        output = command.communicate(timeout=4 * PATIENCE_S)[0]
        matches(f"node {node} is drained", f"^0: .*Node {node} is drained", f"{command.returncode}: {output[-2000:]}")


def restart_each() -> None:
    """As docs/operate/upgrade.md says."""
    controller = node_list()["active_controller"]
    for count, node in enumerate(sorted(range(NODES), key=lambda each: each == controller), 1):
        nodes[node].stop()
        start(node)
        if count % 10 == 0:
            clients_go_on(f"after the restart of {count} nodes")


def folders_of(node: int) -> set[str]:
    return {folder.name for folder in Path(nodes[node].settings["log.dirs"]).glob("load*")}


def log_of(node: int, partition: str) -> bytes:
    return b"".join(file.read_bytes() for file in sorted(Path(nodes[node].settings["log.dirs"], partition).glob("*.log")))


def check_placement(racks: set[int]) -> None:
    found = partitions()
    same("the load has 3,000 partitions", 3000, sum(name.startswith("load") for name in found))
    misplaced = {name: each for name, each in found.items() if len(each.replicas) != 3 or len({*map(rack_of, each.replicas)} & racks) != 3}
    same(f"each partition has its three replicas in three of the racks {sorted(racks)}", [], list(misplaced.items())[:20])
    counts = Counter(node for each in found.values() for node in each.replicas)
    mean = 3 * len(found) / len(nodes_in(*racks))
    check("each broker there has its share, within a third", all(abs(counts[node] - mean) < mean / 3 for node in nodes_in(*racks)), counts)


def read_everything() -> None:
    counts = load.rewind()
    none_of(f"all {sum(counts)} acknowledged records are read again, each at its offset", lambda: load.do_round() or load.behind(counts))
    check(f"the faults have made the producer send {len(load.retries)} records again", load.retries)


def check_end_state() -> None:
    def not_preferred() -> list[str]:
        skiff("leader-election", "--election-type", "preferred", "--all-topic-partitions")
        return [name for name, each in partitions().items() if each.leader != each.replicas[0]]

    def disagreeing() -> list[int]:
        first = partitions()
        return [node for node in range(NODES) if partitions_at(node) != first]

    def misplaced_folders() -> list[tuple[int, str]]:
        wanted = [{name for name, each in loaded.items() if node in each.replicas} for node in range(NODES)]
        return [(node, name) for node in range(NODES) for name in folders_of(node) ^ wanted[node]]

    def differing_logs() -> list[str]:
        logs = ((name, {log_of(node, name) for node in each.replicas}) for name, each in loaded.items())
        return [name for name, copies in logs if len(copies) != 1 or b"" in copies]

    check_placement(set(range(RACKS)) - {DRAINED_RACK})
    none_of("all replicas are in sync", lambda: [name for name, each in partitions().items() if each.isr != sorted(each.replicas)])
    none_of("an election gives each partition its preferred leader", not_preferred)
    none_of("all nodes have the same metadata", disagreeing)
    states = ["drained" if rack_of(node) == DRAINED_RACK else "up" for node in range(NODES)]
    none_of("the rack is still drained, and the others are up", lambda: [n for n in node_list()["nodes"] if n["state"] != states[n["id"]]])
    loaded = {name: each for name, each in partitions().items() if name.startswith("load")}
    none_of("each disk has its replicas and no others, and none is set aside", misplaced_folders)
    none_of("the three logs of each partition have the same bytes", differing_logs)


def data_folder():
    """One disk is slow at the flushes of thirty nodes, and a killed process loses nothing of the page cache anyway. So the data is in
    memory if there is room."""
    if not os.path.isdir("/dev/shm") or shutil.disk_usage("/dev/shm").free < 1900 << 20:
        return os.path.abspath("data")
    folder = tempfile.mkdtemp(dir="/dev/shm")
    atexit.register(lambda: shutil.rmtree(folder) if rig.has_passed else shutil.move(folder, "data"))
    return folder


# Each client of the verifier connects to each node.
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
DATA = data_folder()
began = time.monotonic()
nodes = [Node(f"node{i}", {"PLAINTEXT": "PLAINTEXT"}, {**SETTINGS, "broker.rack": f"rack-{rack_of(i)}"}, node_id=i) for i in range(NODES)]
for each_node in nodes:
    each_node.settings["log.dirs"] = f"{DATA}/{each_node.name}"
cluster = Cluster.of(nodes, voters=VOTERS)
bootstrap = ",".join(node.address("PLAINTEXT") for node in nodes[:RACKS])
start(*range(NODES))
assert patiently(lambda: [node["state"] for node in node_list()["nodes"]] == ["up"] * NODES), node_list()

OPTIONS = "--command-config", properties("client.properties", CLIENT_SETTINGS), "--rate", "20", "--topic-config", "retention.ms=-1"
verifier = Verifier("canary", "--bootstrap-server", bootstrap, *OPTIONS)
for each_topic in TOPICS:
    assert patiently(lambda name=each_topic: skiff("topic", "create", name, "--partitions", PARTITIONS, "--if-not-exists")[0] == 0)
peers = cluster.peers
load = Load(peers, TOPICS, PARTITIONS, ask_any(peers, "InitProducerId", 1, {"TransactionalId": None})["ProducerId"])
load.start()
clients_go_on("at the start")
check_placement(set(range(RACKS)))

survive_kill("a broker", [17])
survive_kill("the active controller and its rack", nodes_in(rack_of(node_list()["active_controller"])))
survive_kill("two racks", nodes_in(3, 4), keeps_serving=False)
survive_kill("all nodes", list(range(NODES)), keeps_serving=False)
clients_go_on("after the kills")
drain(nodes_in(DRAINED_RACK))
clients_go_on("after the drain")
restart_each()
verifier.finish()
read_everything()
check_end_state()
same("no node has exited by itself", [], [node.name for node in nodes if node.process.poll() is not None])
finish()
