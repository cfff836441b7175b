#!/usr/bin/env -S python3 -B
"""Prints the results of one run of bench.sh.

    report.py all RESULTS       the targets, the rows of rows.txt, and every other result under its own name, in Markdown
    report.py disks RESULTS     only the tables of disks.py
    report.py latency RESULTS   latency over rising load, in SVG

The manual takes these from a run with --manual:

    report.py run RESULTS       the machine, the versions and the command
    report.py TABLE RESULTS     a table of manual_rows.py
    report.py sizing RESULTS    the load that takes one core
    report.py chart RESULTS     Skiff beside Kafka, in SVG

RESULTS has lines of SYSTEM METRIC VALUE, and lines of `# NAME TEXT` that describe the run.
"""

import sys
from collections import defaultdict
from functools import partial
from pathlib import Path
from statistics import median

from disk_report import disk_tables
from figures import format_cell, format_number
from latency_chart import draw_latency_chart
from manual_report import chart_lines, comparison_lines, sizing_lines
from manual_rows import TABLES
from targets import measured_targets

SYSTEMS = {
    "skiff-fsync": "Skiff `fsync`",
    "skiff-os": "Skiff `os`",
    "kafka": "Kafka",
    "kafka-fsync": "Kafka, `flush.messages=1`",
    "floor": "floor",
}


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


def print_all(facts, values):
    tables = read_tables()
    listed = {metric for rows in tables.values() for _, metric, _ in rows}
    listed |= {metric for _, metric in values if metric.startswith("disks/")}
    tables["Other results"] = [(metric, metric, metric) for metric in sorted({metric for _, metric in values} - listed)]
    print(*describe_run(facts), sep="\n")
    print_targets(values)
    for heading, rows in tables.items():
        print_table(heading, rows, facts, values)
    print(*disk_tables(values), sep="\n")


def describe_run(facts: dict[str, object]) -> list[str]:
    return [f"- Machine: {facts['machine']}", f"- Versions: {facts['versions']}", f"- Command: `{facts['command']}`"]


def main():
    reports = {"disks": disk_tables, "chart": chart_lines, "latency": draw_latency_chart, "sizing": sizing_lines}
    reports |= {name: partial(comparison_lines, name) for name in TABLES}
    if len(sys.argv) != 3 or sys.argv[1] not in ("all", "run", *reports):
        sys.exit(__doc__)
    facts, values = read_results(sys.argv[2])
    if sys.argv[1] == "all":
        print_all(facts, values)
    else:
        print(*(describe_run(facts) if sys.argv[1] == "run" else reports[sys.argv[1]](values)), sep="\n")


if __name__ == "__main__":
    main()
