#!/usr/bin/env -S python3 -B
"""Skiff, its floor and Kafka on the disks that users have. `make bench-tools` builds what this needs, and README.md explains the method.

SKIFF_SERVER names another program for Skiff. The exit status is 77 if this machine cannot make the disks or the baseline.
"""

import argparse
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import product
from pathlib import Path

from disk_rows import DISKS, ORDINARY, RELEASE, ROWS, SYSTEMS, USUAL_ROWS, metric_of
from disk_run import FLOOR, KAFKA, ROOT, TOOLS, Figures, Run, measure, output_of, with_kafka_env

FLOOR_WAITS = [(0, 0), (10, 10), (0, 50)]  # LEAST and MOST of floor_server.c
FLOOR_SECONDS_MAX = 5  # it has no work in the background that a longer run would meet; only Java's producer gets faster with time
COUNT_MAX = 2_000_000  # what a device of 3 GiB holds


def list_of(choices: Iterable[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if unknown := [name for name in text.split(",") if name not in choices]:
            raise argparse.ArgumentTypeError(f"'{unknown[0]}' is not one of {', '.join(choices)}")
        return text.split(",")

    return parse


def positive(text: str) -> int:
    if not text.isdecimal() or not 1 <= int(text) <= COUNT_MAX:
        raise argparse.ArgumentTypeError(f"give a number from 1 to {COUNT_MAX}")
    return int(text)


def setting(text: str) -> str:
    if text.find("=") < 1:
        raise argparse.ArgumentTypeError("give KEY=VALUE")
    return text


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--disks", type=list_of(DISKS), default="cloud,desktop", help=f"of {', '.join(DISKS)} (%(default)s)")
    add("--nodes", type=list_of(["1", "3"]), default="1,3", help="(%(default)s)")
    add("--rows", type=list_of(ROWS), default=USUAL_ROWS, help=f"of {', '.join(ROWS)} (all but the last)")
    add("--only", type=list_of(SYSTEMS), default="floor,skiff-fsync,kafka", help=f"of {', '.join(SYSTEMS)} (%(default)s)")
    add("--seconds", type=positive, default=12, help="for each row (%(default)s)")
    add("--count", type=positive, default=1_000_000, help="a row also ends after so many operations (%(default)s)")
    add("--rate", type=positive, help="records a second in the row `paced` (1,000, or half of the floor's capacity if that is less)")
    add("--rounds", type=positive, default=1, help="the systems take turns, in the opposite order in every other round")
    add("--pairs", type=positive, help="so many rounds of Skiff and the baseline: large-acks-1 with one node on the ordinary disk")
    add("--baseline", type=os.path.abspath, help=f"the program of that system ({RELEASE}, which is built once)")
    for name, whose in ("--set", "Skiff's nodes"), ("--topic-set", "Skiff's topics"), ("--client-set", "librdkafka"):
        add(name, type=setting, action="append", default=[], metavar="KEY=VALUE", help=f"a setting of {whose}")
    add("--xfs", action="store_true", help="in place of ext4")
    add(
        "--work",
        type=os.path.abspath,
        default=str(ROOT / "build/bench-disks"),
        help="the folder for `results`, and `run` with the last logs",
    )
    add("--append", action="store_true", help="add to the results that are there, and print no tables")
    if pairs := parser.parse_args().pairs:
        parser.set_defaults(disks=ORDINARY, nodes="1", rows="large-acks-1", only="skiff-fsync,baseline", rounds=pairs)
    return parser.parse_args()


def build_release() -> str:
    """The tests' build of a release is not optimized."""
    folder = ROOT / f"build/released/{RELEASE}-measured"
    if not (folder / "build/release/skiff").exists():
        if subprocess.run(["git", "-C", ROOT, "cat-file", "-e", RELEASE], capture_output=True).returncode != 0:
            print(f"disks: git does not know commit {RELEASE} here. Name a program with --baseline.", file=sys.stderr)
            sys.exit(77)
        print(f"Building {RELEASE} in {folder}.", flush=True)
        folder.mkdir(parents=True, exist_ok=True)
        output_of("git", "-C", ROOT, "archive", "--output", folder / "source.tar", RELEASE)
        output_of("tar", "-C", folder, "-xf", folder / "source.tar")
        output_of("env", "-u", "MAKEFLAGS", "make", "-C", folder, f"-j{os.cpu_count()}", "MODE=release", "WERROR=", "build/release/skiff")
    return str(folder / "build/release/skiff")


def find_servers(options: argparse.Namespace) -> dict[str, str]:
    servers = dict.fromkeys(SYSTEMS, os.path.abspath(os.environ.get("SKIFF_SERVER") or TOOLS / "skiff")) | {"floor": FLOOR, "kafka": KAFKA}
    if "baseline" in options.only:
        servers["baseline"] = options.baseline or build_release()
    tools = [str(TOOLS / name) for name in ("admin", "disk-client", "floor-server", "load", "probe", "slow-disk")]
    for program in [*tools, *(servers[system] for system in options.only)]:
        if not os.access(program, os.X_OK):
            sys.exit(f"disks: {program} is not there. `make bench-tools` builds the programs of this checkout.")
    return servers


def leave_out_java(options: argparse.Namespace) -> None:
    if ("kafka" in options.only or "java" in options.rows) and (reason := output_of(*with_kafka_env("kafka_missing"))):
        print(f"Kafka and Java's producer are left out: {reason}.", flush=True)
        options.only = [system for system in options.only if system != "kafka"]
        options.rows = [row for row in options.rows if row != "java"]


def try_slow_disk(options: argparse.Namespace) -> None:
    if set(options.disks) != {ORDINARY}:
        Path(options.work, "run").mkdir(exist_ok=True)
        command = [TOOLS / "slow-disk", *["--xfs"] * options.xfs, "desktop", Path(options.work, "run/trial"), "--", "true"]
        if status := subprocess.run(list(map(str, command))).returncode:
            sys.exit(status)


def measure_floor(run: Run) -> Figures:
    """The figures of the best variant. With one request at a time, there is nobody to wait for."""
    row = ROWS[run.row]
    run = replace(run, server=FLOOR, seconds=run.seconds if row.work == "java" else min(run.seconds, FLOOR_SECONDS_MAX))
    waits = FLOOR_WAITS[:1] if row.work in ("single", "commit") else FLOOR_WAITS
    variants = [measure(replace(run, floor_wait=wait)) | {"wait-percent": wait[1]} for wait in waits]
    return min(variants, key=lambda figures: -figures["per-s"] if row.batch_bytes else figures["p50-us"])


def measure_capacity(run: Run) -> float:
    """The floor's records a second if each has a request of its own, as at a low rate."""
    settings = [*ROWS[run.row].settings, "batch.num.messages=1", *run.client_settings]
    return measure(replace(run, server=FLOOR, row="small", number=1, seconds=1, client_settings=settings, floor_wait=FLOOR_WAITS[-1]))[
        "per-s"
    ]


def record(options: argparse.Namespace, run: Run, system: str, figures: Figures) -> None:
    with Path(options.work, "results").open("a") as results:
        results.writelines(f"{system} {metric_of(run.disk, run.nodes, run.row, name)} {value:.12g}\n" for name, value in figures.items())
    print(f"  {system:14} {run.disk}/{run.nodes}/{run.row}:", *(f"{name}={value:.12g}" for name, value in figures.items()), flush=True)


def measure_row(options: argparse.Namespace, servers: dict[str, str], run: Run) -> None:
    pace: Figures = {}
    if ROWS[run.row].work == "paced":
        capacity = measure_capacity(run) if "floor" in options.only or not options.rate else 0
        run = replace(run, number=options.rate or min(run.number, max(int(capacity / 2), 1)))
        pace = {"rate": run.number, "capacity": capacity}
    for number in range(options.rounds):
        for system in options.only[:: -1 if number % 2 else 1]:
            its_run = replace(run, server=servers[system])
            if system.startswith("skiff-"):
                nodes, topics = SYSTEMS[system].node_settings, SYSTEMS[system].topic_settings
                its_run = replace(its_run, node_settings=[*nodes, *options.set], topic_settings=[*topics, *options.topic_set])
            record(options, run, system, (measure_floor if system == "floor" else measure)(its_run) | pace)


def main() -> None:
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda caught, _: sys.exit(128 + caught))
    options = parse_options()
    servers, results = find_servers(options), Path(options.work, "results")
    results.parent.mkdir(parents=True, exist_ok=True)
    try_slow_disk(options)
    leave_out_java(options)
    if not options.append:
        results.write_text("")
    for disk, nodes, row in product(options.disks, options.nodes, options.rows):
        run = Run(
            folder=f"{options.work}/run",
            disk=disk,
            is_xfs=options.xfs,
            nodes=int(nodes),
            server=FLOOR,
            row=row,
            number=ROWS[row].number,
            seconds=options.seconds,
            count=options.count,
            node_settings=[],
            topic_settings=[],
            client_settings=options.client_set,
        )
        measure_row(options, servers, run)
    if not options.append:
        print(output_of(ROOT / "tests/bench/report.py", "disks", results))


if __name__ == "__main__":
    main()
