#!/usr/bin/env python3
"""The table of problems, the alerts, the runbook and the doctor's page name the same things. Reports in TAP.

links.py checks the other headings that the table leads to.
"""

import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ONLY_IN_THE_PAST = {"SkiffUncleanElection"}  # no node's present state shows it
WITHOUT_ANY_BROKER = {("SkiffNodeDown", "critical")}  # the alert is about one node


def read(path: str) -> str:
    return (ROOT / path).read_text()


def report(title: str, left: set[str], right: set[str]) -> bool:
    is_good = bool(left) and left == right
    print(f"{'ok' if is_good else 'not ok'} - {title}", *sorted(left ^ right), sep="\n  ")
    return is_good


def main() -> int:
    table = read("broker/client/views/problems.def")
    named = set(re.findall(r'"(Skiff\w+)", "(\w+)"', table)) - WITHOUT_ANY_BROKER
    alerts = dict(re.findall(r"(?s)- alert: (\w+).*?severity: (\w+)", read("deploy/monitoring/alerts.yml")))
    sections = set(re.findall(r"(?m)^### (Skiff\w+)", read("docs/operate/runbook.md")))
    listed = " ".join(re.findall(r"(?m)^\| (`.*?) \|", read("docs/operate/troubleshooting.md").partition("### Not checked")[0]))
    results = [
        report("each alert has a section in the runbook, and the reverse", set(alerts), sections),
        report("each section has a problem, and the reverse", sections - ONLY_IN_THE_PAST, {name for name, _ in named}),
        report(
            "a problem has the severity of its alert",
            {f"{name} {severity}" for name, severity in named},
            {f"{name} {severity}" for name, severity in alerts.items() if name not in ONLY_IN_THE_PAST},
        ),
        report(
            "the manual lists each check of the doctor",
            set(re.findall(r'(?m)^PROBLEM\(\w+, "([\w-]+)"', table)),
            set(re.findall(r"`([\w-]+)`", listed)) - {"check", "flush"},
        ),
    ]
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
