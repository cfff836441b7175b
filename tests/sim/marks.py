#!/usr/bin/env python3
# alone: it reads what all other programs of the run have written
"""Checks that each env_mark() in the product was reached, and reports in TAP.

    marks.py FILE

The simulator's kernel appends to FILE, as `COUNT NAME`, in every program that runs with SIM_MARKS=FILE.
"""

import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PRODUCT = ("common", "proto", "controller", "broker")
TOKEN = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\w+|\S""", re.DOTALL)


def read_names(tokens: list[str]) -> list[str]:
    """The names that a call may pass, from the tokens behind `env_mark`. Empty unless each is a literal, alone or a branch of `?:`."""
    names: list[str] = []
    operand: list[str] = []
    depth, is_second_argument = 0, False
    for token in tokens[1:] if tokens[:1] == ["("] else []:
        if depth > 0 or token not in (",", "?", ":", ")"):
            depth += (token in "([{") - (token in ")]}")
            operand.append(token)
            continue
        if is_second_argument and token != "?":
            if not operand or not all(part.startswith('"') for part in operand):
                return []
            names.append("".join(part[1:-1] for part in operand))
        if token == ")":
            return names
        is_second_argument |= token == ","
        operand = []
    return []


def find_calls() -> Iterator[tuple[str, list[str]]]:
    """The place and the names of each use of env_mark."""
    for path in sorted(path for folder in PRODUCT for path in (ROOT / folder).rglob("*") if path.suffix in (".c", ".h", ".def")):
        text = path.read_text()
        if "env_mark" not in text:
            continue
        found = [token for token in TOKEN.finditer(text) if not token[0].startswith(("/*", "//"))]
        tokens = [token[0] for token in found]
        for i, token in enumerate(tokens):
            if token == "env_mark" and tokens[i - 1] != "void":
                line = text.count("\n", 0, found[i].start()) + 1
                yield f"{path.relative_to(ROOT)}:{line}", read_names(tokens[i + 1 :])


def main(path: Path) -> int:
    reached = Counter(line.partition(" ")[2] for line in path.read_text().splitlines())
    results = []
    for place, names in find_calls():
        if not names:
            results.append(f"not ok - {place}: cannot read the name of this mark; use a string literal, or `?:` between literals")
        for name in names:
            verdict = f"was reached in {reached[name]} simulations" if reached[name] else "was never reached"
            results.append(f'{"ok" if reached[name] else "not ok"} - {place}: the mark "{name}" {verdict}')
    print(*results, sep="\n")
    return 0 if results and all(result.startswith("ok") for result in results) else 1


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])) if sys.argv[1:] else __doc__)
