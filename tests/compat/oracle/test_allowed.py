#!/usr/bin/env python3
"""Checks that rules accept the difference that they name, and no other under the same condition. Needs no broker. Reports in TAP."""

import sys
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any, NamedTuple

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parent.parent))

from allowed import judge  # noqa: E402
from client import Client, Request, Response  # noqa: E402
from comparison import Comparison, Exchange  # noqa: E402
from conditions import Case  # noqa: E402
from oracle import report  # noqa: E402
from rule import Differs, Order, Rule  # noqa: E402
from symbols import Symbols  # noqa: E402
from wire_peer import SILENT  # noqa: E402

from broker import Message  # noqa: E402

HEARTBEAT = "ConsumerGroupHeartbeat"
OK = {"ErrorCode": 0}


class DescribingClient(Client):
    """Answers each description of a group with the same one."""

    def __init__(self, sent: list[Request], group: Message) -> None:
        self.sent, self.group, self.symbols = sent, group, Symbols()
        self.topics = {"a": SimpleNamespace(partitions=3)}

    def describe(self, kind: str, group: str) -> Message:
        return self.group


class Pair(NamedTuple):
    request: Request
    kafka: Response
    skiff: Response


class Example(NamedTuple):
    reason: str
    history: list[Exchange]
    real: Pair
    unrelated: dict[str, Pair]
    groups: tuple[Message, Message] = ({"ErrorCode": 69}, {"ErrorCode": 69})


def request(api: str, **body: Any) -> Request:
    return Request(api, 1, {"GroupId": "g", "MemberId": "m", "GroupInstanceId": None, "InstanceId": None, "MemberEpoch": 2, **body})


def errors(api: str, kafka: int, skiff: int, **body: Any) -> Pair:
    return Pair(request(api, **body), {"ErrorCode": kafka}, {"ErrorCode": skiff})


def heartbeats(kafka: Message, skiff: Message) -> Pair:
    return Pair(request(HEARTBEAT), beat(**kafka), beat(**skiff))


def beat(epoch: int = 2, partitions: tuple[int, ...] = (0,), interval: int = 5000) -> Message:
    assignment = {"TopicPartitions": [{"TopicId": "a#1", "Partitions": list(partitions)}]}
    return {**OK, "MemberEpoch": epoch, "HeartbeatIntervalMs": interval, "Assignment": assignment}


def described(epoch: int, **targets: list[int]) -> Message:
    members = [
        {"MemberId": name, "ClientId": name, "TargetAssignment": {"TopicPartitions": [{"TopicName": "a", "Partitions": partitions}]}}
        for name, partitions in targets.items()
    ]
    return {**OK, "GroupEpoch": epoch, "AssignmentEpoch": epoch, "Members": members}


def offsets(kafka: int, skiff: int) -> Pair:
    return Pair(request("OffsetFetch"), *({**OK, "Topics": [{"Partitions": [{"CommittedOffset": offset}]}]} for offset in (kafka, skiff)))


def fetched(count: int, checksum: int = 1, lock_ms: int = 60000) -> Message:
    partition = {
        **OK,
        "PartitionIndex": 0,
        "Records": [{"Offsets": (0, 0, 1), "Checksum": checksum}],
        "AcquiredRecords": [{"FirstOffset": 0, "LastOffset": 0, "DeliveryCount": count}],
    }
    return {**OK, "AcquisitionLockTimeoutMs": lock_ms, "Responses": [{"TopicId": "a#1", "Partitions": [partition]}]}


CLASSIC_JOIN = Exchange(request("JoinGroup", MemberId="c", Protocols=[{"Name": "range"}]), {**OK, "GenerationId": 1})
CONSUMER_JOIN = Exchange(request(HEARTBEAT, MemberEpoch=0), beat())
SHARE_FETCH = request("ShareFetch")
EXAMPLES = [
    Example(
        "an upgrade, or a classic member's heartbeat, raises an epoch",
        [CLASSIC_JOIN, CONSUMER_JOIN],
        heartbeats({"epoch": 2}, {"epoch": 3}),
        {
            "a lower epoch": heartbeats({"epoch": 3}, {"epoch": 2}),
            "an epoch beyond the group's": heartbeats({"epoch": 2}, {"epoch": 4}),
            "a partition that does not exist": heartbeats({"epoch": 2}, {"epoch": 3, "partitions": (3,)}),
            "another interval beside the epoch": heartbeats({"epoch": 2}, {"epoch": 3, "interval": 1}),
            "a lost member": errors("Heartbeat", 0, 25),
            "a missed rebalance": errors("Heartbeat", 27, 0),
            "a lost offset": offsets(7, -1),
        },
        (described(2, m=[0], c=[1]), described(3, m=[0], c=[1])),
    ),
    Example(
        "an assignor may choose among the members",
        [CONSUMER_JOIN],
        heartbeats({"partitions": (0, 2)}, {"partitions": (1, 2)}),
        {
            "the loss of a partition on which the assignors agree": heartbeats({"partitions": (0, 2)}, {"partitions": (1,)}),
            "another interval beside the partitions": heartbeats({"partitions": (0, 2)}, {"partitions": (1, 2), "interval": 1}),
            "a fenced member": errors(HEARTBEAT, 0, 110),
            "a lost offset": offsets(7, -1),
        },
        (described(2, m=[0, 2], n=[1]), described(2, m=[1, 2], n=[0])),
    ),
    Example(
        "Kafka drops an empty group for a JoinGroup that it refuses",
        [Exchange(request("JoinGroup"), {"ErrorCode": 25}, met_empty_group=True)],
        errors("OffsetDelete", 69, 0),
        {
            "a group that only Skiff lacks": errors("OffsetDelete", 0, 69),
            "another group": errors("OffsetDelete", 69, 0, GroupId="h"),
            "a lost offset": offsets(7, -1),
        },
    ),
    Example(
        "Kafka creates a group for a commit that it refuses",
        [Exchange(request("OffsetCommit"), {"ErrorCode": 12})],
        errors("OffsetDelete", 0, 69),
        {
            "a group that only Kafka lacks": errors("OffsetDelete", 69, 0),
            "another group": errors("OffsetDelete", 0, 69, GroupId="h"),
            "a stored offset": offsets(-1, 7),
        },
    ),
    Example(
        "Kafka ends the blocked requests of a classic group for an upgrade that it refuses",
        [CLASSIC_JOIN, Exchange(request(HEARTBEAT, MemberEpoch=0), {"ErrorCode": 81})],
        Pair(request("JoinGroup"), {"ErrorCode": 27}, SILENT),
        {
            "a rebalance that only Kafka finishes": Pair(request("JoinGroup"), OK, SILENT),
            "a lost member": errors("JoinGroup", 27, 25),
        },
    ),
    Example(
        "Kafka's leader keeps serving a state that was reset",
        [Exchange(request("ShareFetch"), fetched(1)), Exchange(Request("DeleteShareGroupOffsets", 0, {"GroupId": "g"}), OK)],
        Pair(SHARE_FETCH, fetched(2), fetched(1)),
        {
            "an old delivery count in Skiff": Pair(SHARE_FETCH, fetched(1), fetched(2)),
            "a changed record": Pair(SHARE_FETCH, fetched(2), fetched(1, checksum=2)),
            "another lock timeout beside the count": Pair(SHARE_FETCH, fetched(2), fetched(1, lock_ms=1)),
            "a refused acknowledgement": errors("ShareAcknowledge", 0, 122),
        },
    ),
    Example(
        "Kafka resolves a regex again only after ten seconds",
        [Exchange(request(HEARTBEAT, SubscribedTopicRegex="a.*"), beat()), Exchange(Request("CreateTopics", 1, {}), OK)],
        errors("Heartbeat", 0, 27),
        {"another group": errors("Heartbeat", 0, 27, GroupId="h")},
    ),
]
VAGUE_RULES: dict[str, Callable[[], object]] = {
    "no difference": lambda: Rule("anything goes", "sequence", []),
    "no field": lambda: Differs("Fetch", "", 0, 1),
    "a pattern for fields": lambda: Differs("Fetch", ".*", 0, 1),
    "any two error codes": lambda: Differs("Fetch", "ErrorCode", int, int),
    "any higher error code": lambda: Differs("Fetch", "ErrorCode", (0, int), Order.HIGHER),
}


def case_of(example: Example, pair: Pair) -> Case:
    sent = [exchange.request for exchange in example.history] + [pair.request]
    comparison = Comparison(*(DescribingClient(sent, group) for group in example.groups))
    comparison.history = [Exchange(pair.request), *example.history]
    return Case(*pair, comparison)


def check(example: Example) -> list[bool]:
    verdict = judge(case_of(example, example.real))
    results = [report(f"{example.reason}: accepted", [] if verdict == ({example.reason}, True, []) else [str(verdict)])]
    cases = {name: case_of(example, pair) for name, pair in example.unrelated.items()}
    cases["the same difference without its cause"] = case_of(Example(example.reason, [], example.real, {}), example.real)
    for name, case in cases.items():
        verdict = judge(case)
        results.append(report(f"{example.reason}: {name} is reported", [] if verdict.left else [str(verdict)]))
    return results


def lags(kafka: tuple[int, int], skiff: tuple[int, int]) -> Pair:
    partitions = ({"StartOffset": start, "Lag": lag} for start, lag in (kafka, skiff))
    return Pair(request("DescribeShareGroupOffsets"), *({"Groups": [{"Topics": [{"Partitions": [entry]}]}]} for entry in partitions))


def delivered(*offsets: int) -> Message:
    partition = {
        "Records": [{"Offsets": (offset, offset, 1)} for offset in offsets],
        "AcquiredRecords": [{"FirstOffset": offset, "LastOffset": offset, "DeliveryCount": 1} for offset in offsets],
    }
    return {**OK, "Responses": [{"TopicId": "a#1", "Partitions": [{**OK, "PartitionIndex": 0, **partition}]}]}


def produced(acks: int, topic: str = "a", index: int = 0) -> list[Exchange]:
    response = {"Responses": [{"Name": topic, "PartitionResponses": [{**OK, "Index": index}]}]}
    return [Exchange(Request("Produce", 9, {"Acks": acks, "TransactionalId": None}), response)]


def check_limits() -> list[bool]:
    """Each difference is accepted in the first of two cases, and reported in the second."""
    fetch = [Exchange(SHARE_FETCH, fetched(1))]
    downgrade = [CLASSIC_JOIN, CONSUMER_JOIN, Exchange(request(HEARTBEAT, MemberEpoch=-1), OK)]
    rebalance = [Exchange(CLASSIC_JOIN.request, {**OK, "Members": [{}]}), Exchange(request("SyncGroup", Assignments=[{}]), OK)]
    missed = errors("Heartbeat", 27, 0)
    all_three = delivered(0, 1, 2)
    first, none, gap = (Pair(SHARE_FETCH, all_three, delivered(*offsets)) for offsets in ((0,), (), (0, 2)))
    unflushed = produced(1), first
    chosen = [CONSUMER_JOIN, Exchange(CLASSIC_JOIN.request, CLASSIC_JOIN.response, disputed={("a", 1)})]
    withheld, other_one = (heartbeats({"partitions": (0,)}, {"partitions": (0, index)}) for index in (1, 2))
    limits = {
        "a ShareFetch may stop early only if the last write had acks=1": (unflushed, (produced(1) + produced(-1), first)),
        "that write has to be to the same partition": (unflushed, (produced(-1) + produced(1, "b") + produced(1, index=1), first)),
        "a ShareFetch without other records has to wait for the flush": (unflushed, (produced(1), none)),
        "a pending flush excuses no skipped record": (unflushed, (produced(1), gap)),
        "a share group's lag may differ only with its start offset": ((fetch, lags((2, 5), (3, 4))), (fetch, lags((3, 5), (3, 4)))),
        "an earlier choice of an assignor excuses only its own partitions": ((chosen, withheld), (chosen, other_one)),
        "a downgrade excuses nothing after the next assignment": ((downgrade, missed), (downgrade + rebalance, missed)),
    }
    results = []
    for name, cases in limits.items():
        allowed, other = (judge(case_of(Example("", history, pair, {}), pair)) for history, pair in cases)
        results.append(report(name, [] if not allowed.left and other.left else [str(allowed), str(other)]))
    return results


def is_refused(make: Callable[[], object]) -> bool:
    try:
        make()
    except ValueError:
        return True
    return False


def main() -> int:
    results = [result for example in EXAMPLES for result in check(example)] + check_limits()
    results += [report(f"a rule with {name} is refused", [] if is_refused(make) else ["it was made"]) for name, make in VAGUE_RULES.items()]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
