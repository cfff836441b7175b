#!/usr/bin/env python3
"""Reads the seeds of the gate, for `make long-sim`."""

import argparse
import re
import shlex
import sys
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
COMMAND = re.compile(r"(?P<program>\S+)(?P<options>( \S+)*?) --seed (?P<seed>\d+)( --runs (?P<runs>\d+))?")
NOTE = re.compile(r" +(failed|cause): (.+)")
CAUSE = re.compile(r"([^\s:]+): \S+ \S.*")
BUILDS = ("build/asan/sim", "build/cov/sim", "build/mutants/sim")
ROUND_SEEDS = 1_000_000  # lie between a range and its next copy


@dataclass
class Entry:
    """A range of seeds, or one seed that has failed."""

    place: str
    program: str
    options: str
    seed: int
    runs: str | None
    notes: dict[str, str] = field(default_factory=dict)

    def command(self, shift: int = 0) -> str:
        return f"{self.program}{self.options} --seed {self.seed + shift}" + (f" --runs {self.runs}" if self.runs else "")

    def find_flaw(self) -> str:
        """Returns why this entry makes the gate red whatever its seeds do, or nothing."""
        if not self.runs or self.notes:
            if "cause" not in self.notes:
                return f"nobody has explained this failure: {self.notes.get('failed', 'it has no line `cause:`')}"
            cause = CAUSE.fullmatch(self.notes["cause"])
            if not cause or not (ROOT / cause[1]).is_file():
                return "write `cause: FILE: WHAT WAS WRONG`, with the file that was repaired. It is no cause that a seed passes now"
        return "" if self.program in BUILDS else f"the gate builds only {', '.join(BUILDS)}"


def read_entries(path: Path) -> list[Entry]:
    entries: list[Entry] = []
    for number, line in enumerate(path.read_text(errors="replace").splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        if command := COMMAND.fullmatch(line.rstrip()):
            entries.append(Entry(f"{path}:{number}", command["program"], command["options"], int(command["seed"]), command["runs"]))
        elif entries and (note := NOTE.fullmatch(line)):
            entries[-1].notes[note[1]] = note[2]
        else:
            sys.exit(f"{path}:{number}: expected `PROGRAM [OPTION]... --seed N [--runs N]`, or an indented `failed:` or `cause:`")
    return entries


def list_gate(entries: list[Entry], program: str, times: int) -> list[str]:
    """An unexplained seed is left out, since it may hang. check() fails for it."""
    sound = [entry for entry in entries if entry.program == program and not entry.find_flaw()]
    return [entry.command(shift=i * ROUND_SEEDS) for entry in sound for i in range(times if entry.runs else 1)]


def check(entries: list[Entry]) -> int:
    flaws = [entry.find_flaw() for entry in entries]
    for entry, flaw in zip(entries, flaws, strict=True):
        print(f"not ok - {entry.place}: {entry.command()}: {flaw}" if flaw else f"ok - {entry.command()} is a range or is explained")
    return 1 if any(flaws) else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--file", type=Path, default=Path(__file__).with_suffix(".txt"))
    verbs = parser.add_subparsers(dest="verb", required=True)
    verbs.add_parser("check", help="report in TAP whether each failure is explained")
    gate = verbs.add_parser("gate", help="print the gate's commands for one program, each as a quoted word")
    gate.add_argument("program", choices=BUILDS)
    gate.add_argument("times", type=int, help="how many copies of each range")
    options = parser.parse_args()
    entries = read_entries(options.file)
    if options.verb == "check":
        return check(entries)
    if options.times < 1:
        parser.error("the gate needs at least one copy of each range")
    print(*map(shlex.quote, list_gate(entries, options.program, options.times)), sep="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
