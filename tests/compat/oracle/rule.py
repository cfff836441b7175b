"""How a rule names the differences that it allows. Where it names only the type of a value, its condition has to narrow that."""

import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any, Literal, NamedTuple

from conditions import Case
from wire_diff import short

ABSENT = "absent"  # an entry of a list that only the other broker has
WHOLE = "Response"  # the field that differs if only one broker has responded


class Order(Enum):
    """A number as it compares with that of the other broker."""

    LOWER = -1
    HIGHER = 1


class Mismatch(NamedTuple):
    path: str
    kafka: Any
    skiff: Any

    def __str__(self) -> str:
        return f"{self.path or 'the answer'}: Kafka {short(self.kafka)}, Skiff {short(self.skiff)}"

    @property
    def field(self) -> str:
        """The path without the keys and positions of entries, such as `.Topics.Partitions.ErrorCode`."""
        return re.sub(r"\[.*?\]|\d+(?=\.|$)", "", self.path) or "." + WHOLE


def fits(value: Any, wanted: Any, other: Any) -> bool:
    """`wanted` is a value, a type, an Order, some fields of a struct, or a tuple of these to choose from."""
    if isinstance(wanted, tuple):
        return any(fits(value, choice, other) for choice in wanted)
    if isinstance(wanted, Order):
        return type(value) is type(other) is int and (value - other) * wanted.value > 0
    if isinstance(wanted, type):
        return type(value) is wanted and value != ABSENT
    if isinstance(wanted, dict):
        return isinstance(value, dict) and all(name in value and fits(value[name], inner, None) for name, inner in wanted.items())
    return type(value) is type(wanted) and value == wanted


@dataclass(frozen=True)
class Differs:
    """In responses of the APIs that match, these fields may have these values. A field is named by the end of its path."""

    api: str
    fields: str  # separated by spaces
    kafka: Any
    skiff: Any

    def __post_init__(self) -> None:
        if not re.fullmatch(r"\w+([. ]\w+)*", self.fields):
            raise ValueError(f"a difference of {self.api} needs the names of its fields, not {self.fields!r}")
        if "ErrorCode" in self.fields and any(fits(9998, self.kafka, code) and fits(code, self.skiff, 9998) for code in (9997, 9999)):
            raise ValueError(f"a difference of {self.api} needs the error codes of at least one broker")

    def covers(self, api: str, mismatch: Mismatch) -> bool:
        return (
            bool(re.fullmatch(self.api, api))
            and mismatch.field.endswith(tuple("." + name for name in self.fields.split()))
            and fits(mismatch.kafka, self.kafka, mismatch.skiff)
            and fits(mismatch.skiff, self.skiff, mismatch.kafka)
        )


def either_way(api: str, fields: str, one: Any, other: Any) -> list[Differs]:
    return [Differs(api, fields, one, other), Differs(api, fields, other, one)]


def only(apis: list[str], differences: list[Differs]) -> list[Differs]:
    return [replace(difference, api=api) for api in apis for difference in differences if re.fullmatch(difference.api, api)]


@dataclass(frozen=True, eq=False)
class Rule:
    """With the scope `sequence`, the brokers are in different states afterwards, so the sequence ends."""

    reason: str
    scope: Literal["field", "sequence"]
    differences: list[Differs]
    applies: Callable[[Case], object] = lambda case: True

    def __post_init__(self) -> None:
        if not self.differences:
            raise ValueError(f"the rule {self.reason!r} names no difference")

    def covers(self, api: str, mismatch: Mismatch) -> bool:
        return any(difference.covers(api, mismatch) for difference in self.differences)
