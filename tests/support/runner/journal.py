"""The results of the programs that have ended, on disk, so that a run can pause and resume (tests/long.py)."""

import json
from pathlib import Path
from typing import NamedTuple

PAUSED = "paused"


class Result(NamedTuple):
    program: str
    passed: int
    failed: int
    skipped: int
    failure: list[str]  # the lines that describe the first failure


class Journal:
    """Each line is a result, or says that the run paused there."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def read_entries(self) -> list[object]:
        entries = []
        for line in self.path.read_text().splitlines() if self.path.exists() else []:
            try:
                entries.append(json.loads(line))
            except ValueError:
                continue  # a crash has torn this line, so its program runs again
        return entries

    def append(self, entry: object) -> None:
        with self.path.open("a") as file:
            file.write(f"\n{json.dumps(entry)}")

    def results(self) -> list[Result]:
        return [Result(*entry) for entry in self.read_entries() if isinstance(entry, list)]

    def add(self, result: Result) -> None:
        self.append(result)

    def pause(self) -> None:
        self.append(PAUSED)

    def pauses(self) -> int:
        return self.read_entries().count(PAUSED)
