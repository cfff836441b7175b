#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Each kind of unhealthy node is demoted, is not fenced, and leads again later. It is the active controller, or with --broker another node.

Sessions outlast the test, so only a demotion can move anything.
"""
import sys
from concurrent.futures import ThreadPoolExecutor

from rig import check, eventually, finish
from unhealthy import FAULTS, IDS, PROXY_FAULTS, Health

SETTINGS = {"broker.session.timeout.ms": 600000, "replica.lag.time.max.ms": 600000, "log.flush.stall.ms": 600000,
            "log.journal.bytes": 1048576}
FINDINGS = {"flush": "a flush takes longer", "clock": "its clock is behind"}


def run(fault: str) -> dict[str, object]:
    health = Health(fault, SETTINGS, has_proxies=fault in PROXY_FAULTS)
    cluster = health.cluster
    sick = (cluster.controller() + ("--broker" in sys.argv)) % 3
    other = (sick + 1) % 3
    finding = FINDINGS.get(fault, "it is silent")
    health.afflict(sick, fault)
    results = {
        "all partitions take records": eventually(lambda: all(health.takes_record(i, other) for i in IDS)),
        "another node leads": eventually(lambda: health.partition(sick, other)["LeaderId"] != sick),
        "the log says why": f"broker {sick} is demoted: 2 of 2 neighbours report that {finding}" in cluster.logs(),
        "the metric counts it": eventually(
            lambda: "\nskiff_demoted_brokers 1\n" in cluster.http("/metrics", cluster.nodes[cluster.controller()])
        ),
    }
    health.heal()
    results["healed, it is in sync and leads again"] = eventually(health.is_whole)
    results["it was never fenced"] = f"broker {sick} is fenced" not in cluster.logs()
    cluster.kill()
    return results


with ThreadPoolExecutor(3) as pool:
    for kind, outcome in zip(FAULTS, pool.map(run, FAULTS), strict=True):
        for name, is_good in outcome.items():
            check(f"{kind}: {name}", is_good)
finish()
