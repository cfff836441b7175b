"""Skiff's distance from the floors. Each ratio is taken within a round, because the machine's speed changes between rounds."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from figures import Results


@dataclass
class Round:
    results: Results
    number: int

    def get(self, metric: str, system: str = "skiff-fsync") -> float:
        return self.results[system, metric][self.number]

    def floor(self, name: str) -> float:
        return self.get(f"floor-{name}", "floor")

    def lowest_floor(self, name: str) -> float:
        """Among that floor and its variants with other system calls."""
        variants = [self.get(metric, system) for system, metric in self.results if metric.startswith(f"floor-{name}-")]
        return min([self.floor(name), *variants])

    def tls_ratio(self, verb: str, floor: str) -> float:
        added = self.get(f"SSL-large-{verb}") - self.get(f"PLAINTEXT-large-{verb}")
        return added / (self.floor(f"tls-{floor}") - self.floor(floor))

    def reader_ratio(self, system: str) -> float:
        return self.get("beside-consumer-p99-us", system) / self.get("beside-cat-p99-us", system)


TARGETS: list[tuple[str, float, Callable[[Round], float]]] = [
    ("produce, one replica: CPU, to the lowest floor with CRC and flush", 1.4,
     lambda r: r.get("produce-rf1-cpu-s-per-gb") / r.lowest_floor("flushed")),
    ("the same with three replicas", 1.4,
     lambda r: r.get("replicate-rf3-cpu-s-per-gb") / r.lowest_floor("replicate-flushed")),
    ("small requests of 8 producers, `os`: CPU, to the floor", 1.3,
     lambda r: r.get("8-producers-cpu-us", "skiff-os") / r.floor("small-8")),
    ("the same with 1,000 producers", 1.3,
     lambda r: r.get("1000-producers-cpu-us", "skiff-os") / r.floor("small-1000")),
    ("three replicas, one request at a time: p50, to the floors of disk and network", 1.2,
     lambda r: r.get("one-at-a-time-rf3-p50-us") / (r.floor("durable-3") + r.floor("small-trips"))),
    ("the CPU that TLS adds to produce, to what it adds to a bare receiver", 1.5, lambda r: r.tls_ratio("produce", "receive")),
    ("the same for consume and a bare sender", 1.5, lambda r: r.tls_ratio("consume", "send")),
    ("p99 of small writes beside a cold consumer, to that beside `cat`", 1.2, lambda r: r.reader_ratio("skiff-fsync")),
    ("the same with `os`", 1.2, lambda r: r.reader_ratio("skiff-os")),
    ("instructions for a produce", 8200, lambda r: r.get("instructions-produce")),
    ("for a produce with three replicas", 44900, lambda r: r.get("instructions-replicate")),
    ("for a fetch", 11200, lambda r: r.get("instructions-fetch")),
    ("for an offset commit", 14550, lambda r: r.get("instructions-commit")),
]


def measured_targets(results: Results) -> Iterator[tuple[str, float, list[float]]]:
    """The title, the target and the value in each round, for the rows that this run has measured."""
    for title, target, value_in in TARGETS:
        values: list[float] = []
        try:
            while True:
                values.append(value_in(Round(results, len(values))))
        except LookupError:
            if values:
                yield title, target, values
