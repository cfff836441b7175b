"""The list of each program's seconds: on the clock, on a CPU (with all that it started), and its name."""

import os
from pathlib import Path
from typing import NamedTuple


class Seconds(NamedTuple):
    wall: float
    cpu: float


def read_times(path: Path) -> dict[str, Seconds]:
    times = {}
    for line in path.read_text().splitlines() if path.exists() else []:
        try:
            wall, cpu, name = line.split(maxsplit=2)
            times[name] = Seconds(float(wall), float(cpu))
        except ValueError:
            continue  # the heading
    return times


def write_times(path: Path, times: dict[str, Seconds]) -> None:
    rows = sorted(times.items(), key=lambda row: (-row[1].cpu, row[0]))
    path.parent.mkdir(parents=True, exist_ok=True)
    draft = path.with_name(f"{path.name}.{os.getpid()}")
    draft.write_text("seconds     CPU program\n" + "".join(f"{wall:7.1f} {cpu:7.1f} {name}\n" for name, (wall, cpu) in rows))
    draft.replace(path)
