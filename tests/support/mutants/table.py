#!/usr/bin/env python3
"""Reads and writes table.txt. As a program, it checks that the table and the source name the same mutants, and reports in TAP."""

import fcntl
import functools
import re
import sys
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[3]
TABLE = ROOT / "tests/support/mutants/table.txt"
PRODUCT = ("common", "proto", "controller", "broker")


class Row(NamedTuple):
    mutant: str
    hunter: str
    hint: str


def parse_row(line: str) -> Row | None:
    if not line.strip() or line.startswith("#"):
        return None
    fields = [field.strip() for field in line.split("|", 2)]
    if len(fields) != len(Row._fields) or not fields[0] or not fields[1]:
        raise SystemExit(f"{TABLE}: expected `MUTANT | HUNTER | HINT`, found `{line.strip()}`")
    return Row(*fields)


def read_rows() -> list[Row]:
    with TABLE.open() as file:
        fcntl.flock(file, fcntl.LOCK_SH)
        return [row for line in file if (row := parse_row(line))]


def write_hint(row: Row, hint: str) -> None:
    """Several hunts may call this at the same time."""
    with TABLE.open("r+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        lines = [f"{'|'.join(line.split('|')[:2])}| {hint}\n" if parse_row(line) == row else line for line in file]
        file.seek(0)
        file.writelines(lines)
        file.truncate()


@functools.cache
def read_source_mutants() -> dict[str, str]:
    """Maps the name of each mutant to a place where it is used."""
    mutants = {}
    for path in sorted(path for folder in PRODUCT for path in (ROOT / folder).rglob("*") if path.suffix in (".c", ".h", ".def")):
        text = path.read_text()
        if "MUTANT" not in text or path == ROOT / "common/mutant.h":
            continue
        for use in re.finditer(r'\bMUTANT\s*\((?:\s*"(\w+)"\s*\))?', text):
            line = text.count("\n", 0, use.start()) + 1
            place = f"{path.relative_to(ROOT)}:{line}"
            if not use[1]:
                raise SystemExit(f"not ok - {place}: the name of a mutant must be one string literal")
            mutants[use[1]] = place
    return mutants


def main() -> int:
    source, listed = read_source_mutants(), {row.mutant for row in read_rows()}
    faults = [f"mutant {name} ({place}) is not in tests/support/mutants/table.txt" for name, place in source.items() if name not in listed]
    faults += [f"mutant {name} of tests/support/mutants/table.txt is not in the source" for name in sorted(listed - source.keys())]
    for fault in faults:
        print(f"not ok - {fault}")
    if not faults:
        print(f"ok - each of the {len(source)} mutants in the source has a hunter")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
