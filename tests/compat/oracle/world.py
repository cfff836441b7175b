"""What the clients of a sequence know, and the random choices that all actions share."""

import random
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, TypeVar

from client import Request, Topic
from comparison import Comparison
from symbols import GROUPS, TOPICS

from broker import Message

T = TypeVar("T")
Partition = tuple[str, int]


@dataclass
class Producer:
    transactional_id: str | None
    id: str | int = -1
    epoch: int = -1
    is_v2: bool = False
    sequences: dict[Partition, int] = field(default_factory=dict)
    added: set[Partition | str] = field(default_factory=set)  # the partitions and groups of its transaction


@dataclass
class Member:
    name: str
    group: str
    id: str = ""
    instance_id: str | None = None
    epoch: int = 0
    topics: list[str] = field(default_factory=list)
    assignment: Any = None
    next_api: str = "JoinGroup"  # of a classic member; empty while a request is blocked
    joined: Message = field(default_factory=dict)


@dataclass
class Session:
    id: str | int = 0
    epoch: int = 0
    version: int = 0
    partition: Partition | None = None  # of a share session, by topic id
    acquired: list[int] = field(default_factory=list)


class World:
    def __init__(self, comparison: Comparison, versions: dict[str, range], seed: int) -> None:
        self.comparison, self.versions, self.seed = comparison, versions, seed
        self.random = random.Random(f"world {seed}")
        self.mistakes = self.pick(0, 0.02, 0.05, 0.1)
        self.member_count = self.pick(1, 2, 2, 2, 3, 4)
        self.is_restricted = False
        self.ends: dict[Partition, int] = defaultdict(int)
        self.producers: dict[str, Producer] = {}
        self.members: dict[tuple[str, str], Member] = {}
        self.sessions: dict[object, Session] = defaultdict(Session)

    @property
    def topics(self) -> dict[str, Topic]:
        return self.comparison.kafka.topics

    def send(
        self, api: str, version: int | None = None, client_id: str = "oracle", then: Callable[[Message], None] | None = None, **body: Any
    ) -> Message:
        """Kafka's response, or an empty one if there is none. `then` gets it instead, whenever it comes."""
        response: Message = {}
        request = Request(api, self.version(api) if version is None else version, body, client_id, self.is_restricted)
        self.comparison.send(request, then or response.update)
        return response

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def pick(self, *choices: T) -> T:
        return choices[int(self.random.random() * len(choices))]

    def some(self, choices: list[T], most: int = 2) -> list[T]:
        return self.random.sample(choices, min(len(choices), self.random.randint(1, most)))

    def mostly(self, right: Any, *wrong: Any) -> Any:
        mistake = self.pick(*wrong)
        return mistake if self.chance(self.mistakes) else right

    def version(self, api: str, first: int = 0, last: int = 99) -> int:
        versions = [version for version in self.versions[api] if first <= version <= last]
        return self.pick(versions[-1], self.pick(*versions), self.pick(*versions))

    def group(self) -> str:
        return GROUPS[self.chance(0.05)]

    def member(self, kind: str) -> Member:
        name, group = f"{kind}{self.pick(*range(self.member_count))}", self.group()
        if (group, name) not in self.members:  # a classic and a consumer member with the same number share their instance id
            is_static = kind in ("classic", "consumer") and random.Random(f"{self.seed} {name}").random() < 0.3
            self.members[group, name] = Member(name, group, instance_id="i" + name[-1] if is_static else None)
        return self.members[group, name]

    def topic(self) -> str:
        names = [name for name in TOPICS if name in self.topics] or TOPICS
        return self.mostly(self.pick(names[0], *names), *TOPICS)

    def topic_names(self) -> list[str]:
        return sorted({self.topic() for _ in range(self.pick(1, 2, 3))})

    def topic_id(self, name: str) -> str:
        """The first id of a name is stale once the topic has been deleted."""
        return self.mostly(self.topics[name].id if name in self.topics else f"{name}#1", f"{name}#1")

    def topic_key(self, name: str, is_by_id: bool, field: str = "Name") -> Message:
        topic_id = self.topic_id(name)
        return {"TopicId": topic_id} if is_by_id else {field: name}

    def partition_count(self, topic: str) -> int:
        return self.topics[topic].partitions if topic in self.topics else 1

    def partition(self, topic: str) -> int:
        count = self.partition_count(topic)
        return self.mostly(self.pick(0, self.pick(*range(count))), count)

    def partitions(self) -> list[tuple[str, list[int]]]:
        return [(topic, sorted({self.partition(topic) for _ in range(self.pick(1, 3))})) for topic in self.topic_names()]

    def offset(self, topic: str, partition: int) -> int:
        end = self.ends[topic, partition]
        return self.mostly(self.pick(0, end, self.pick(*range(end + 1))), end + 1, end + 50)
