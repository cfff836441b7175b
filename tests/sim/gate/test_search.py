#!/usr/bin/env python3
# computes
"""The search, the gate's file, and the verdict "too little". Reports in TAP.

    test_search.py BUILD

BUILD holds `sim`, and `sim-planted` with the seeds of planted_presets.c.
"""

import os
import re
import resource
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

SIM, PLANTED, SEEDS = f"{sys.argv[1]}sim", f"{sys.argv[1]}sim-planted", "tests/sim/gate/seeds.py"
failures: list[str] = []


def check(name: str, is_good: object, shown: str) -> None:
    print(f"{'ok' if is_good else 'not ok'} - {name}", flush=True)
    if not is_good:
        failures.append(name)
        print(*(f"# {line}" for line in shown.splitlines()), sep="\n")


def run(command: str) -> tuple[int, str]:
    done = subprocess.run(command.split(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300, check=False)
    return done.returncode, done.stdout


def expect(name: str, command: str, status: int, pattern: str) -> str:
    actual, output = run(command)
    check(name, actual == status and re.search(pattern, output, re.MULTILINE), f"{command}: status {actual}\n{output}")
    return output


def wait_until(holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while not holds() and time.monotonic() < deadline:
        time.sleep(0.01)


def kept_in(path: Path) -> dict[str, str]:
    """The failure of each command."""
    return dict(re.findall(r"^(\S.*)\n  failed: (.*)\n", path.read_text() if path.exists() else "", re.MULTILINE))


def search_into(path: Path, options: str) -> str:
    return f"{PLANTED} {options} --keep {path} --commit abc1234"


def test_search_keeps_failures(path: Path) -> None:
    path.write_text("build/asan/sim all --seed 1 --runs 5\n")
    # With five jobs the failing seeds begin at once, however busy the machine is.
    output = expect(
        "a search fails if a seed does", search_into(path, "faulty --with tiers --search 1 --hang 1 --seed 1 --jobs 5"), 1, "^not ok"
    )
    seeds, rate = re.findall(r"^not ok - the search ran for \d+ s: (\d+) seeds, 3 failed, a rate of 1 in (\d+\.\d)", output, re.MULTILINE)[
        0
    ]
    check("it prints the rate", abs(int(seeds) / 3 - float(rate)) < 0.1, output)
    planted = {
        f"{PLANTED} faulty --with tiers --seed 2": "at abc1234, Q-LOST: planted in two lines",
        f"{PLANTED} faulty --with tiers --seed 3": "at abc1234, N-CRASH: died of an assertion",
        f"{PLANTED} faulty --with tiers --seed 4": "at abc1234, N-HANG: did not end within 1 s",
    }
    check("it keeps a broken invariant, a crash and a hang", kept_in(path) == planted, path.read_text())
    check("it leaves the file's other lines", path.read_text().startswith("build/asan/sim all --seed 1 --runs 5\n"), path.read_text())
    expect("a kept command repeats its failure", next(iter(planted)), 1, "^not ok - seed 2: Q-LOST")
    expect("the gate is red for each", f"{SEEDS} --file {path} check", 1, r"(^not ok - .* nobody has explained .*\n){3}")


def test_interrupted_search(path: Path, number: signal.Signals, kill: Callable[[int, int], None]) -> None:
    command = search_into(path, "blocked --search 600 --seed 1 --jobs 3")
    with subprocess.Popen(command.split(), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, start_new_session=True) as search:
        wait_until(lambda: len(kept_in(path)) == 2)
        kill(search.pid, number)
        output = search.communicate(timeout=120)[0]
    seeds = sorted(command.split()[-1] for command in kept_in(path))
    check(f"{number.name} loses no failure behind a blocked seed, and adds none", seeds == ["2", "3"], path.read_text())
    if number != signal.SIGKILL:
        is_told = "seed 1 was cut short" in output and re.search(r"^not ok - the search was stopped .* 2 failed", output, re.MULTILINE)
        check(f"after {number.name} the search prints its rate", search.returncode == 1 and is_told, output)


def test_other_searches(path: Path) -> None:
    green = search_into(path, "faulty --search 1 --jobs 1")
    output = expect("a search without failures passes", green, 0, r"^ok - the search ran for \d+ s: \d+ seeds, 0 failed")
    check("it keeps nothing", path.read_text() == "", path.read_text())
    other = expect("a search ends after 100 failures", search_into(path, "broken --search 600 --jobs 1"), 1, "stopped .* 100 failed")
    firsts = re.findall(r"from seed (\d+)", output + other)
    check("each search draws other seeds", len(set(firsts)) == 2, str(firsts))
    expect(
        "a search that cannot keep failures does not begin", search_into(path / "none", "faulty --search 600"), 1, r"\Anot ok - cannot keep"
    )
    expect("a search needs a file", f"{PLANTED} --search 1", 2, "need each other")


def test_explanations(path: Path) -> None:
    ranged, single = "build/mutants/sim logs --seed 1 --runs 5", "build/mutants/sim all --seed 7"
    failed = f"{ranged}\n{single}\n  failed: at abc1234, Q-LOST: planted\n"
    for name, text in {
        "a seed without a cause": f"{single}\n",
        "a seed that has merely stopped failing": f"{failed}  cause: it passes now\n",
        "a cause in a file that does not exist": f"{failed}  cause: broker/none.c: It lost a record.\n",
        "a seed of a build that the gate lacks": "build/debug/sim --seed 7\n  cause: broker/main.c: It lost a record.\n",
    }.items():
        path.write_text(text)
        expect(f"the gate is red for {name}", f"{SEEDS} --file {path} check", 1, "^not ok - .* --seed 7: ")
    path.write_text(f"{failed}  cause: broker/main.c: It lost a record.\n")
    expect("an explained failure is green", f"{SEEDS} --file {path} check", 0, f"^ok - {single}")
    more = ranged.replace("--seed 1", "--seed 1000001")
    listed = rf"\A'{ranged}'\n'{more}'\n'{single}'\n\Z"
    expect("it joins the gate, and only ranges are multiplied", f"{SEEDS} --file {path} gate build/mutants/sim 2", 0, listed)
    path.write_text(f"{single} --only kill\n")
    expect("a line that cannot be read is an error", f"{SEEDS} --file {path} gate build/asan/sim 1", 1, ":1: expected")
    expect("the gate's own file can be read", f"{SEEDS} gate build/asan/sim 1", 0, "^'build/asan/sim ")


def test_too_little() -> None:
    for name, options, status, pattern in [
        ("a preset must have each event", "no-rare-event --runs 30", 1, "too little: 0 rare events in 30 seeds"),
        ("but not in too few seeds", "no-rare-event --runs 29", 0, "too few seeds .*: rare events"),
        ("a forced mix may lack a rare event, and says so", "no-rare-event --with tiers", 0, "never happened.*: rare events"),
        ("a forced mix must do the plain work of its features", "no-work --with tiers", 1, "too little: 0 records in 40 seeds"),
        ("but not with --only", "no-work --only kill", 0, "never happened.*: records"),
        ("one seed may do nothing", "no-work --seed 1", 0, "too few seeds .*: records"),
        ("one seed may be vacuous", "always-vacuous --seed 1", 0, "1 vacuous"),
        ("a preset must have few vacuous seeds", "often-vacuous", 1, "too little done in 14 of 40 seeds"),
        ("forced faults may cause more", "often-vacuous --faults full", 0, "14 vacuous"),
        ("but not in most seeds", "always-vacuous --faults full", 1, "too little done in 40 of 40 seeds"),
    ]:
        expect(name, f"{PLANTED} {options}", status, pattern)
    calm = f"{SIM} logs --with tiers --calm --runs 8 --jobs 1"
    expect("a calm cluster needs no faults of its store", calm, 0, "never happened.* faults of the store")
    # No seed of this preset has the transactions or share groups that an ambush needs.
    idle = f"{SIM} logs --without disks,shards,moves,compaction --nodes 3 --faults ambush --runs 20 --jobs 1"
    expect("a cluster must have one of its forced faults", idle, 1, "too little: 0 faults in 20 seeds")


def test_exclusions() -> None:
    for options, error in {
        "--with tiers,mistakes": "the features mistakes and tiers exclude each other",
        "--with registry,schema-check": "the features schema-check and registry exclude each other",
        "groups --with mistakes": "the features mistakes and group exclude each other",
        "--with recovery --faults kill,wipe": "the feature recovery excludes the fault wipe",
        "--with os-flush --faults eio": "the feature os-flush excludes the fault eio",
        "--with tiers --without tiers": "--with and --without both name tiers",
        "--with nodes --nodes 3": "the feature nodes needs --nodes 4 or more",
        "--with liveness --calm": "--calm excludes the feature liveness",
        "--faults kill --calm": "--calm excludes --faults",
    }.items():
        expect(f"sim {options} is refused", f"{SIM} {options}", 2, rf"\A{error}\n\Z")
    # The preset gives this seed the faults power and rot.
    expect(
        "a forced feature removes the preset's faults that it excludes",
        f"{SIM} transactions --with recovery --seed 2",
        0,
        r"power, \d+ faults$",
    )


def main() -> int:
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        test_search_keeps_failures(folder / "kept")
        test_interrupted_search(folder / "interrupted", signal.SIGINT, os.killpg)
        test_interrupted_search(folder / "terminated", signal.SIGTERM, os.kill)
        test_interrupted_search(folder / "killed", signal.SIGKILL, os.killpg)
        test_other_searches(folder / "other")
        test_explanations(folder / "explained")
    test_too_little()
    test_exclusions()
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
