"""Sends each request of a sequence to both brokers, and stops at the first difference that is not allowed."""

import re
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from allowed import judge
from client import MAY_BLOCK, Client, Request, Response
from conditions import Case, disputed_partitions

from broker import Message, attempts

READ_ONLY = re.compile(r".*Describe.*|List.*|OffsetFetch")
MAY_ASSIGN = "JoinGroup", "ConsumerGroupHeartbeat"
STALE_READ_SECONDS = 10


@dataclass
class Exchange:
    """A request with Kafka's response. That of a blocked request comes after the later request `answered_after`, or never."""

    request: Request
    response: Response | None = None
    answered_after: int | None = None
    met_empty_group: bool = False  # a JoinGroup with a member id, sent to an empty consumer or streams group
    disputed: set[tuple[str, int]] = field(default_factory=set)  # the partitions whose target owners differed after it


class Difference(Exception):
    def __init__(self, api: str, lines: list[str], number: int = -1, expected: Any = None) -> None:
        super().__init__("\n".join(f"{api} {line}" for line in lines))
        self.number, self.expected = number, expected
        line = next((line for line in lines if "ErrorCode:" in line), lines[0])
        path, _, values = line.partition(": ")
        self.kind = api + " " + re.sub(r"\[.*?\]|\d", "", path) + (" " + values if path.endswith("ErrorCode") else "")


class Diverged(Exception):
    """An allowed difference has left the brokers in different states."""


def differing_part(kafka: Any, skiff: Any, paths: str) -> Any:
    """Kafka's response, cut down to the fields in `paths` that differ."""
    if isinstance(kafka, dict) and isinstance(skiff, dict):
        names = [name for name in kafka if kafka[name] != skiff.get(name) and f".{name}" in paths]
        return {name: differing_part(kafka[name], skiff.get(name), paths) for name in names} or ({} if kafka == skiff else kafka)
    if isinstance(kafka, list) and isinstance(skiff, list) and len(kafka) == len(skiff):
        return [differing_part(left, right, paths) for left, right in zip(kafka, skiff, strict=True)]
    return kafka


class Comparison:
    def __init__(self, kafka: Client, skiff: Client) -> None:
        self.kafka, self.skiff = kafka, skiff
        self.history: list[Exchange] = []
        self.blocked: dict[int, Callable[[Message], None]] = {}
        self.allowed: Counter[str] = Counter()

    def send(self, request: Request, on_response: Callable[[Message], None]) -> None:
        number = len(self.history)
        is_rejoin = request.api == "JoinGroup" and bool(request.body["MemberId"])
        self.history.append(Exchange(request, met_empty_group=is_rejoin and self.skiff.has_empty_group(request.body["GroupId"])))
        self.skiff.send(number, request)
        if request.api in MAY_BLOCK and self.kafka.describe_classic(request.body["GroupId"])["Members"]:
            self.kafka.send(number, request)
            self.blocked[number] = on_response
        else:
            skiff = self.skiff.response(number)
            self.kafka.send(number, with_time_to_acquire(request, skiff))
            self._compare(number, skiff, on_response)
        if self.blocked and not READ_ONLY.fullmatch(request.api):
            self._collect_blocked()

    def _collect_blocked(self) -> None:
        """If one broker has answered a blocked request, the other has to."""
        self.skiff.await_dispatch()
        self.kafka.await_dispatch()
        while ready := [number for number in self.blocked if self._is_answered(number)]:
            self._compare(ready[0], self.skiff.response(ready[0]), self.blocked.pop(ready[0]))

    def _is_answered(self, number: int) -> bool:
        """The answer to a stable group's SyncGroup may still wait for a flush, and a JoinGroup sent before it would change it."""
        if self.kafka.has_response(number) or self.skiff.has_response(number):
            return True
        request = self.history[number].request
        return request.api == "SyncGroup" and self.kafka.describe_classic(request.body["GroupId"])["GroupState"] == "Stable"

    def _compare(self, number: int, skiff: Response, on_response: Callable[[Message], None]) -> None:
        """Kafka's reads may lag, and it resolves a new member's regex later, so these are repeated. Skiff has to be right at once."""
        exchange = self.history[number]
        request = exchange.request
        exchange.answered_after = len(self.history) - 1
        may_lag = READ_ONLY.fullmatch(request.api) or (request.body.get("SubscribedTopicRegex") and request.body["MemberEpoch"] == 0)
        for attempt, _ in enumerate(attempts(STALE_READ_SECONDS if may_lag else 0)):
            if attempt:
                self.kafka.send(number, request)
            exchange.response = self.kafka.response(number)
            reasons, has_diverged, left = judge(Case(request, exchange.response, skiff, self))
            if not left:
                break
        else:
            lines = list(map(str, left))
            raise Difference(request.api, lines, number, differing_part(exchange.response, skiff, " ".join(lines)))
        self.allowed.update(reasons)
        if has_diverged:
            raise Diverged
        # A classic member of a consumer group has a random id, by which assignors sort, and its JoinGroup does not show their choice.
        if request.api in MAY_ASSIGN and any(earlier.request.api == "JoinGroup" for earlier in self.history):
            exchange.disputed = disputed_partitions(Case(request, exchange.response, skiff, self))
        if isinstance(exchange.response, dict):
            on_response(exchange.response)


def with_time_to_acquire(request: Request, skiff: Response) -> Request:
    """Kafka loads a share partition during the fetch. If Skiff has found records, Kafka may take longer to find them."""
    if request.api == "ShareFetch" and "FirstOffset" in repr(skiff):
        return request._replace(body={**request.body, "MaxWaitMs": 8000})
    return request
