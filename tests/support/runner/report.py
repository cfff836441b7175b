"""Reads what a program has reported, decides whether it has passed, and prints the lines and the sum."""

import os
import re
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple

from support.runner.program import Kind, Program
from support.runner.supervise import Outcome
from support.runner.times import Seconds

RESULT = re.compile(r"(not )?ok\b")
PLAN = re.compile(r"1\.\.(\d+)")
SKIP = re.compile(r"# *SKIP\b", re.IGNORECASE)
LACKS = re.compile(r"# SKIP .*this machine lacks ([\w-]+):")  # as support/features.py says it
LINES_SHOWN = 60
LINES_REPEATED = 8


class AllowedSkip(NamedTuple):
    programs: str  # a shell pattern
    text: str  # a part of the skip's line


def read_allowed_skips(path: Path) -> list[AllowedSkip]:
    allowed = []
    for number, line in enumerate(path.read_text().splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        fields = [part.strip() for part in line.split("|")]
        if len(fields) != 3 or not all(fields):
            raise SystemExit(f"{path}:{number}: expected `PROGRAMS | TEXT OF THE SKIP | WHY CI CANNOT RUN IT`")
        allowed.append(AllowedSkip(fields[0], fields[1]))
    return allowed


@dataclass
class Tap:
    passed: int = 0
    failures: list[str] = field(default_factory=list)
    skips: list[str] = field(default_factory=list)
    plan: int | None = None

    @property
    def count(self) -> int:
        return self.passed + len(self.failures) + len(self.skips)


def read_lines(path: Path) -> list[str]:
    return path.read_bytes().decode(errors="replace").split("\n")


def read_tap(lines: list[str]) -> Tap:
    """`not ok` is a failure whatever follows it: a test's name may contain the word for a skip."""
    tap = Tap()
    for line in lines:
        if plan := PLAN.match(line):
            if int(plan[1]) == 0 and SKIP.search(line):
                tap.skips.append(line)
            else:
                tap.plan = int(plan[1])
        elif result := RESULT.match(line):
            if result[1]:
                tap.failures.append(line)
            elif SKIP.search(line):
                tap.skips.append(line)
            else:
                tap.passed += 1
    return tap


def find_complaint(program: Program, outcome: Outcome, tap: Tap) -> str:
    """Why the program as a whole has failed, or nothing."""
    if outcome.trouble:
        return outcome.trouble
    if outcome.status < 0:
        return f"ended by signal {-outcome.status}"
    if outcome.status != 0 and not tap.failures:
        return f"exit status {outcome.status}"
    if tap.count == 0 and program.kind is not Kind.BUILD:
        return "reported no test"
    if tap.plan is None and outcome.tap != outcome.log:
        return "libcheck ended before its last test"
    if tap.plan is not None and tap.count != tap.plan:
        return f"planned {tap.plan} tests, reported {tap.count}"
    return ""


class Report:
    def __init__(self, allowed_skips: list[AllowedSkip] | None) -> None:
        """Without a list, any skip is allowed."""
        self.allowed_skips = allowed_skips
        self.missing_features = os.environ.get("MISSING_FEATURES", "").split()  # .ci/run has probed and reported these
        self.passed = self.failed = self.skipped = 0
        self.failed_programs: dict[str, list[str]] = {}
        self.times: dict[str, Seconds] = {}

    def is_allowed(self, program: Program, skip: str) -> bool:
        if (lacks := LACKS.search(skip)) and lacks[1] in self.missing_features:
            return True
        return self.allowed_skips is None or any(
            fnmatchcase(program.command[0], allowed.programs) and allowed.text in skip for allowed in self.allowed_skips
        )

    def add(self, program: Program, outcome: Outcome) -> bool:
        """Returns whether the program has passed."""
        tap = read_tap(read_lines(outcome.tap))
        if complaint := find_complaint(program, outcome, tap):
            tap.failures.append(f"not ok - {program.text}: {complaint}")
        tap.failures += [f"not ok - tests/skips.txt does not allow this skip: {s}" for s in tap.skips if not self.is_allowed(program, s)]
        tap.skips = [skip for skip in tap.skips if self.is_allowed(program, skip)]
        self.passed += tap.passed
        self.failed += len(tap.failures)
        self.skipped += len(tap.skips)
        if tap.failures:
            self.failed_programs[program.text] = describe_failure(outcome, tap)
        else:
            self.times[program.text] = outcome.seconds
        print_result(program, outcome, tap)
        return not tap.failures

    def finish(self, name: str | None, seconds: float) -> int:
        for text, lines in self.failed_programs.items():
            print("\n    ".join([f"FAILED  {text}", *lines]))
        print(f"The programs ran for {seconds:.0f} s.")
        print(f"{name + ': ' if name else ''}{self.passed} passed, {self.failed} failed, {self.skipped} skipped")
        return 0 if self.failed == 0 and self.passed > 0 else 1


def describe_failure(outcome: Outcome, tap: Tap) -> list[str]:
    """The first failure and the lines beside it, for the end of the run: CI systems show little more than that."""
    lines = [line[:200] for line in read_lines(outcome.log) if line and not line.startswith("ok")]
    first = tap.failures[0][:200]
    if first not in lines:
        return [first, *lines[-LINES_REPEATED:]]
    at = lines.index(first)
    return lines[max(0, at - LINES_REPEATED) : at + LINES_REPEATED + 1]


def print_result(program: Program, outcome: Outcome, tap: Tap) -> None:
    counts = f"{tap.passed:4d} passed {len(tap.failures):3d} failed {len(tap.skips):3d} skipped"
    lines = [f"{'FAILED' if tap.failures else 'ok':7} {program.text.replace('build/', ''):52} {counts} {outcome.seconds.wall:7.1f} s"]
    lines += [f"        {skip}" for skip in tap.skips]
    rest = [line for line in read_lines(outcome.log) if line and not RESULT.match(line) and not PLAN.match(line)]
    if tap.failures:
        lines += [*tap.failures, *(f"    {line}" for line in rest[-LINES_SHOWN:]), f"---- all of it: {outcome.log}"]
    elif program.kind is Kind.BUILD:
        lines += [line for line in rest if not line.startswith("  CC ")]  # the compiler's warnings
    print("\n".join(lines), flush=True)
