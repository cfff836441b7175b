"""The faults of the soak. Each returns when it is over; Site.recover() then starts what it has left down."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import rig
from processes import Machine, Problem, Site, run, terminate, wait_for


@dataclass
class Target:
    cluster: Site
    node: Machine
    seconds: float

    def others(self) -> list[Machine]:
        return [node for node in self.cluster.nodes if node is not self.node]


Fault = Callable[[Target], None]


def kill_node(target: Target) -> None:
    target.node.kill()
    time.sleep(target.seconds)


def kill_twice(target: Target) -> None:
    """The second kill comes while the node recovers its logs or catches up."""
    kill_node(target)
    target.node.ensure_running()
    time.sleep(target.seconds / 20)
    target.node.kill()


def kill_others(target: Target) -> None:
    for node in target.others():
        node.kill()
    time.sleep(target.seconds)


def kill_all(target: Target) -> None:
    target.node.kill()
    kill_others(target)


def restart_node(target: Target) -> None:
    target.node.stop()
    time.sleep(target.seconds)


def wipe_disk(target: Target) -> None:
    kill_node(target)
    shutil.rmtree(target.node.settings["log.dirs"])


def delete_segments(target: Target) -> None:
    """The node loses its records, but keeps its identity and metadata."""
    restart_node(target)
    for marker in Path(target.node.volume).rglob("partition.metadata"):
        for segment in marker.parent.glob("*.log"):
            segment.unlink()
    for checkpoint in Path(target.node.volume).rglob("*-checkpoint"):
        checkpoint.unlink()


@contextlib.contextmanager
def paused(process: subprocess.Popen[bytes]) -> Iterator[None]:
    process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


def pause_node(target: Target) -> None:
    with paused(target.node.process):
        time.sleep(target.seconds)


def pause_store(target: Target) -> None:
    with paused(target.cluster.store.process):
        time.sleep(target.seconds)


def kill_during_upload(target: Target) -> None:
    """The store finds the requests of a dead leader in its sockets, along with those of the next leader."""
    with paused(target.cluster.store.process):
        time.sleep(target.seconds / 2)
        target.node.kill()
        time.sleep(target.seconds / 2)


def restart_store(target: Target) -> None:
    terminate(target.cluster.store.process, 15)


def cut_off_node(target: Target) -> None:
    run("ip", "link", "set", f"port{target.node.id}", "nomaster")
    time.sleep(target.seconds)
    run("ip", "link", "set", f"port{target.node.id}", "master", "bridge0")


def cut_between_others(target: Target) -> None:
    """Two nodes lose each other, while the third node and the clients reach both."""

    def isolate(state: str) -> None:
        for node in target.others():
            run("ip", "link", "set", f"port{node.id}", "type", "bridge_slave", "isolated", state)

    isolate("on")
    time.sleep(target.seconds)
    isolate("off")


def fill_disk(target: Target) -> None:
    filler = Path(target.node.volume, "filler")
    # ext4 keeps the blocks that it had allocated when the space ran out.
    with filler.open("wb") as file, contextlib.suppress(OSError):
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(filler).total)
    free = shutil.disk_usage(filler).free
    time.sleep(target.seconds)
    filler.unlink()
    if free > 8 << 20:
        raise Problem(f"the disk was not filled: {free} bytes stayed free")


def reassign(target: Target) -> None:
    """Takes the node's replicas away and gives them back, so that it starts them from the store."""
    cluster = target.cluster
    partitions = list(cluster.end_offsets())

    def move_to(nodes: list[Machine]) -> None:
        ids = [node.id for node in nodes]
        moves = [{"topic": topic, "partition": p, "replicas": ids[p % len(ids) :] + ids[: p % len(ids)]} for topic, p in partitions]
        plan = rig.write("plan.json", json.dumps({"version": 1, "partitions": moves}))
        wait_for(lambda: cluster.tool("reassign-partitions", "--execute", "--additional", "--reassignment-json-file", plan))

    move_to(target.others())
    time.sleep(target.seconds)
    move_to(cluster.nodes)


# These end the process of their node, or delete its files.
RESETTING: list[Fault] = [kill_node, kill_twice, kill_during_upload, restart_node, reassign]
# With the right node as their target, these leave one node's process and all disks in place.
SPARING: list[Fault] = [*RESETTING, kill_others, pause_node, pause_store, restart_store, cut_off_node, cut_between_others, fill_disk]
ALL: list[Fault] = [*SPARING, kill_all, wipe_disk, delete_segments]
