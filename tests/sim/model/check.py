#!/usr/bin/env python3
# computes
"""Lets Spin explore replication.pml and rollback.pml. Reports in TAP.

    check.py [NAME]...      some of the runs below, or all
    check.py --list         their names
"""

import re
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
BUILD = HERE.parents[2] / "build/model"
MEMORY_MB = 6000
USUAL_LIMITS = {"RECORDS": 1, "CRASHES": 2, "LOST_DISKS": 1, "SUSPICIONS": 1, "TIERED": 0}

# With all rules, no state within these limits may lose a record.
COMPLETE_RUNS = {
    "suspicions": {},
    "two_records": {"RECORDS": 2, "SUSPICIONS": 0},
    "three_crashes": {"CRASHES": 3, "SUSPICIONS": 0},
    "tiered": {"TIERED": 1, "SUSPICIONS": 0},
    "rollback": {"ENTRIES": 3, "ELECTIONS": 4},
}
# Without one of these rules, some state must lose one, within the limits of that complete run.
RULES = {
    "follower_flush": "suspicions",
    "leader_flush": "suspicions",
    "maximal_isr": "suspicions",
    "minimum_isr": "suspicions",
    "epoch_start_check": "suspicions",
    "broker_epoch_check": "suspicions",
    "partition_epoch_check": "suspicions",
    "truncation_by_epoch": "suspicions",
    "claim_check": "suspicions",
    "elr_clearing": "suspicions",
    "upload_limit": "tiered",
    "store_check": "tiered",
    "history_check": "rollback",
    "own_log_check": "rollback",
    "term_ids": "rollback",
    "log_dir_history": "rollback",
    "known_terms": "rollback",
    "two_leaders_check": "rollback",
}


def explore(name, model, definitions):
    """Returns the verifier's output. A loss leaves its steps in build/model/NAME/steps.txt."""
    folder = BUILD / name
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    shutil.copy(HERE / model, folder)

    def run(*command):
        return subprocess.check_output(command, cwd=folder, text=True)

    spin = ["spin", *(f"-D{key}={value}" for key, value in definitions.items())]
    run(*spin, "-a", model)
    run("gcc", "-O1", "-w", "-DSAFETY", "-DNOREDUCE", f"-DMEMLIM={MEMORY_MB}", "-o", "pan", "pan.c")
    output = run("./pan", "-n", "-w25", "-m100000")
    if "assertion violated" in output:
        with open(folder / "steps.txt", "w") as steps:
            subprocess.run([*spin, "-t", "-p", "-g", model], cwd=folder, stdout=steps)
    return output


def check(name):
    run = RULES.get(name, name)
    model, limits = ("rollback.pml", COMPLETE_RUNS[run]) if run == "rollback" else ("replication.pml", USUAL_LIMITS | COMPLETE_RUNS[run])
    output = explore(name, model, limits | {"WITHOUT": name if name in RULES else "nothing"})
    if name in RULES:
        loss = re.search(r"assertion violated .*(?:committed|\.log\.ids).*\(at depth (\d+)\)", output)
        is_good, title = bool(loss), f"without {name}, a check fails" + (f" at depth {loss[1]}" if loss else "")
    else:
        is_good = "errors: 0" in output and not re.search("Search not completed|depth too small|out of memory|MEMLIM", output)
        states = int(float(re.search(r"(\S+) states, stored", output)[1]))
        title = f"{name}: all checks hold in {states:,} states ({' '.join(f'{key}={value}' for key, value in limits.items())})"
    print(f"ok - model: {title}" if is_good else f"not ok - model: {title}\n{output}", flush=True)
    return is_good


def main():
    names = [*COMPLETE_RUNS, *RULES]
    if sys.argv[1:] == ["--list"]:
        return print(*names)
    if not set(sys.argv[1:]) <= set(names):
        return __doc__
    if not shutil.which("spin"):
        return print("1..0 # SKIP model: spin is not installed (deploy/deps.sh long)")
    return 0 if all([check(name) for name in sys.argv[1:] or names]) else 1


if __name__ == "__main__":
    sys.exit(main())
