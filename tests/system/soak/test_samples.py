#!/usr/bin/env python3
"""The soak's judge on made-up samples: it must pass noise, and fail each kind of leak."""

import sys
from collections.abc import Callable, Iterator

sys.dont_write_bytecode = True
from samples import NODES, Sample, Verdict, judge, report  # noqa: E402

MIB = 1 << 20
STEADY = {"pid": 7, "heap_bytes": 6 * MIB, "memory_bytes": 20 * MIB, "descriptors": 90, "threads": 12, "disk_bytes": 30 * MIB, "files": 200}


def made_up(source: str = "node0", **added: Callable[[float], float]) -> list[Sample]:
    """Two phases of 44 minutes. In the last, each function of the minute is added to that measure of `source`."""
    samples: list[Sample] = []
    for phase in ("tsan", "last"):
        for second in range(0, 44 * 60, 10):
            values = STEADY | {"tier_copied_bytes_total": second / 60, "tier_fetched_bytes_total": second / 60}
            sample: Sample = {"time": second, "phase": phase, "spared": "node0"} | {name: dict(values) for name in (*NODES, "store")}
            if phase == "last":
                sample[source] |= {measure: values.get(measure, 0) + add(second / 60) for measure, add in added.items()}
            samples.append(sample)
    return samples


def expect(name: str, samples: list[Sample], *failures: str) -> Verdict:
    failed = [text for is_good, text in judge(samples) if not is_good or "SKIP" in text]
    is_right = len(failed) == len(failures) and all(part in text for part, text in zip(failures, failed, strict=True))
    return is_right, name if is_right else f"{name}\n# got {failed}"


def cases() -> Iterator[Verdict]:
    yield expect("steady use passes", made_up())
    yield expect("a cache that fills at first passes", made_up(memory_bytes=lambda m: min(m, 10) * MIB))
    yield expect("a sawtooth passes", made_up(disk_bytes=lambda m: m % 2 * 5 * MIB))
    yield expect("a peak at the end passes", made_up(descriptors=lambda m: 500 * (m > 42)))
    yield expect("100 KiB of heap a minute fail", made_up(heap_bytes=lambda m: m * 102400), "heap_bytes of node0")
    yield expect("a heap that grows only under load passes", made_up(heap_bytes=lambda m: m * MIB * (int(m) not in (16, 38))))
    yield expect("a heap that is not measured fails", made_up(heap_bytes=lambda _: -6 * MIB), "heap_bytes of node0")
    yield expect("500 KiB of other memory a minute fail", made_up(memory_bytes=lambda m: m * 512000), "memory_bytes of node0")
    yield expect("a descriptor every other fault fails", made_up(descriptors=lambda m: m // 2), "descriptors of node0")
    filling = {"threads": lambda m: m // 3, "threads_store-read": lambda m: m // 3}
    yield expect("the connections of new threads pass", made_up(descriptors=lambda m: m // 3 * 3, **filling))
    yield expect("a leak beside them fails", made_up(descriptors=lambda m: m // 3 * 3 + m // 2, **filling), "descriptors of node0")
    elected = {"active_controller": lambda m: m > 30}
    yield expect("the connections of a new active controller pass", made_up(descriptors=lambda m: 10 * (m > 30), **elected))
    yield expect("a leak beside those fails", made_up(descriptors=lambda m: 10 * (m > 30) + m // 2, **elected), "descriptors of node0")
    deposed = made_up(descriptors=lambda m: 10, active_controller=lambda m: m < 30)
    yield expect("connections that outlast the role fail", deposed, "descriptors of node0")
    yield expect("a thread every fifth fault fails", made_up(threads=lambda m: m // 5), "threads of node0")
    yield expect("a pool that fills passes", made_up(threads=lambda m: m, threads_commit=lambda m: m))
    yield expect("a pool beyond its limit fails", made_up(threads=lambda m: 3 * m, threads_commit=lambda m: 3 * m), "threads of node0")
    yield expect("a leak that starts late fails", made_up(heap_bytes=lambda m: (max(m - 34, 0) + 9 * (int(m) % 22 != 16)) * MIB), "heap")
    yield expect("a leak under a sawtooth fails", made_up("node2", disk_bytes=lambda m: (m % 2 * 5 + m / 4) * MIB), "disk_bytes of node2")
    rolled = made_up(disk_bytes=lambda m: (m > 30) * 4 * MIB, raft_reserved_bytes=lambda m: (2 + (m > 30) * 4) * MIB)
    yield expect("the space that Raft segments reserve passes", rolled)
    kept = made_up(disk_bytes=lambda m: m // 5 * 2 * MIB, raft_reserved_bytes=lambda m: m // 5 * 2 * MIB)
    yield expect("Raft segments that are never deleted fail", kept, "disk_bytes of node0")
    yield expect("a store that grows fails", made_up("store", disk_bytes=lambda m: m * MIB), "disk_bytes of store")
    yield expect("an empty object a minute fails", made_up("store", files=lambda m: m), "files of store")
    yield expect("a leak that a restart hides fails", made_up(memory_bytes=lambda m: m % 22 * MIB, pid=lambda m: m // 22), "one process")
    yield expect("a short run is skipped, not passed", made_up()[:-200], "SKIP")
    yield expect("no samples fail", [], *["rises"] * 4, "has samples")

    samples = made_up()
    for sample in samples[-60:]:
        del sample["store"]
    yield expect("a series that ends early fails", samples, "store is flat: only", "store is flat: only")

    for counter in ("tier_copied_bytes_total", "tier_fetched_bytes_total"):
        samples = made_up()
        for sample in samples[-150:]:
            for node in NODES:
                sample[node][counter] = 19
        yield expect(f"{counter} that gets stuck fails", samples, counter)


sys.exit(report(list(cases())))
