#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""What TLS and ACLs cost, beside Apache Kafka. Prints lines for the results of bench.sh.

  tests/bench/security.py [ROUNDS [MEGABYTES [SYSTEM,...]]]
"""
import contextlib
import glob
import os
import subprocess
import sys
import tempfile
import threading
import time

from apache_kafka import KAFKA_NODE, why_no_kafka
from caller import Caller, tls_context
from node_process import Node
from rig import SERVER, TOOL, certificate, finish, properties, read, tool

DEFAULTS = ["3", "1000", "skiff-fsync,skiff-os,kafka"]
ARGUMENTS = sys.argv[1:] + DEFAULTS[len(sys.argv) - 1:]
ROUNDS, MEGABYTES = map(int, ARGUMENTS[:2])
SYSTEMS = {f"skiff-{policy}": (SERVER, {"log.flush.policy": policy}) for policy in ("fsync", "os")}
SYSTEMS.update({} if why_no_kafka() else {"kafka": (KAFKA_NODE, {})})
SYSTEMS = {name: system for name, system in SYSTEMS.items() if name in ARGUMENTS[2].split(",")}
HANDSHAKES = 2000
BATCHES = {"small": 131072, "large": 900000}  # the size of the other benchmarks, and nearly the largest that Kafka takes
certificate("ca", "/CN=authority")
KEYSTORE = {"ssl.keystore.type": "PEM", "ssl.keystore.location": certificate("node", "/CN=node", "ca")}


def cpu_seconds(node):
    fields = read(f"/proc/{node.process.pid}/stat").rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def cost(node, *command):
    before = cpu_seconds(node)
    status, text = tool(*command)
    assert status == 0, text
    return (cpu_seconds(node) - before) * 1000 / MEGABYTES


def move_records(node, protocol, topic, batch_bytes):
    """The server's CPU s/GB of a produce and of a consume."""
    client = properties("client.properties", {"security.protocol": protocol, **({"ssl.truststore.location": "ca.crt"} if protocol == "SSL" else {})})
    at = ("--bootstrap-server", node.address(protocol), "--command-config", client, "--topic", topic)
    tool("topics", *at, "--create")
    with used_memory(f"{node.name}.data/{topic}-0"):
        produce = cost(node, "producer-perf-test", *at, "--num-records", MEGABYTES * 100, "--record-size", 10000,
                       "--command-property", f"batch.size={batch_bytes}", "--command-property", "linger.ms=50")
    for _ in range(2):  # brings direct writes into the page cache
        subprocess.check_output([os.path.join(os.path.dirname(TOOL), "load"), "consume", node.address("PLAINTEXT"), topic])
    consume = cost(node, "consumer-perf-test", *at, "--num-records", MEGABYTES * 100, "--timeout", 60000)
    tool("topics", *at, "--delete")
    return produce, consume


def shake_hands(node):
    """How many a second, and the server's CPU microseconds for each."""
    context, before, began = tls_context(), cpu_seconds(node), time.monotonic()
    context.set_ecdh_curve("prime256v1")
    for _ in range(HANDSHAKES):
        Caller(node.ports["SSL"], context).ask("ApiVersions", 0, {})
    return HANDSHAKES / (time.monotonic() - began), (cpu_seconds(node) - before) * 1e6 / HANDSHAKES


@contextlib.contextmanager
def used_memory(directory):
    """Lets the log in `directory` grow into pages that were page cache a moment ago, as on a server that has run for a while. A virtual machine
    returns free pages to its host after 2 s and pays for touching them again, so a slow run would cost more for each GB than a quick one."""
    size, is_over = (MEGABYTES + 200) << 20, threading.Event()

    def free_ahead(holes):
        while True:
            written = sum(os.path.getsize(segment) for segment in glob.glob(f"{directory}/*.log"))
            holes.truncate(max(0, size - written - (150 << 20)))
            if is_over.wait(0.05):
                return

    with tempfile.TemporaryFile(dir=".") as holes:
        holes.truncate(size)
        while holes.read(1 << 20):
            pass
        thread = threading.Thread(target=free_ahead, args=(holes,))
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()


def measure(name, node, round_number):
    """Round 0 warms the JVM."""
    figures = {}
    for size, batch_bytes in BATCHES.items():
        for protocol in "PLAINTEXT", "SSL":
            costs = move_records(node, protocol, f"{protocol}-{batch_bytes}-{round_number}", batch_bytes)
            figures[f"{protocol}-{size}-produce"], figures[f"{protocol}-{size}-consume"] = costs
    figures["handshakes-per-s"], figures["handshake-cpu-us"] = shake_hands(node)
    for figure, value in figures.items() if round_number else ():
        print(name, figure, round(value, 3))


nodes = {name: Node(name, {"PLAINTEXT": "PLAINTEXT", "SSL": "SSL"}, {**KEYSTORE, "log.segment.delete.delay.ms": 0, "group.initial.rebalance.delay.ms": 0, **settings}, server=program).start()
         for name, (program, settings) in SYSTEMS.items()}
for number in range(ROUNDS + 1):
    for system, its_node in nodes.items():
        if number or system == "kafka":
            measure(system, its_node, number)
print("skiff-os acl-check-ns", int(subprocess.check_output([os.path.join(os.path.dirname(TOOL), "acl-check")])))
finish()
