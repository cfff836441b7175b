#!/usr/bin/env python3
# alone: it reads what the simulator's runs have counted
"""Reports, in TAP, how much of the product's code build/cov/sim has run.

Branches of assertions are left out: no passing run takes them.
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

BUILD = Path("build/cov")
PRODUCT = ("common", "proto", "controller", "broker")
GATED = ("broker/storage", "broker/replication", "broker/coordinators", "controller")
LINE_PERCENT_MIN = 90
ASSERTION = re.compile(r"\b(ASSERT|VERIFY)\(")


@dataclass
class Source:
    """What has run of one C file."""

    path: Path
    text: list[str]
    lines: dict[int, bool] = field(default_factory=dict)
    branches: list[bool] = field(default_factory=list)
    uncalled: list[str] = field(default_factory=list)


def read_folder(folder: Path) -> Iterator[Source]:
    """A file that is compiled for the simulator, but that it does not link, counts as never run."""
    objects = [BUILD / path.with_suffix(".o") for path in sorted(folder.glob("*.c")) if (BUILD / path.with_suffix(".gcno")).exists()]
    reports = subprocess.run(["gcov", "--branch-probabilities", "--json-format", "--stdout", *objects], capture_output=True, check=True)
    for report in reports.stdout.splitlines():
        for file in json.loads(report)["files"]:
            path = Path(file["file"])
            if path.suffix != ".c":
                continue
            source = Source(path, path.read_text().splitlines())
            source.uncalled = sorted(function["name"] for function in file["functions"] if function["execution_count"] == 0)
            for line in file["lines"]:
                source.lines[line["line_number"]] = line["count"] > 0
                if not ASSERTION.search(source.text[line["line_number"] - 1]):
                    source.branches += [branch["count"] > 0 for branch in line["branches"]]
            yield source


def percent(reached: list[bool]) -> float:
    return 100 * sum(reached) / len(reached) if reached else 100


def lines_of(sources: list[Source]) -> list[bool]:
    return [has_run for source in sources for has_run in source.lines.values()]


def summarize(sources: list[Source]) -> str:
    lines, branches = lines_of(sources), [taken for source in sources for taken in source.branches]
    return f"{percent(lines):5.1f} % of {len(lines):5} lines, {percent(branches):5.1f} % of {len(branches):5} branches"


def describe_unreached(source: Source) -> str:
    missed = sorted(number for number, has_run in source.lines.items() if not has_run)
    if not missed:
        return ""
    uncalled = f"; never called: {' '.join(source.uncalled)}" if source.uncalled else ""
    listing = "".join(f"{number:6} {source.text[number - 1].strip()}\n" for number in missed)
    return f"{source.path}: {len(missed)} of {len(source.lines)} lines{uncalled}\n{listing}"


def main() -> int:
    compiled = {notes.parent.relative_to(BUILD) for top in PRODUCT for notes in (BUILD / top).rglob("*.gcno")}
    folders = {folder: list(read_folder(folder)) for folder in sorted(compiled)}
    sources = [source for found in folders.values() for source in found]
    for folder, found in folders.items():
        print(f"# {folder!s:45} {summarize(found)}")
    print(f"# {'all':45} {summarize(sources)}")
    unreached = BUILD / "unreached.txt"
    unreached.write_text("".join(map(describe_unreached, sources)))
    print(f"# {unreached} lists the functions and lines that have never run")
    failures = 0
    for area in GATED:
        found = [source for source in sources if source.path.is_relative_to(area)]
        is_ok = bool(found) and percent(lines_of(found)) >= LINE_PERCENT_MIN
        print(f"{'ok' if is_ok else 'not ok'} - the simulator runs {LINE_PERCENT_MIN} % of the lines of {area}:{summarize(found)}")
        failures += not is_ok
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
