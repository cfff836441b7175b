#!/usr/bin/env -S python3 -B
"""Prints the results of one run of bench.sh.

    report.py tables RESULTS    the rows of rows.txt, in Markdown
    report.py all RESULTS       those, and every other result under its own name
    report.py disks RESULTS     only the tables of disks.py
    report.py chart RESULTS     Skiff beside Kafka, both with their defaults, in SVG
    report.py latency RESULTS   latency over rising load, in SVG

RESULTS has lines of SYSTEM METRIC VALUE, and lines of `# NAME TEXT` that describe the run.
"""

import sys
from collections import defaultdict
from pathlib import Path
from statistics import median

from disk_report import disk_tables
from latency_chart import draw_latency_chart
from targets import Results, measured_targets

SYSTEMS = {
    "skiff-fsync": "Skiff `fsync`",
    "skiff-os": "Skiff `os`",
    "kafka": "Kafka",
    "kafka-fsync": "Kafka, `flush.messages=1`",
    "floor": "floor",
}
CHART_SYSTEMS = [("skiff-fsync", "Skiff", "#1769aa"), ("kafka", "Kafka", "#8c959f")]
CHART_PANELS = [
    ("rss-idle-mb-1-node", "Memory of an idle node", "MB"),
    ("start-to-first-ack-ms-1-node", "Start to first acknowledgement", "ms"),
    ("kill-leader-to-next-ack-ms", "Pause when a leader is killed", "ms"),
    ("produce-rf1-cpu-s-per-gb", "CPU to produce 1 GB, one replica", "s"),
    ("consume-cpu-s-per-gb", "CPU to consume 1 GB", "s"),
    ("1000-producers-cpu-us", "CPU per request, 1,000 producers", "µs"),
]
PANEL_WIDTH, PANEL_HEIGHT, BAR_WIDTH, PANELS_IN_ROW = 280, 88, 140, 3


def read_results(path):
    facts, values = {}, defaultdict(list)
    for line in Path(path).read_text(encoding="utf-8").splitlines():
        system, name, text = line.split(" ", 2)
        if system == "#":
            facts[name] = int(text) if text.isdigit() else text
        elif text:
            values[system, name].append(float(text))
    return facts, dict(values)


def read_tables():
    tables = {}
    for line in Path(__file__).with_name("rows.txt").read_text(encoding="utf-8").splitlines():
        if line.startswith("= "):
            rows = tables[line[2:]] = []
        elif not line.startswith("#"):
            metric, title, *floor = line.split(" | ")
            rows.append((title, metric, f"floor-{''.join(floor)}"))
    return tables


def format_number(value):
    return f"{value:,.{0 if value >= 100 else 1 if value >= 1 else 2}f}"


def format_cell(values):
    if not values:
        return ""
    spread = f" ({format_number(min(values))}–{format_number(max(values))})" if len(values) > 1 else ""
    return format_number(median(values)) + spread


def print_table(heading, rows, facts, values):
    lines = []
    for title, metric, floor in rows:
        if any((system, metric) in values for system in SYSTEMS):
            cells = {system: format_cell(values.get((system, floor if system == "floor" else metric))) for system in SYSTEMS}
            lines.append((title.format(**facts), cells))
    columns = [system for system in SYSTEMS if any(cells[system] for _, cells in lines)]
    if lines:
        print(f"\n### {heading}\n\n| |", " | ".join(SYSTEMS[system] for system in columns), "|\n|---|" + "--:|" * len(columns))
    for title, cells in lines:
        print(f"| {title} |", " | ".join(cells[system] for system in columns), "|")


def print_targets(values):
    rows = list(measured_targets(values))
    if rows:
        print("\n### Targets\n\n| | measured | target | |\n|---|--:|--:|---|")
    for title, target, rounds in rows:
        print(f"| {title} | {format_cell(rounds)} | {format_number(target)} | {'met' if median(rounds) <= target else 'missed'} |")


def print_disk_tables(values: Results) -> None:
    for line in disk_tables(values, format_cell):
        print(line)


def print_tables(facts, values, has_all):
    tables = read_tables()
    if has_all:
        listed = {metric for rows in tables.values() for _, metric, _ in rows}
        listed |= {metric for _, metric in values if metric.startswith("disks/")}
        tables["Other results"] = [(metric, metric, metric) for metric in sorted({metric for _, metric in values} - listed)]
    print(f"- Machine: {facts['machine']}\n- Versions: {facts['versions']}\n- Command: `{facts['command']}`")
    print_targets(values)
    for heading, rows in tables.items():
        print_table(heading, rows, facts, values)
    print_disk_tables(values)


def print_panel(metric, title, unit, values):
    bars = [(name, colour, median(values[system, metric])) for system, name, colour in CHART_SYSTEMS if (system, metric) in values]
    print(f'<text font-weight="bold">{title}</text>')
    for index, (name, colour, value) in enumerate(bars):
        top, width = 10 + 22 * index, max(1, BAR_WIDTH * value / (max(bar[2] for bar in bars) or 1))
        print(f'<text y="{top + 13}">{name}</text><rect x="44" y="{top}" width="{width:.0f}" height="16" fill="{colour}"/>')
        print(f'<text x="{50 + width:.0f}" y="{top + 13}">{format_number(value)} {unit}</text>')


def print_chart(values):
    width, height = PANELS_IN_ROW * PANEL_WIDTH + 16, 2 * PANEL_HEIGHT + 40
    print(f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" font-family="sans-serif" font-size="13">')
    print('<rect width="100%" height="100%" rx="6" fill="white"/>')
    for index, panel in enumerate(CHART_PANELS):
        row, column = divmod(index, PANELS_IN_ROW)
        print(f'<g transform="translate({16 + column * PANEL_WIDTH} {28 + row * PANEL_HEIGHT})">')
        print_panel(*panel, values)
        print("</g>")
    note = "Lower is better. Default settings: Skiff flushes before each acknowledgement, and Kafka does not."
    print(f'<text x="16" y="{height - 14}" fill="#57606a">{note}</text>\n</svg>')


def main():
    if len(sys.argv) != 3 or sys.argv[1] not in ("tables", "all", "disks", "chart", "latency"):
        sys.exit(__doc__)
    facts, values = read_results(sys.argv[2])
    if sys.argv[1] == "chart":
        print_chart(values)
    elif sys.argv[1] == "disks":
        print_disk_tables(values)
    elif sys.argv[1] == "latency":
        print(*draw_latency_chart(values), sep="\n")
    else:
        print_tables(facts, values, sys.argv[1] == "all")


if __name__ == "__main__":
    main()
