#!/usr/bin/env python3
"""Finds the source files that use each other in a circle, by the symbols of the release build. Reports in TAP.

A circle may not cross a folder, and the circles of a folder must have the sizes in circles.txt. With -v, all circles are listed.
"""

import os
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LIMITS = "tests/lint/circles.txt"


def read_uses():
    """Maps each source file to those whose symbols it uses."""
    sources = [path for top in ("common", "proto", "controller", "broker") for path in Path(top).rglob("*.c") if "kmsgc" not in path.name]
    source_of = {f"build/release/{path.with_suffix('.o')}": path for path in sources}
    defined_in, needs = {}, defaultdict(set)
    for line in subprocess.check_output(["nm", "-APg", *source_of], text=True).splitlines():
        file, symbol, kind = line.split()[:3]
        if kind == "U":
            needs[source_of[file[:-1]]].add(symbol)
        else:
            defined_in[symbol] = source_of[file[:-1]]
    return {path: {defined_in[symbol] for symbol in needs[path] if symbol in defined_in} for path in sources}


def find_reachable(uses, start):
    reached, new = set(), uses[start]
    while new:
        reached |= new
        new = set().union(*(uses[path] for path in new)) - reached
    return reached


def find_circles(uses):
    reachable = {path: find_reachable(uses, path) for path in uses}
    circles = {frozenset(other for other in reachable[path] if path in reachable[other]) for path in uses}
    return sorted((sorted(circle) for circle in circles if circle), key=len, reverse=True)


def report(is_good, title, circles):
    print(f"{'ok' if is_good else 'not ok'} - {title}")
    for circle in circles if not is_good or "-v" in sys.argv else []:
        print(f"# {len(circle)} files:", *(path.name for path in circle))
    return is_good


def main():
    os.chdir(ROOT)
    rows = [line.split() for line in Path(LIMITS).read_text().splitlines() if line and not line.startswith("#")]
    listed = {Path(folder): [int(size) for size in sizes] for folder, *sizes in rows}
    circles = find_circles(read_uses())
    crossing = [circle for circle in circles if len({path.parent for path in circle}) > 1]
    passed = [report(not crossing, "no circle crosses a folder", crossing)]
    for folder in sorted(listed.keys() | {circle[0].parent for circle in circles}):
        own = [circle for circle in circles if circle[0].parent == folder]
        sizes, allowed = [len(circle) for circle in own], listed.get(folder, [])
        passed.append(report(sizes == allowed, f"{folder} has circles of {sizes} files, and {LIMITS} says {allowed}", own))
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
