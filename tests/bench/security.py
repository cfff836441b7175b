"""See security.sh."""
import collections
import os
import statistics
import subprocess
import sys
import tempfile
import time

from caller import Caller, tls_context
from rig import SERVER, TOOL, Node, certificate, properties, read, tool

ROUNDS, MEGABYTES = map(int, sys.argv[4:6])
SYSTEMS = {"Skiff": (SERVER, {"log.flush.policy": "os"}), **{"Kafka": (program, {}) for program in sys.argv[6:]}}
HANDSHAKES = 2000
certificate("ca", "/CN=authority")
KEYSTORE = {"ssl.keystore.type": "PEM", "ssl.keystore.location": certificate("node", "/CN=node", "ca")}
results = collections.defaultdict(lambda: collections.defaultdict(list))


def cpu_seconds(node):
    fields = read(f"/proc/{node.process.pid}/stat").rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def cost(node, *command):
    before = cpu_seconds(node)
    status, text = tool(*command)
    assert status == 0, text
    return (cpu_seconds(node) - before) * 1000 / MEGABYTES


def move_records(node, protocol, topic):
    """The server's CPU s/GB of a produce and of a consume."""
    client = properties("client.properties", {"security.protocol": protocol, **({"ssl.truststore.location": "ca.crt"} if protocol == "SSL" else {})})
    at = ("--bootstrap-server", node.address(protocol), "--command-config", client, "--topic", topic)
    tool("topics", *at, "--create")
    touch_memory()
    produce = cost(node, "producer-perf-test", *at, "--num-records", MEGABYTES * 100, "--record-size", 10000,
                   "--command-property", "batch.size=900000", "--command-property", "linger.ms=50")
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


def touch_memory():
    """Turns the free memory into page cache, as bench.sh does and for its reason. It must stay page cache: a virtual machine returns free pages
    to its host after 2 s, so a run that lasts longer would pay for them, and a shorter one would not."""
    free_mb = int(read("/proc/meminfo").split("MemFree:")[1].split()[0]) // 1024
    with tempfile.NamedTemporaryFile(prefix="holes-", dir=".", delete=False) as holes:
        holes.truncate(free_mb << 20)
        while holes.read(1 << 20):
            pass


def measure(name, node, round_number):
    """Round 0 warms the page cache and the JVM."""
    figures = {}
    for protocol, words in (("PLAINTEXT", "without TLS"), ("SSL", "with TLS")):
        figures[f"produce {words}, CPU s/GB"], figures[f"consume {words}, CPU s/GB"] = move_records(node, protocol, f"{protocol}-{round_number}")
    figures["full handshakes/s, one client"], figures["server CPU of one, µs"] = shake_hands(node)
    for figure, value in figures.items() if round_number else ():
        results[figure][name].append(value)


def spread(values):
    digits = 2 if max(values) < 20 else 0
    return f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f}-{max(values):.{digits}f})"


nodes = {name: Node(name, {"PLAINTEXT": "PLAINTEXT", "SSL": "SSL"}, {**KEYSTORE, "log.segment.delete.delay.ms": 0, **settings}, server=program).start()
         for name, (program, settings) in SYSTEMS.items()}
for number in range(ROUNDS + 1):
    for system, its_node in nodes.items():
        measure(system, its_node, number)
print("| |", " | ".join(nodes), "|\n|---|" + "--:|" * len(nodes))
for row, columns in results.items():
    print(f"| {row} |", " | ".join(map(spread, columns.values())), "|")
checks = [int(subprocess.check_output([os.path.join(os.path.dirname(TOOL), "acl-check")])) for _ in range(ROUNDS)]
print(f"| one check among 10,000 ACLs, ns | {spread(checks)} |" + " |" * (len(nodes) - 1))
