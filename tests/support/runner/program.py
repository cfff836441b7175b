"""A test program, and how it may share the machine."""

import re
import shlex
import zlib
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

HEAD_LINES = 12
ASSIGNMENT = re.compile(r"[A-Z_][A-Z0-9_]*=")


class Kind(Enum):
    WAITS = "waits"  # a script that mostly waits for nodes
    COMPUTES = "computes"  # a compiled program, or a script with the line `# computes` in its head
    ALONE = "alone"  # a script with the line `# alone`: it runs when all others have ended, with nothing beside it
    BUILD = "build"  # reports no test


def kind_of(path: Path) -> Kind:
    try:
        with path.open("rb") as file:
            head = file.read(4096)
    except OSError:
        return Kind.COMPUTES
    if not head.startswith(b"#!"):
        return Kind.COMPUTES
    for line in head.splitlines()[:HEAD_LINES]:
        if found := re.match(rb"# (alone|computes)(:|$)", line):
            return Kind(found[1].decode())
    return Kind.WAITS


@dataclass(frozen=True, eq=False)
class Program:
    text: str
    variables: dict[str, str]
    command: list[str]
    kind: Kind
    needs: Program | None = None

    @staticmethod
    def parse(text: str, needs: Program | None = None) -> Program:
        words, variables = shlex.split(text), {}
        while len(words) > 1 and ASSIGNMENT.match(words[0]):
            name, _, value = words.pop(0).partition("=")
            variables[name] = value
        return Program(" ".join(text.split()), variables, words, kind_of(Path(words[0])), needs)

    @staticmethod
    def parse_build(text: str) -> Program:
        return Program(" ".join(text.split()), {}, shlex.split(text), Kind.BUILD)

    @property
    def slots(self) -> int:
        return int(self.variables.get("TEST_SLOTS", 1))

    @property
    def file_name(self) -> str:
        return re.sub(r"[^A-Za-z0-9.=-]+", "_", self.text.replace("build/", "")).strip("_.")[-200:]

    @property
    def folder_suffix(self) -> str:
        """Keeps apart the folders of scripts with one name, and of one script with other arguments."""
        return f"-{zlib.crc32(self.text.encode()) & 0xFFFFFF:06x}"


def parse_programs(words: list[str], needs: Program | None = None) -> list[Program]:
    programs, shared = [], []
    for word in words:
        if all(ASSIGNMENT.match(part) for part in shlex.split(word)):
            shared.append(word)
        else:
            programs.append(Program.parse(" ".join([*shared, word]), needs))
    return programs
