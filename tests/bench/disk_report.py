"""The tables of disks.py, for report.py. Each ratio is taken within a round."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product
from statistics import median

from disk_rows import DISKS, RECORD_BYTES, ROWS, SYSTEMS, metric_of
from figures import Results, format_cell

THROUGHPUT_LEAST, WRITTEN_TWICE_LEAST, BASELINE_LEAST, KAFKA_LEAST = 0.7, 0.45, 0.9, 1.0
LATENCY_MOST = {"p50-us": 1.25, "p99-us": 2.0, "first-p50-us": 1.25, "first-p99-us": 2.0}
TRANSACTION_FLUSHES_MOST = 4
WRITTEN_TWICE_BYTES_MAX = 65536
BANDWIDTH_LIMIT_SHARE = 0.8  # a floor that uses so much of the device's bandwidth is limited by it
TITLES = {
    "per-s": "throughput",
    "p50-us": "p50",
    "p99-us": "p99",
    "first-p50-us": "first second's p50",
    "first-p99-us": "first second's p99",
}


@dataclass(frozen=True)
class Measured:
    """One row on one kind of cluster. Each figure has a value for each round, or none."""

    results: Results
    disk: str
    nodes: int
    row: str

    def get(self, system: str, figure: str, factor: float = 1) -> list[float]:
        return [value * factor for value in self.results.get((system, metric_of(self.disk, self.nodes, self.row, figure)), [])]

    def for_each(self, system: str, figure: str, factor: float = 1) -> list[float]:
        return divide(self.get(system, figure, factor), self.get(system, "count"))

    def ratio(self, figure: str, system: str, other: str) -> list[float]:
        return divide(self.get(system, figure), self.get(other, figure))

    def is_overloaded(self) -> bool:
        return any(share > 0.5 for share in divide(self.get("floor", "rate"), self.get("floor", "capacity")))

    def is_written_twice_at_the_limit(self) -> bool:
        speeds = self.get("floor", "per-s", RECORD_BYTES)
        is_limited = bool(speeds) and median(speeds) >= BANDWIDTH_LIMIT_SHARE * DISKS[self.disk]
        return is_limited and 0 < ROWS[self.row].batch_bytes <= WRITTEN_TWICE_BYTES_MAX


@dataclass(frozen=True)
class Target:
    title: str
    values: list[float]
    bound: float
    is_least: bool = False


def divide(these: list[float], those: list[float]) -> list[float]:
    return [this / that for this, that in zip(these, those, strict=False)]


def cells_of(m: Measured, system: str) -> dict[str, list[float]]:
    is_bulk = ROWS[m.row].batch_bytes > 0
    return {
        "MB/s": m.get(system, "per-s", RECORD_BYTES / 1e6) if is_bulk else [],
        "a second": [] if is_bulk else m.get(system, "per-s"),
        **{f"{TITLES[figure]}, ms": m.get(system, figure, 1e-3) for figure in LATENCY_MOST},
        "CPU s/GB": m.for_each(system, "cpu-s", 1e9 / RECORD_BYTES) if is_bulk else [],
        "writes": m.get(system, "writes"),
        "MB written": m.get(system, "bytes", 1e-6),
        "flushes": m.get(system, "flushes"),
        "bytes for each byte": m.for_each(system, "bytes", 1 / RECORD_BYTES) if is_bulk else [],
        "flushes for each": [] if is_bulk else m.for_each(system, "flushes"),
    }


def targets_of(m: Measured) -> Iterator[Target]:
    work = ROWS[m.row].work
    if work != "paced":
        least = WRITTEN_TWICE_LEAST if m.is_written_twice_at_the_limit() else THROUGHPUT_LEAST
        yield Target("throughput, to the floor", m.ratio("per-s", "skiff-fsync", "floor"), least, is_least=True)
        yield Target("throughput, to the baseline", m.ratio("per-s", "skiff-fsync", "baseline"), BASELINE_LEAST, is_least=True)
    for figure, most in LATENCY_MOST.items():
        yield Target(f"{TITLES[figure]}, to the floor", m.ratio(figure, "skiff-fsync", "floor"), most)
    if work == "transaction":
        yield Target("flushes for each", m.for_each("skiff-fsync", "flushes"), TRANSACTION_FLUSHES_MOST)
    elif work != "commit":
        figure = "p50-us" if work == "paced" else "per-s"
        ratios = m.ratio(figure, "skiff-topic-os", "kafka")
        yield Target(f"{TITLES[figure]} of a topic with `os`, to Kafka", ratios, KAFKA_LEAST, is_least=figure == "per-s")


def verdict_of(m: Measured, target: Target) -> str:
    if m.is_overloaded():
        return "not judged: above half of the floor's capacity"
    value = median(target.values)
    return "met" if (value >= target.bound if target.is_least else value <= target.bound) else "missed"


def figure_lines(rows: list[Measured]) -> Iterator[str]:
    lines = [(m, system, cells_of(m, system)) for m, system in product(rows, SYSTEMS) if m.get(system, "count")]
    columns = [column for column in lines[0][2] if any(cells[column] for _, _, cells in lines)]
    yield f"| | | {' | '.join(columns)} |\n|---|---|{'--:|' * len(columns)}"
    for m, system, cells in lines:
        yield f"| {ROWS[m.row].title} | {SYSTEMS[system].title} | {' | '.join(format_cell(cells[column]) for column in columns)} |"


def format_ratios(values: list[float]) -> str:
    return f"{median(values):.2f}" + (f" ({min(values):.2f}–{max(values):.2f})" if len(values) > 1 else "")


def target_lines(rows: list[Measured]) -> Iterator[str]:
    targets = [(m, target) for m in rows for target in targets_of(m) if target.values]
    if targets:
        yield "\n| | | measured | target | |\n|---|---|--:|--:|---|"
    for m, target in targets:
        bound = f"{'≥' if target.is_least else '≤'} {target.bound:g}"
        yield f"| {ROWS[m.row].title} | {target.title} | {format_ratios(target.values)} | {bound} | {verdict_of(m, target)} |"


def disk_tables(results: Results) -> Iterator[str]:
    for disk, nodes in product(DISKS, (1, 3)):
        rows = [Measured(results, disk, nodes, row) for row in ROWS]
        if any(m.get(system, "count") for m, system in product(rows, SYSTEMS)):
            yield f"\n### The {disk} disk, {'one node' if nodes == 1 else 'three nodes'}\n"
            yield from figure_lines(rows)
            yield from target_lines(rows)
