#!/usr/bin/env python3
"""Runs test programs side by side, the longest first, and adds up what they report.

A PROGRAM is a path, or one quoted word with variables before the path and arguments after it. It reports in TAP: in the file
$CK_TAP_LOG_FILE_NAME (libcheck does), or else on stdout. A program that exits with an error, runs out of time, reports nothing or
breaks its own plan (`1..N`) counts as one more failed test. With CI=true, so does each skip that tests/skips.txt does not allow.

The last line is `N passed, N failed, N skipped`. The exit status is 1 if a test failed or none passed.

For tests/long.py a run can pause. The file $TEST_JOURNAL keeps the results, and a program that is in it does not run again. After
$TEST_DEADLINE, in seconds since 1970, no further program starts; the exit status is 3 if some are left.
"""

import argparse
import os
import signal
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True

from support.runner.journal import Journal  # noqa: E402
from support.runner.program import Program  # noqa: E402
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
    programs = [Program.parse(text) for text in options.programs]
    for command, *texts in options.after:
        build = Program.parse_build(command)
        programs += [build, *(Program.parse(text, needs=build) for text in texts)]
    return list({program.text: program for program in programs}.values())


def leave_out_ended(programs: list[Program], journal: Journal, report: Report) -> list[Program]:
    ended = {result.program: result for result in journal.results()}
    for program in programs:
        if program.text in ended:
            report.count(ended[program.text])
    return [program for program in programs if program.text not in ended]


def main() -> int:
    options = parse_arguments()
    os.environ["SKIFF_PROFILE"] = ""  # no test may reach the cluster of its user's current profile
    began = time.monotonic()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    options.output.mkdir(parents=True, exist_ok=True)
    report = Report(read_allowed_skips(options.skips) if os.environ.get("CI", "") not in ("", "false") else None)
    slots = Slots(computing=options.cores, waiting=max(1, round(options.cores * options.scripts_per_core)))
    known = read_times(TESTS / "times.txt") | read_times(options.times)
    # The variables are taken out of the environment, because some programs start a runner of their own.
    journal, deadline = Journal(Path(os.environ.pop("TEST_JOURNAL", os.devnull))), float(os.environ.pop("TEST_DEADLINE", "inf"))
    programs = leave_out_ended(sort_longest_first(list_programs(options), known), journal, report)

    def on_end(program: Program, outcome: Outcome) -> bool:
        result = report.add(program, outcome)
        journal.add(result)
        return result.failed == 0

    try:
        left = run_all(programs, slots, options.limit, deadline, options.output, on_end)
    except KeyboardInterrupt:
        print("interrupted")
        return 130
    finally:
        write_times(options.times, read_times(options.times) | report.times)
    if left:
        journal.pause()
        print(f"The time of this part is over, and {len(left)} programs are left.")
        return 3
    return report.finish(options.name, time.monotonic() - began)


if __name__ == "__main__":
    sys.exit(main())
