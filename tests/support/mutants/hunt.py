#!/usr/bin/env python3
# computes
"""Hunts the mutants of table.txt in build/mutants, and reports each row in TAP. `make mutants` builds the hunters and calls this.

A hunter consists of cases: the seeds of a simulator, or the tests of a test program or script. A mutant is caught by a case that fails
with it and passes without it. The row's hint is tried first. If that case no longer fails, all are searched.
"""

import argparse
import contextlib
import functools
import os
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass

sys.dont_write_bytecode = True

from table import ROOT, Row, read_rows, read_source_mutants, write_hint  # noqa: E402

BUILD = "build/mutants"
SEEDS_MAX = 4000
CASE_SECONDS, SEARCH_SECONDS = 600, 2400


class NoCatchError(Exception):
    pass


@dataclass(frozen=True)
class Hunter:
    """A simulator, unless a subclass says otherwise."""

    text: str

    def target(self) -> str:
        return f"{BUILD}/{self.text.split()[0]}"

    def command(self, case: str) -> tuple[list[str], dict[str, str]]:
        """The arguments and variables that run one case, or all if `case` is empty."""
        seeds = ["--seed", case] if case else ["--runs", str(SEEDS_MAX)]
        return [self.target(), *self.text.split()[1:], "--verbose", "--no-shrink", *seeds], {}

    def parse(self, line: str) -> tuple[str, bool] | None:
        """The case that a line of output is about, and whether it has passed. A case has failed if any of its lines says so."""
        found = re.match(r"(#|not ok -) seed (\d+):", line)
        return (found[2], found[1] == "#") if found else None


class TestProgram(Hunter):
    def command(self, case: str) -> tuple[list[str], dict[str, str]]:
        variables = {"CK_TAP_LOG_FILE_NAME": "-", "CK_DEFAULT_TIMEOUT": str(CASE_SECONDS // 2)}
        return [self.target()], variables | ({"CK_RUN_CASE": case} if case else {})

    def parse(self, line: str) -> tuple[str, bool] | None:
        found = re.match(r"(not )?ok \d+ - [^:]*:(\w+):", line)
        if found and "Test timeout expired" in line:
            raise NoCatchError(f"{found[2]} ran out of time")
        return (found[2], not found[1]) if found else None


class Script(Hunter):
    """Runs real nodes and commands. It cannot begin at a case, so its control is one run of all."""

    def target(self) -> str:
        return f"{BUILD}/skiff"

    def command(self, case: str) -> tuple[list[str], dict[str, str]]:
        return self.text.split(), {"SKIFF_BUILD": "mutants"}

    def parse(self, line: str) -> tuple[str, bool] | None:
        found = re.match(r"(not )?ok - (.*)", line)
        return (found[2].strip(), not found[1]) if found and "# SKIP" not in line else None


def hunter_of(row: Row) -> Hunter:
    kind = Script if row.hunter.endswith((".sh", ".py")) else TestProgram if "/test_" in row.hunter else Hunter
    return kind(row.hunter)


def end_group(process: subprocess.Popen[str]) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGTERM)


def run(hunter: Hunter, case: str, mutant: str) -> Iterator[tuple[str, bool]]:
    """Yields results as they come. The program is ended when the caller stops reading."""
    arguments, variables = hunter.command(case)
    environment = {name: value for name, value in os.environ.items() if not name.startswith("CK_")} | variables | {"MUTANT": mutant}
    try:
        process = subprocess.Popen(
            arguments, env=environment, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, errors="replace", start_new_session=True
        )
    except OSError as error:
        raise NoCatchError(f"it cannot be started: {error.strerror}") from error
    seconds = CASE_SECONDS if case else SEARCH_SECONDS
    deadline = time.monotonic() + seconds
    timer = threading.Timer(seconds, end_group, [process])
    timer.start()
    with process:
        try:
            for line in process.stdout or ():
                if time.monotonic() >= deadline:
                    break
                if result := hunter.parse(line):
                    yield result
            if time.monotonic() >= deadline:
                raise NoCatchError("it ran out of time")
        finally:
            timer.cancel()
            end_group(process)
            process.communicate()  # a script writes while it stops its nodes


@functools.cache
def run_without_mutant(hunter: Hunter, case: str) -> list[tuple[str, bool]]:
    return list(run(hunter, case, ""))


def passes_without_mutant(hunter: Hunter, case: str) -> bool:
    results = run_without_mutant(hunter, "" if isinstance(hunter, Script) else case)
    return (case, True) in results and (case, False) not in results


def search(hunter: Hunter, mutant: str) -> str:
    """Returns the first case that fails with the mutant."""
    passed = set()
    for case, has_passed in run(hunter, "", mutant):
        if not has_passed:
            return case
        passed.add(case)
    raise NoCatchError(f"it survives {len(passed)} cases" if passed else "no case has run")


def find_catch(row: Row) -> str:
    """Returns the case that catches the mutant."""
    hunter = hunter_of(row)
    if row.mutant not in read_source_mutants():
        raise NoCatchError("the source has no such mutant")
    case = row.hint
    if not case or (case, False) not in run(hunter, case, row.mutant):
        case = search(hunter, row.mutant)
        if (case, False) not in run(hunter, case, row.mutant):
            raise NoCatchError(f"`{case}` has failed with it only once in two runs")
    if not passes_without_mutant(hunter, case):
        raise NoCatchError(f"`{case}` does not pass without the mutant")
    return case


def hunt(row: Row, renews: bool) -> bool:
    try:
        case = find_catch(row)
    except NoCatchError as error:
        print(f"not ok - {row.mutant} is not caught by {row.hunter}: {error}", flush=True)
        return False
    print(f"ok - {row.mutant} is caught by {row.hunter}: {case}{'' if case == row.hint else ' (not the hint)'}", flush=True)
    if renews and case != row.hint:
        write_hint(row, case)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("hunter", nargs="?", help="only the rows of this program")
    parser.add_argument("--mutant", help="only the rows of this mutant")
    parser.add_argument("--renew", action="store_true", help="write the cases that catch into the table, as hints")
    parser.add_argument("--list", choices=("hunters", "targets"), help="hunt nothing: print the rows' programs, or what make must build")
    options = parser.parse_args()
    os.chdir(ROOT)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    rows = [row for row in read_rows() if options.mutant in (None, row.mutant) and options.hunter in (None, row.hunter.split()[0])]
    if not rows:
        parser.error("tests/support/mutants/table.txt has no such row")
    if options.list:
        print(*sorted({row.hunter.split()[0] if options.list == "hunters" else hunter_of(row).target() for row in rows}))
        return 0
    print(f"1..{len(rows)}")
    return 0 if sum(hunt(row, options.renew) for row in rows) == len(rows) else 1


if __name__ == "__main__":
    sys.exit(main())
