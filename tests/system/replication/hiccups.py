#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Processes and disks hang for a while, and come back. That costs no record and no replica, and needs no operator.
The arguments name cases of hiccups.py; without any, all run.

Each case has a cluster of its own, and yields its checks as name, expected value and actual value.
"""

import contextlib
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from node_process import Node
from rig import eventually, finish, require_programs, same, write
from unhealthy import IDS, PROTOCOLS, Health, preload_faults
from wire_cases import batch

require_programs("kcat")
SMALL = {"log.journal.bytes": 1048576}
# On a busy machine a hiccup could outlast the session, and then Kafka loses records, too.
PATIENT = {**SMALL, "broker.session.timeout.ms": 600000, "replica.lag.time.max.ms": 600000, "log.flush.stall.ms": 600000}


def numbers_in(cluster, topic, *options):
    """A broker that fears its demotion disconnects its clients, and kcat may give up then."""
    command = ["kcat", "-q", "-b", cluster.address, "-C", "-e", "-t", topic, *options]
    for _ in range(3):
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        if done.returncode == 0:
            return [int(line) for line in done.stdout.split()]
        print(f"kcat has failed: {done.stderr}", file=sys.stderr)
    raise AssertionError(f"kcat cannot read {topic}")


@contextlib.contextmanager
def sending(send):
    """Calls `send` with 0, 1, 2 and so on. The list that it gives has the numbers for which that returned true."""
    sent, is_over = [], threading.Event()

    def send_all():
        number = 0
        while not is_over.wait(0.02):
            with contextlib.suppress(OSError):
                if send(number):
                    sent.append(number)
            number += 1

    thread = threading.Thread(target=send_all)
    thread.start()
    try:
        yield sent
    finally:
        is_over.set()
        thread.join()


def await_more(sent):
    wanted = len(sent) + 5
    assert eventually(lambda: len(sent) >= wanted), "no more records are taken"


def acks_one(name, fault):
    """The producer stays with the leader that it knows, as a real one does until it gets an error."""
    health = Health(name, PATIENT, has_proxies=fault != "flush")
    cluster = health.cluster
    sick, other = (cluster.controller() + 1) % 3, cluster.controller()
    cluster.create_on("quick", sick, *set(IDS) - {sick})

    def send(number):
        records = batch([b"%d" % number], timestamp=int(time.time() * 1000))
        data = [{"Name": "quick", "PartitionData": [{"Index": 0, "Records": records}]}]
        response = health.ask(sick, "Produce", 9, {"TransactionalId": None, "Acks": 1, "TimeoutMs": 30000, "TopicData": data}, 0.1)
        return response["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0

    with sending(send) as acknowledged:
        await_more(acknowledged)
        if fault == "stop":  # The followers have lagged for a moment, as they often do under load.
            health.afflict(sick, "inbound")
            time.sleep(0.3)
        health.afflict(sick, fault)
        yield "its partition without acks=1 moves", True, eventually(lambda: health.partition(sick, other)["LeaderId"] != sick)
        time.sleep(1)  # The hiccup outlasts the demotion.
        health.heal()
        yield "it leads that again", True, eventually(health.is_whole)
    assert eventually(lambda: len(health.partition_of("quick", sick)["IsrNodes"]) == 3)
    eventually(lambda: set(acknowledged) <= set(numbers_in(cluster, "quick")))
    yield "no acknowledged record is lost", 0, len(set(acknowledged) - set(numbers_in(cluster, "quick")))
    cluster.kill()


def follower(name):
    """Each relapse doubles the time for which a broker may not lead. After the sixth that is 160 s."""
    health = Health(name, {**PATIENT, "min.insync.replicas": None}, has_proxies=False)
    cluster = health.cluster
    watcher, leader, sick = ((cluster.controller() + step) % 3 for step in IDS)
    cluster.create_on("pair", leader, sick)

    def is_in_sync():
        return sick in health.partition(watcher, watcher)["IsrNodes"]

    def pause():
        assert eventually(is_in_sync)
        health.afflict(sick, "stop")
        assert eventually(lambda: not is_in_sync())

    for _ in range(6):
        pause()
        health.heal()
    yield "after six pauses it rejoins an ISR of three without that wait", True, eventually(is_in_sync)
    pause()
    yield "it stays in an ISR of two", {leader, sick}, set(health.partition_of("pair", watcher)["IsrNodes"])
    cluster.nodes[leader].abandon()
    health.heal()
    yield "and takes over from a leader that dies", True, eventually(lambda: health.partition_of("pair", watcher)["LeaderId"] == sick)
    cluster.kill()


def overload(name):
    """Three of five nodes stand still, so a fourth must fear its demotion and sends its clients away. Its follower flushes slowly, so some
    requests are always stored and not yet answered. kcat has librdkafka's defaults, without idempotence."""
    settings = {**PATIENT, "broker.demotion.timeout.ms": 3000}
    health = Health(name, settings, has_proxies=False)
    cluster = health.cluster
    for i in (3, 4):
        preload_faults(cluster.add_broker(Node(f"{name}-{i}", PROTOCOLS, settings, node_id=i))).start()
    leader, slow = cluster.nodes[3:]
    cluster.create_on("once", 3, 4)
    write(slow.name + ".fault", "fdatasync -200 .data/")
    command = ["kcat", "-q", "-E", "-b", leader.address("CLIENT"), "-P", "-t", "once"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0) as producer:
        with sending(lambda number: producer.stdin.write(b"%02000d\n" % number)) as sent:  # kcat would hold shorter lines back.
            assert eventually(lambda: numbers_in(cluster, "once", "-c1"))
            for i in IDS:
                health.afflict(i, "stop")
            yield "the leader disconnects its clients", True, eventually(lambda: "clients are disconnected" in leader.log())
            await_more(sent)
            health.heal()
    yield "the producer succeeds", 0, producer.returncode
    stored = numbers_in(cluster, "once")
    yield "no record is lost", set(), set(sent) - set(stored)
    yield "none is stored twice", 0, len(stored) - len(set(stored))
    cluster.kill()


def slow_leader(name, files):
    """The leader's flushes take so long that it is demoted, while its followers have the batches that it has not acknowledged."""
    health = Health(name, SMALL, has_proxies=False)
    cluster = health.cluster
    sick = (cluster.controller() + 1) % 3
    topic = f"led-by-{sick}"
    command = ["kcat", "-q", "-E", "-b", cluster.address, "-P", "-t", topic]
    with (
        subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0) as producer,
        sending(lambda number: producer.stdin.write(b"%02000d\n" % number)) as sent,
    ):
        assert eventually(lambda: numbers_in(cluster, topic, "-c1"))
        write(cluster.nodes[sick].name + ".fault", f"fdatasync -1500 .data/{files}")
        yield "the leader is demoted", True, eventually(lambda: f"broker {sick} is demoted" in cluster.logs())
        count = len(sent)
        yield "the producer goes on", True, eventually(lambda: numbers_in(cluster, topic, "-o-1", "-c1") > [count])
        health.heal()
    stored = numbers_in(cluster, topic)
    yield "each record is stored once", sorted(sent), sorted(stored)
    cluster.kill()


def storage(name, has_spare_disks):
    health = Health(name, SMALL, has_proxies=False, has_spare_disks=has_spare_disks)
    cluster = health.cluster

    def takes_records():
        return all(health.takes_record(i, i) for i in IDS)

    assert eventually(takes_records)
    for i in IDS:
        health.afflict(i, "flush")
    for i in IDS:
        with contextlib.suppress(OSError):
            health.takes_record(i, i, 0.2)
    time.sleep(12)  # The disks hang for longer than log.flush.stall.ms and broker.session.timeout.ms.
    yield "each node reports its disk", True, eventually(lambda: all("log.flush.stall.ms" in node.log() for node in cluster.nodes))
    health.heal()
    yield "all partitions take records again", True, eventually(takes_records)
    yield "no node has exited", [None] * 3, [node.process.poll() for node in cluster.nodes]
    yield "all replicas are in sync", True, eventually(lambda: all(len(health.partition(i, i)["IsrNodes"]) == 3 for i in IDS))
    cluster.kill()


CASES = {
    "follower": follower,
    "storage": partial(storage, has_spare_disks=False),
    "storage-jbod": partial(storage, has_spare_disks=True),
    "overload": overload,
    "slow-journal": partial(slow_leader, files="skiff.journal"),
    "slow-disk": partial(slow_leader, files=""),
    **{f"acks-one-{fault}": partial(acks_one, fault=fault) for fault in ("stop", "flush", "proxy")},
}
names = sys.argv[1:] or list(CASES)
with ThreadPoolExecutor(4) as pool:
    for case, checks in zip(names, pool.map(lambda name: list(CASES[name](name)), names), strict=True):
        for title, expected, actual in checks:
            same(f"{case}: {title}", expected, actual)
finish()
