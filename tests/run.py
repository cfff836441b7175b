#!/usr/bin/env python3
"""Runs test programs side by side, the longest first, and adds up what they report.

A PROGRAM is a path, or one quoted word with variables before the path and arguments after it. A word that has only variables gives them
to the rest of its list. TEST_LIMIT=SECONDS changes a program's time limit, and TEST_SLOTS=N counts a heavy script as N scripts.

A program reports in TAP: in the file $CK_TAP_LOG_FILE_NAME (libcheck does), or else on stdout. One that exits with an error, runs out of
time, reports nothing or breaks its own plan (`1..N`) counts as one more failed test. With CI=true, so does each skip that tests/skips.txt
does not allow.

The last line is `N passed, N failed, N skipped`. The exit status is 1 if a test failed or none passed.
"""

import argparse
import os
import signal
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True

from support.runner.failed import FailedList  # noqa: E402
from support.runner.program import Kind, Program, parse_programs  # noqa: E402
from support.runner.report import Report, read_allowed_skips  # noqa: E402
from support.runner.schedule import Slots, run_all, sort_longest_first  # noqa: E402
from support.runner.supervise import Outcome  # noqa: E402
from support.runner.times import read_times, write_times  # noqa: E402

TESTS = Path(__file__).resolve().parent
SCRIPTS_PER_CORE = 4


def parse_arguments() -> argparse.Namespace:
    cores = len(os.sched_getaffinity(0))
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="*", metavar="PROGRAM")
    parser.add_argument("-t", dest="limit", type=int, default=600, metavar="SECONDS", help="time limit without TEST_LIMIT= (600)")
    parser.add_argument("-o", dest="output", type=Path, default=Path("build/test-output"), metavar="DIR", help="for the programs' output")
    parser.add_argument("--only-failed", action="store_true", help="runs only the programs that earlier runs with this -o did not pass")
    parser.add_argument("--name", help="the first word of the last line")
    parser.add_argument("--times", type=Path, default=Path("build/test-times"), metavar="FILE", help="keeps the programs' seconds")
    parser.add_argument("--skips", type=Path, default=TESTS / "skips.txt", metavar="FILE", help="the skips that CI allows")
    parser.add_argument("--cores", type=int, default=cores, metavar="N", help=f"programs that compute at one time ({cores})")
    parser.add_argument(
        "--scripts-per-core", type=float, default=SCRIPTS_PER_CORE, metavar="N", help=f"scripts that mostly wait ({SCRIPTS_PER_CORE})"
    )
    parser.add_argument(
        "--after",
        nargs="+",
        action="append",
        default=[],
        metavar=("COMMAND", "PROGRAM"),
        help="a build that runs beside the tests, and the programs that need it; builds run one after the other",
    )
    options = parser.parse_args()
    if options.cores < 1 or options.scripts_per_core <= 0 or options.limit < 1:
        parser.error("-t, --cores and --scripts-per-core take a number above 0")
    return options


def list_programs(options: argparse.Namespace) -> list[Program]:
    """A program or a build that is named twice runs once."""
    programs = {program.text: program for program in parse_programs(options.programs)}
    for command, *words in options.after:
        build = Program.parse_build(command)
        for program in parse_programs(words, needs=programs.setdefault(build.text, build)):
            programs.setdefault(program.text, program)
    return list(programs.values())


def keep_failed(programs: list[Program], failed: FailedList) -> list[Program]:
    """Their builds run again, too, because the repair has to be compiled."""
    unknown = failed.texts - {program.text for program in programs}
    for text in sorted(unknown):
        print(f"This program is no longer among the tests: {text}")
    failed.remove(unknown)
    builds = {program.needs for program in programs if program.text in failed.texts}
    return [program for program in programs if program.text in failed.texts or program in builds]


def main() -> int:
    options = parse_arguments()
    os.environ["SKIFF_PROFILE"] = ""  # no test may reach the cluster of its user's current profile
    os.environ.pop("MAKEFLAGS", None)  # a make among the programs cannot reach the job slots of one that has started the runner
    began = time.monotonic()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    options.output.mkdir(parents=True, exist_ok=True)
    report = Report(read_allowed_skips(options.skips) if os.environ.get("CI", "") not in ("", "false") else None)
    slots = Slots(computing=options.cores, waiting=max(1, round(options.cores * options.scripts_per_core)))
    known = read_times(TESTS / "times.txt") | read_times(options.times)
    programs, failed = list_programs(options), FailedList(options.output / "failed")
    if options.only_failed:
        if not failed.path.exists():
            sys.exit(f"There is no earlier run: {failed.path} is missing.")
        if not (programs := keep_failed(programs, failed)):
            print("No program has failed.")
            return 0
    failed.add(program.text for program in programs if program.kind is not Kind.BUILD)

    def on_end(program: Program, outcome: Outcome) -> bool:
        has_passed = report.add(program, outcome)
        if has_passed:
            failed.remove([program.text])
        return has_passed

    try:
        run_all(sort_longest_first(programs, known), slots, options.limit, options.output, on_end)
    except KeyboardInterrupt:
        print("interrupted")
        return 130
    finally:
        write_times(options.times, read_times(options.times) | report.times)
    return report.finish(options.name, time.monotonic() - began)


if __name__ == "__main__":
    sys.exit(main())
