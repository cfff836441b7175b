#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""How long acks=all pauses when one of three nodes becomes unhealthy. Prints lines for the results of bench.sh.

  tests/bench/pauses.py [FAULT...]

See --kills in the README.
"""
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from rig import TOOL, eventually, finish
from unhealthy import FAULTS, Health

LIMIT_S = 40  # a pause that does not end counts as this


def measure(fault: str, is_controller: bool) -> dict[str, float]:
    def await_record(led_by: int) -> float:
        eventually(lambda: health.takes_record(led_by, other, 0.1), LIMIT_S)
        return (time.monotonic() - began) * 1000

    def await_producer() -> float:
        try:
            found = re.search(r"(?m)^300 records sent.* ([\d.]+) ms max latency", producer.communicate(timeout=LIMIT_S)[0])
        except subprocess.TimeoutExpired:
            producer.kill()
            found = None
        return float(found[1]) if found else LIMIT_S * 1000

    health = Health(f"{fault}-{is_controller}", {})
    cluster = health.cluster
    sick = (cluster.controller() + (not is_controller)) % 3
    other = (sick + 1) % 3
    command = [TOOL, "producer-perf-test", "--bootstrap-server", cluster.address, "--topic", f"led-by-{sick}", "--num-records", "300",
               "--record-size", "100", "--throughput", "50", "--command-property", "acks=all"]
    if fault in ("stop", "write"):  # the node cannot even close a connection
        command += ["--command-property", "request.timeout.ms=1500", "--command-property", "socket.timeout.ms=1500"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as producer, ThreadPoolExecutor(3) as pool:
        time.sleep(3)  # half of the producer's run
        began = time.monotonic()
        health.afflict(sick, fault)
        pauses = {"leader": pool.submit(await_record, sick)}
        if fault != "clock":  # which refuses records, and delays none
            pauses |= {"follower": pool.submit(await_record, other), "producer": pool.submit(await_producer)}
    cluster.kill()
    return {role: pause.result() for role, pause in pauses.items()}


for kind in sys.argv[1:] or FAULTS:
    with ThreadPoolExecutor(2) as both:
        broker, controller = both.map(measure, (kind, kind), (False, True))
    for role in broker:
        print(f"# {kind}, {role}: {broker[role]:.0f} ms; as the active controller {controller[role]:.0f} ms")
    print(f"skiff-fsync pause-{kind}-ms {max(run.get(role, 0) for run in (broker, controller) for role in ('leader', 'follower')):.0f}")
    if "producer" in broker:
        print(f"skiff-fsync pause-{kind}-producer-ms {max(broker['producer'], controller['producer']):.0f}", flush=True)
finish()
