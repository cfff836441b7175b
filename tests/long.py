#!/usr/bin/env python3
"""Runs the long targets, each in a copy of the commit in build/long, and writes their verdicts to tests/long.txt.

  part [TARGET...]    resumes an unfinished run, or else begins the target that has waited longest, and pauses after --minutes
  whole [TARGET...]   runs each target to its end on the present commit
  check               fails unless each target is green, and only documentation has changed since its run
  list                prints the targets

The exit status is 1 if a run is red or the check fails, and 2 if nothing could be run.
"""

import argparse
import fcntl
import math
import signal
import sys
from pathlib import Path

sys.dont_write_bytecode = True

from support.long.checkout import STATUS_FILE, Checkout, RefusedError, abridge  # noqa: E402
from support.long.status import Line, format_status, read_status  # noqa: E402
from support.long.target_run import TargetRun  # noqa: E402

CHECKOUT = Checkout(Path(__file__).resolve().parent.parent)
STATUS, RUNS = CHECKOUT.root / STATUS_FILE, CHECKOUT.root / "build/long"
# The soak cannot pause, so it is shortened to fit into one part.
ARGUMENTS_OF_A_PART = {"soak": ["SOAK=--minutes 20 --interval 30"]}


def clean_head() -> str:
    commit = CHECKOUT.head()
    if CHECKOUT.is_shallow():
        raise RefusedError("This is a shallow clone, and the long targets need older commits. Run `git fetch --unshallow`.")
    if changed := [path for path in CHECKOUT.uncommitted() if path != STATUS_FILE]:
        raise RefusedError(f"A verdict is for a commit, but this is not committed: {abridge(changed)}. Commit or stash it.")
    return commit


def write_line(line: Line) -> None:
    with (RUNS / "status.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        draft = RUNS / "status.draft"
        draft.write_text(format_status(CHECKOUT.long_targets(), read_status(STATUS) | {line.target: line}))
        draft.replace(STATUS)


def advance(run: TargetRun, arguments: list[str], minutes: float) -> bool:
    """Runs one part, and returns whether all has passed so far."""
    print(f"{run.target} runs on commit {run.commit}. Its output is in {run.log}.", flush=True)
    line = run.run_part(arguments, minutes)
    failed = run.failed_programs()
    for program in failed:
        print(f"FAILED  {program}")
    if line is None:
        print(f"{run.target} has paused after {run.seconds / 60:.0f} minutes in all. `make long` resumes it.")
        return not failed
    write_line(line)
    run.end(line)
    print(f"{run.target} is {line.verdict} after {line.minutes} minutes. Commit {STATUS_FILE}.", flush=True)
    return line.verdict == "green"


def run_part(targets: list[str], minutes: float) -> bool:
    commit, status = clean_head(), read_status(STATUS)

    def urgency(target: str) -> tuple[bool, bool, str]:
        """An unfinished run comes first, and a target that is green on this code last."""
        line = status.get(target)
        return not TargetRun(RUNS, target).progress.exists(), not find_objection(target, line), line.ended if line else ""

    for target in sorted(targets, key=urgency):
        run = TargetRun(RUNS, target)
        if run.try_lock():
            if not run.commit or not CHECKOUT.has_in_history(run.commit):
                run.begin(CHECKOUT, commit)
            return advance(run, ARGUMENTS_OF_A_PART.get(target, []), minutes)
    raise RefusedError(f"Other processes are already running {', '.join(targets)}.")


def run_whole(targets: list[str]) -> bool:
    commit, verdicts = clean_head(), []
    for target in targets:
        run = TargetRun(RUNS, target)
        if not run.try_lock():
            print(f"{target} is left out, because another process is running it.")
            verdicts.append(False)
            continue
        if run.commit != commit:
            run.begin(CHECKOUT, commit)
        verdicts.append(advance(run, [], math.inf))
    return all(verdicts)


def find_objection(target: str, line: Line | None) -> str:
    run = TargetRun(RUNS, target)
    run.load_progress()
    if run.commit and run.failed_programs() and CHECKOUT.has_in_history(run.commit) and not CHECKOUT.code_changed_since(run.commit):
        return f"has failed on this code in a run that is not finished: see {run.log}"
    if line is None:
        return "has never run to its end, or its line was edited"
    if line.verdict != "green":
        return f"was red on commit {line.commit}"
    if not CHECKOUT.has_in_history(line.commit):
        return f"ran on commit {line.commit}, which is not in this branch's history"
    if changed := CHECKOUT.code_changed_since(line.commit):
        return f"ran on commit {line.commit}, before changes to {abridge(changed)}"
    return ""


def check(targets: list[str]) -> bool:
    clean_head()
    if CHECKOUT.uncommitted():
        raise RefusedError(f"{STATUS_FILE} has changes. Commit it.")
    status = read_status(STATUS)
    objections = {target: objection for target in targets if (objection := find_objection(target, status.get(target)))}
    for target, objection in objections.items():
        print(f"{target} {objection}.")
    advice = " Run `make long` until all have, or `make nightly`." if objections else ""
    print(f"{len(targets) - len(objections)} of {len(targets)} long targets have passed on this code.{advice}")
    return not objections


def carry_out(options: argparse.Namespace) -> bool:
    known = CHECKOUT.long_targets()
    if unknown := [target for target in options.targets if target not in known]:
        raise RefusedError(f"{unknown[0]!r} is not a long target. These are: {', '.join(known)}.")
    targets = list(dict.fromkeys(options.targets)) or known
    if options.verb == "part":
        return run_part(targets, options.minutes)
    if options.verb == "whole":
        return run_whole(targets)
    if options.verb == "check":
        return check(targets)
    print("\n".join(targets))
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("verb", choices=["part", "whole", "check", "list"])
    parser.add_argument("targets", nargs="*", default=[], metavar="TARGET")
    parser.add_argument("--minutes", type=float, default=40, help="no program of a part starts after this time (40)")
    for number in signal.SIGTERM, signal.SIGHUP:
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    try:
        return 0 if carry_out(parser.parse_intermixed_args()) else 1
    except RefusedError as error:
        print(f"long: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        print("The run was interrupted. `make long` resumes it.")
        return 130


if __name__ == "__main__":
    sys.exit(main())
