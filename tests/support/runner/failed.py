"""The file that lists the programs which have not passed, so that a later run can take only those."""

import os
from collections.abc import Iterable
from pathlib import Path


class FailedList:
    """A program is on the list from the start of its run until it passes, so an interrupted run leaves out none."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.texts = set(path.read_text().splitlines()) if path.exists() else set()

    def add(self, texts: Iterable[str]) -> None:
        self.texts.update(texts)
        self._write()

    def remove(self, texts: Iterable[str]) -> None:
        self.texts.difference_update(texts)
        self._write()

    def _write(self) -> None:
        draft = self.path.with_suffix(f".{os.getpid()}")
        draft.write_text("".join(f"{text}\n" for text in sorted(self.texts)))
        draft.replace(self.path)
