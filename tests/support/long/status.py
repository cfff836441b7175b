"""tests/long.txt: a line for each long target, with the verdict of its last whole run."""

import re
import zlib
from pathlib import Path
from typing import NamedTuple

HEADING = """\
# The last whole run of each long target. Only tests/long.py writes this file: a line whose checksum is wrong counts as never run.
# target        verdict  commit        minutes  ended (UTC)          checksum
"""
LINE = re.compile(r"(\S+) +(green|red) +([0-9a-f]{12}) +(\d+) +(\S+) +([0-9a-f]{8})\s*")


class Line(NamedTuple):
    target: str
    verdict: str
    commit: str
    minutes: int
    ended: str  # ISO 8601, which sorts by time

    @property
    def checksum(self) -> str:
        """It stops nobody who means to cheat. It shows an edit by hand, and a merge that has mixed two lines."""
        return f"{zlib.crc32(' '.join(map(str, self)).encode()):08x}"

    def __str__(self) -> str:
        return f"{self.target:15} {self.verdict:8} {self.commit} {self.minutes:8}  {self.ended}  {self.checksum}"


def parse_status(text: str) -> dict[str, Line]:
    """Where a merge has left two lines of one target, the later run counts."""
    lines = []
    for found in filter(None, map(LINE.fullmatch, text.splitlines())):
        line = Line(found[1], found[2], found[3], int(found[4]), found[5])
        if line.checksum == found[6]:
            lines.append(line)
    return {line.target: line for line in sorted(lines, key=lambda line: line.ended)}


def read_status(path: Path) -> dict[str, Line]:
    return parse_status(path.read_text(errors="replace")) if path.exists() else {}


def format_status(targets: list[str], lines: dict[str, Line]) -> str:
    return HEADING + "".join(f"{lines.get(target, f'{target:15} never')}\n" for target in targets)
