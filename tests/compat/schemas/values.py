"""What the comparisons of values share: our answers, mutations and the report. GENERATED_SEED=N asks about other records."""

import collections
import os
import random

import beside

Schema = tuple[str, dict[str, str]]  # a text and its references
Answer = tuple[bool, bytes]  # whether it fits; the result, or the reason

rng = random.Random(int(os.environ.get("GENERATED_SEED", 1)))


def ask(command: list[str], words: str, questions: list[tuple[Schema, bytes]]) -> list[Answer]:
    answers = beside.ask(command, words, [[schema, (data.hex(), {})] for schema, data in questions])
    return [(word == "fits", bytes.fromhex(texts[0]) if word == "fits" else texts[0].encode()) for word, texts in answers]


def ours(call: str, kind: str, questions: list[tuple[Schema, bytes]]) -> list[Answer]:
    """`call` is check, decode or encode. The bytes of a record are those behind the id."""
    return ask([os.environ["OURS"]], f"{call} {kind}", questions)


def mutated(data: bytes) -> bytes:
    at = rng.randrange(len(data) + 1)
    byte = bytes([rng.choice([0, 1, 2, 0x7F, 0x80, 0xFF, rng.randrange(256)])])
    flipped = bytes(old ^ 1 << rng.randrange(8) for old in data[at : at + 1])
    middle, skipped = rng.choice([(byte, 0), (byte, 1), (flipped, 1), (flipped, 1), (b"", 1), (b"", len(data)), (data[at : at + 4], 0)])
    return data[:at] + middle + data[at + skipped :]


class Report:
    def __init__(self, *outcomes: str) -> None:
        """Each of the outcomes must occur."""
        self.counts = collections.Counter(dict.fromkeys(outcomes, 0))
        self.differences: list[tuple[list[Schema], str]] = []

    def note(self, outcome: str, is_same: bool, schema: Schema, *shown: object) -> None:
        self.counts[outcome] += 1
        if not is_same:
            self.differences.append(([schema], "\n".join(map(repr, (outcome, *shown)))))

    def finish(self, name: str) -> int:
        return beside.verdict(name, self.counts, self.differences)
