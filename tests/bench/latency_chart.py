"""Draws the latencies of rising_load.sh in SVG, for report.py: a panel for each percentile, with logarithmic axes."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from math import ceil, floor, log10
from statistics import median

from figures import Results

SYSTEMS = [
    ("skiff-fsync", "Skiff, fsync (default)", "#1769aa"),
    ("skiff-os", "Skiff, no flush", "#2da44e"),
    ("kafka", "Kafka, no flush (default)", "#6e7781"),
]
PERCENTILES = {"p50": "p50", "p99": "p99", "p999": "p99.9"}
NOTES = [
    "Time until the acknowledgement: open loop, 1 KB records, 100 partitions, three replicas, acks=all. Overload ends a line early.",
    "A hollow point marks where the client is the limit: its own delay is at least half of the latency.",
]
WIDTH, HEIGHT, LEFT, TOP = 856, 372, 64, 60
PLOT_WIDTH, PLOT_HEIGHT, PANEL_WIDTH, LEGEND_WIDTH = 232, 220, 266, 195


@dataclass(frozen=True)
class Point:
    rate: int
    us: float
    is_client_limit: bool


@dataclass(frozen=True)
class Axes:
    rates: list[int]
    decades: range  # exponents of microseconds

    def x(self, rate: int) -> int:
        return round(PLOT_WIDTH * log10(rate / self.rates[0]) / (log10(self.rates[-1] / self.rates[0]) or 1))

    def y(self, us: float) -> int:
        return round(PLOT_HEIGHT * (self.decades[-1] - log10(us)) / max(len(self.decades) - 1, 1))


def read_curve(results: Results, system: str, percentile: str) -> list[Point]:
    points = []
    for (name, metric), rounds in results.items():
        if name == system and (found := re.fullmatch(rf"rising-(\d+)-{percentile}-us", metric)):
            client_us = median(results[system, f"rising-{found[1]}-client-{percentile}-us"])
            points.append(Point(int(found[1]), median(rounds), 2 * client_us >= median(rounds)))
    return sorted(points, key=lambda point: point.rate)


def draw_panel(results: Results, percentile: str, axes: Axes) -> Iterator[str]:
    yield f'<text x="{PLOT_WIDTH // 2}" y="-10" font-weight="bold">{PERCENTILES[percentile]}</text>'
    yield f'<text x="{PLOT_WIDTH // 2}" y="{PLOT_HEIGHT + 36}">thousand records/s</text>'
    for decade in axes.decades:
        yield f'<path d="M0 {axes.y(10**decade)}h{PLOT_WIDTH}" stroke="#d0d7de"/>'
    for rate in axes.rates:
        yield f'<text x="{axes.x(rate)}" y="{PLOT_HEIGHT + 18}">{rate / 1000:g}</text>'
    for system, _, colour in SYSTEMS:
        if curve := read_curve(results, system, percentile):
            corners = " ".join(f"{axes.x(point.rate)},{axes.y(point.us)}" for point in curve)
            yield f'<polyline points="{corners}" fill="none" stroke="{colour}" stroke-width="2"/>'
        for point in curve:
            fill = "white" if point.is_client_limit else colour
            yield f'<circle cx="{axes.x(point.rate)}" cy="{axes.y(point.us)}" r="4" fill="{fill}" stroke="{colour}"/>'


def draw_curves(results: Results, points: list[Point]) -> Iterator[str]:
    exponents = [log10(point.us) for point in points]
    axes = Axes(sorted({point.rate for point in points}), range(floor(min(exponents)), ceil(max(exponents)) + 1))
    for index, (_, title, colour) in enumerate(system for system in SYSTEMS if read_curve(results, system[0], "p50")):
        yield f'<text x="{LEFT + index * LEGEND_WIDTH}" y="24" fill="{colour}">● {title}</text>'
    for decade in axes.decades:
        label = f"{10 ** (decade - 3):g} ms" if decade < 6 else f"{10 ** (decade - 6)} s"
        yield f'<text x="{LEFT - 10}" y="{TOP + axes.y(10**decade) + 4}" text-anchor="end">{label}</text>'
    for index, percentile in enumerate(PERCENTILES):
        yield f'<g transform="translate({LEFT + index * PANEL_WIDTH} {TOP})" text-anchor="middle">'
        yield from draw_panel(results, percentile, axes)
        yield "</g>"
    for index, note in enumerate(NOTES):
        yield f'<text x="16" y="{HEIGHT - 30 + index * 18}" fill="#57606a" font-size="12">{note}</text>'


def draw_latency_chart(results: Results) -> Iterator[str]:
    points = [point for system, _, _ in SYSTEMS for percentile in PERCENTILES for point in read_curve(results, system, percentile)]
    height = HEIGHT if points else 40
    yield f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="sans-serif" font-size="13">'
    yield '<rect width="100%" height="100%" rx="6" fill="white"/>'
    yield from draw_curves(results, points) if points else ['<text x="16" y="24">This run did not measure latency over rising load.</text>']
    yield "</svg>"
