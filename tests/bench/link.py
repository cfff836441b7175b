#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""What a link costs beside a follower and MirrorMaker 2, its lag, and the time of a promotion.

  tests/bench/link.py [cpu|lag|promotion]...
"""
import atexit
import os
import selectors
import shutil
import statistics
import struct
import subprocess
import sys
import time
from collections.abc import Callable

import kmsg
import wire_cases
from apache_kafka import require_clients
from cluster import Cluster
from cluster_requests import split_batches
from rig import RELEASE_BUILD, ROOT, eventually, finish, read, write
from wire_peer import SCHEMA, header

require_clients("mirror-maker")
LOAD = f"{RELEASE_BUILD}/load"
ROUNDS, MEGABYTES, LAG_SECONDS = 3, 512, 5


def show(name: str, values: list[float]) -> None:
    print(f"{name}: {statistics.median(values):.2f} ({min(values):.2f} to {max(values):.2f})", flush=True)


def cpu_seconds(pid: int) -> float:
    return sum(map(int, read(f"/proc/{pid}/stat").rsplit(")", 1)[1].split()[11:13])) / os.sysconf("SC_CLK_TCK")


def link(target: Cluster, source: Cluster) -> None:
    target.run("link", "create", "bench", "--source", source.address, "--topic", "t")


def await_ready(target: Cluster) -> None:
    assert eventually(lambda: "ready for a promotion" in target.link("status bench"), 300)


def discard(*clusters: Cluster) -> None:
    for cluster in clusters:
        cluster.kill()
        for node in cluster.nodes:
            shutil.rmtree(node.settings["log.dirs"])


def start_mirror_maker(source: Cluster, target: Cluster) -> subprocess.Popen[bytes]:
    settings = read(ROOT + "/deploy/mirror-maker.properties")
    settings = settings.replace("old-host:9092", source.address).replace("new-host:9092", target.address)
    for topics in ["", *"checkpoints.topic. heartbeats.topic. offset-syncs.topic. offset.storage. status.storage. config.storage.".split()]:
        settings += f"{topics}replication.factor=1\n"
    settings += "offset.lag.max=100000\nnew.producer.batch.size=131072\n"
    with open("mirror-maker.log", "wb") as log:
        process = subprocess.Popen(["java", "-Xmx1G", "-cp", ROOT + "/build/compat/mirror-maker/libs/*",
                                    "org.apache.kafka.connect.mirror.MirrorMaker", write("mirror.properties", settings),
                                    "--clusters", "new"], stdout=log, stderr=log)
    atexit.register(process.kill)
    return process


def measure_cpu() -> None:
    """All three copy the same records at the same time. The first round warms the JVM up, and does not count."""
    source, linked, mirrored = Cluster("source", 2).start(), Cluster("linked").start(), Cluster("mirrored").start()
    source.run("topics", "--create", "--topic", "t", "--replica-assignment", "0:1")
    mirrored.create("t")
    link(linked, source)
    mirror_maker = start_mirror_maker(source, mirrored)
    pids = [linked.nodes[0].process.pid, source.nodes[1].process.pid, mirror_maker.pid, mirrored.nodes[0].process.pid]
    rounds = []
    for _ in range(1 + ROUNDS):
        before = [cpu_seconds(pid) for pid in pids]
        subprocess.run([LOAD, "produce", source.nodes[0].address("PLAINTEXT"), "t", "-1", str(MEGABYTES)], check=True, capture_output=True)
        end = source.end("t")
        assert eventually(lambda end=end: linked.end("t") == end, 300)
        after = [cpu_seconds(pid) for pid in pids[:2]]
        assert eventually(lambda end=end: mirrored.end("t") >= end, 300)
        after += [cpu_seconds(pid) for pid in pids[2:]]
        rounds.append([(a - b) * 1024 / MEGABYTES for a, b in zip(after, before, strict=True)])
    for i, name in enumerate(["link", "follower", "MirrorMaker", "MirrorMaker's destination"]):
        show(f"CPU s/GB, {name}", [costs[i] for costs in rounds[1:]])
    show("link / follower (target 1.2)", [costs[0] / costs[1] for costs in rounds[1:]])
    show("link / MirrorMaker with its destination (target 0.2)", [costs[0] / sum(costs[2:]) for costs in rounds[1:]])
    mirror_maker.kill()
    discard(source, linked, mirrored)


class Reader:
    """Notes when each offset can be read."""

    def __init__(self, cluster: Cluster) -> None:
        self.peer = cluster.peers[cluster.partitions("t")[0]["LeaderId"]]
        self.socket, self.start = self.peer.connect(), cluster.end("t")
        self.input = self.socket.makefile("rb")
        self.times: list[float] = []
        self.request()

    def request(self) -> None:
        fetch = wire_cases.fetch(None, 10, "t", self.start + len(self.times), wait_ms=200)
        frame = header("Fetch", 10) + kmsg.encode(SCHEMA["FetchRequest"], 10, fetch)
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def receive(self) -> None:
        response = self.peer.read("Fetch", 10, self.input.read(int.from_bytes(self.input.read(4), "big")))
        for after, _ in split_batches(response["Responses"][0]["Partitions"][0]["Records"]):
            self.times += [time.monotonic()] * (after - self.start - len(self.times))
        self.request()


def lags_ms(source: Cluster, target: Cluster) -> list[float]:
    first, second = Reader(source), Reader(target)
    command = [LOAD, "latency", source.nodes[0].address("PLAINTEXT"), "t", "1000", str(LAG_SECONDS)]
    with selectors.DefaultSelector() as selector, subprocess.Popen(command, stdout=subprocess.DEVNULL) as load:
        for reader in (first, second):
            selector.register(reader.socket, selectors.EVENT_READ, reader)
        while load.poll() is None or min(len(first.times), len(second.times)) < source.end("t") - first.start:
            for key, _ in selector.select():
                key.data.receive()
    return sorted((late - early) * 1000 for early, late in zip(first.times, second.times, strict=True))


def linked_pair(partitions: int) -> tuple[Cluster, Cluster]:
    source, target = Cluster("source").start(), Cluster("target", 3).start()
    source.create("t", partitions=partitions)
    subprocess.run([LOAD, "touch", source.address, "t", str(partitions)], check=True, capture_output=True)
    source.commit("group", "t", 1)
    link(target, source)
    await_ready(target)
    return source, target


def measure_lag() -> None:
    source, target = linked_pair(1)
    rounds = [lags_ms(source, target) for _ in range(ROUNDS)]
    show("lag at 1,000 records/s, p50 in ms", [lags[len(lags) // 2] for lags in rounds])
    show("p99 (target 100)", [lags[len(lags) * 99 // 100] for lags in rounds])
    discard(source, target)


def time_promotion() -> float:
    source, target = linked_pair(1000)
    began = time.monotonic()
    target.run("link", "promote", "bench")
    seconds = time.monotonic() - began
    discard(source, target)
    return seconds


def measure_promotion() -> None:
    show("promotion of 1,000 partitions with three replicas, s (target 2)", [time_promotion() for _ in range(ROUNDS)])


PARTS: dict[str, Callable[[], None]] = {"cpu": measure_cpu, "lag": measure_lag, "promotion": measure_promotion}
for part in sys.argv[1:] or PARTS:
    PARTS[part]()
finish()
