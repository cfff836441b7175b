#!/usr/bin/env python3
"""Judges the samples of a soak, and reports in TAP.

    samples.py build/soak/RUN/samples.jsonl

Each line has `time`, `phase`, the name of the `spared` node, and the measurements of each node and of the store, if they answered.
"""

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import Any

Sample = dict[str, Any]
Verdict = tuple[bool, str]

NODES = ("node0", "node1", "node2")
LAST_PHASE_MIN_S = 20 * 60
TIERING_PHASE_MIN_S = 5 * 60  # after all nodes restart, uploads pause for 30 s
QUARTER_MIN_SAMPLES = 10
# Growth that counts as noise: a fraction of the earlier value or an amount, whichever is larger.
NOISE = {
    "heap_bytes": (0, 1536 << 10),
    "memory_bytes": (0.25, 2 << 20),
    "descriptors": (0, 8),
    "threads": (0, 2),
    "disk_bytes": (0.1, 2 << 20),
    "files": (0.05, 15),
}
# These pools start threads on demand, so their size follows the load. A node of the soak has three loops, of which two are shards.
LOOP_POOLS = {"commit": 32, "journal": 4, "read": 2, "work": 9, "chore": 4, "resolve": 4, "handshake": 2, "download": 2}
POOL_LIMITS = {f"threads_{name}": 3 * limit for name, limit in LOOP_POOLS.items()} | {"threads_store-copy": 20, "threads_store-read": 20}
STORE_THREAD_DESCRIPTORS = 3  # its connection, and libcurl's pair of sockets
ACTIVE_CONTROLLER_DESCRIPTORS = 10  # the connections of the brokers
# Each segment of the Raft log reserves 2 MiB, and so does the next one. Whether a snapshot has freed the older of two is chance.
RAFT_RESERVED_LIMIT = 6 << 20


def judged_value(values: dict[str, float], measure: str) -> float:
    """Leaves out what comes and goes with the load or with the node's role, but only up to its limit."""
    expected = {
        "descriptors": STORE_THREAD_DESCRIPTORS * (values.get("threads_store-copy", 0) + values.get("threads_store-read", 0))
        + ACTIVE_CONTROLLER_DESCRIPTORS * values.get("active_controller", 0),
        "threads": sum(min(values.get(pool, 0), limit) for pool, limit in POOL_LIMITS.items()),
        "disk_bytes": min(values.get("raft_reserved_bytes", 0), RAFT_RESERVED_LIMIT),
    }
    return values[measure] - expected.get(measure, 0)


def judge_series(samples: list[Sample], source: str, measure: str) -> Verdict:
    """Compares the medians of the second and the last quarter. In the first quarter caches fill; medians ignore the peaks of faults."""
    size = len(samples) // 4
    quarters = samples[size : 2 * size], samples[-size:]
    early, late = ([judged_value(sample[source], measure) for sample in part if source in sample] for part in quarters)
    name = f"{measure} of {source} is flat"
    if min(len(early), len(late)) < QUARTER_MIN_SAMPLES:
        return False, f"{name}: only {len(early)} and {len(late)} samples, and each quarter needs {QUARTER_MIN_SAMPLES}"
    # The heap is lowest when the load pauses, which it does in both quarters.
    before, after = (min(early), min(late)) if measure == "heap_bytes" else (median(early), median(late))
    fraction, amount = NOISE[measure]
    limit = before + max(before * fraction, amount)
    return 0 < after <= limit, f"{name}: {before:,.0f}, then {after:,.0f} (limit {limit:,.0f})"


def judge_growth(samples: list[Sample]) -> Iterator[Verdict]:
    last = [sample for sample in samples if sample["phase"] == "last"]
    if not last:
        yield False, "the last phase has samples"
        return
    spared = last[0]["spared"]
    yield len({sample[spared]["pid"] for sample in last if spared in sample}) == 1, f"{spared} was one process throughout the last phase"
    if (seconds := last[-1]["time"] - last[0]["time"]) < LAST_PHASE_MIN_S:
        yield True, f"resource use is flat # SKIP the last phase took {seconds} s, and a trend needs {LAST_PHASE_MIN_S} s"
        return
    for measure in ("heap_bytes", "memory_bytes", "descriptors", "threads"):
        yield judge_series(last, spared, measure)
    for source in (*NODES, "store"):
        for measure in ("disk_bytes", "files"):
            yield judge_series(last, source, measure)


def increase(samples: list[Sample], counter: str) -> float:
    """The sum over all processes, since a restart resets a counter."""
    values: dict[tuple[str, int], list[float]] = {}
    for sample in samples:
        for node in sample.keys() & NODES:
            values.setdefault((node, sample[node]["pid"]), []).append(sample[node].get(counter, 0))
    return sum(max(series) - series[0] for series in values.values())


def judge_tiering(samples: list[Sample]) -> Iterator[Verdict]:
    """Looks at the second half of each phase, to notice tiering that started and then got stuck."""
    for phase in ("tsan", "last"):
        part = [sample for sample in samples if sample["phase"] == phase]
        for counter in ("tier_copied_bytes_total", "tier_fetched_bytes_total"):
            amount = increase(part[len(part) // 2 :], counter)
            name = f"{counter} rises in the second half of phase {phase}"
            if amount == 0 and part and part[-1]["time"] - part[0]["time"] < TIERING_PHASE_MIN_S:
                yield True, f"{name} # SKIP the phase took less than {TIERING_PHASE_MIN_S} s"
            else:
                yield amount > 0, f"{name}: by {amount:,.0f}"


def judge(samples: list[Sample]) -> list[Verdict]:
    return [*judge_tiering(samples), *judge_growth(samples)]


def load(path: str) -> list[Sample]:
    return [json.loads(line) for line in Path(path).read_text(encoding="utf-8").splitlines()]


def report(verdicts: list[Verdict]) -> int:
    for is_good, text in verdicts:
        print(f"{'ok' if is_good else 'not ok'} - {text}")
    return 0 if all(is_good for is_good, _ in verdicts) else 1


if __name__ == "__main__":
    sys.exit(report(judge(load(sys.argv[1]))) if len(sys.argv) == 2 else __doc__)
