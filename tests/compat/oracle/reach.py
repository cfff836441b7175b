"""What a run has reached, and whether that is enough for its result to mean something."""

import re
from collections import Counter, defaultdict

from client import errors_of
from comparison import Comparison

APIS = """AddOffsetsToTxn AddPartitionsToTxn AlterConfigs AlterShareGroupOffsets ConsumerGroupDescribe ConsumerGroupHeartbeat CreateAcls
    CreatePartitions CreateTopics DeleteAcls DeleteGroups DeleteRecords DeleteShareGroupOffsets DeleteTopics DescribeAcls DescribeCluster
    DescribeConfigs DescribeGroups DescribeProducers DescribeShareGroupOffsets DescribeTopicPartitions DescribeTransactions EndTxn Fetch
    FindCoordinator Heartbeat IncrementalAlterConfigs InitProducerId JoinGroup LeaveGroup ListConfigResources ListGroups ListOffsets
    ListTransactions Metadata OffsetCommit OffsetDelete OffsetFetch OffsetForLeaderEpoch Produce ShareAcknowledge ShareFetch
    ShareGroupDescribe ShareGroupHeartbeat StreamsGroupDescribe StreamsGroupHeartbeat SyncGroup TxnOffsetCommit""".split()
# States that take several right requests in a row: a name, and a pattern for the API's response.
DEEP_STATES = {
    "Fetch": ("an aborted transaction is read", r"'AbortedTransactions': \[{"),
    "OffsetFetch": ("an offset is pending in a transaction", r"'ErrorCode': 88"),
    "JoinGroup": ("several classic members finish a rebalance", r"'Metadata'.*'Metadata'"),
    "ConsumerGroupDescribe": ("a consumer group has a classic member", r"'MemberType': 0"),
    "StreamsGroupHeartbeat": ("a task reads a repartition topic", r"'SubtopologyId': '1'"),
    "ShareFetch": ("a record is delivered again", r"'DeliveryCount': 2"),
    "Produce": ("an ACL stops a producer", r"'ErrorCode': 29"),
}
SEQUENCES_FOR_ALL_VERSIONS = 3000
UNSUCCESSFUL_VERSIONS_MAX = 6  # in a shorter run, which must still have compared them


class Reach:
    def __init__(self, versions: dict[str, range]) -> None:
        self.versions = versions
        self.sequences = self.ended_early = 0
        self.responses: Counter[str] = Counter()
        self.compared: set[tuple[str, int]] = set()
        self.successes: dict[str, Counter[int]] = defaultdict(Counter)
        self.errors: dict[str, set[int]] = defaultdict(set)
        self.states: Counter[str] = Counter()
        self.allowed: Counter[str] = Counter()

    def add(self, comparison: Comparison, has_ended_early: bool) -> None:
        self.sequences += 1
        self.ended_early += has_ended_early
        self.allowed += comparison.allowed
        for exchange in comparison.history:
            if isinstance(exchange.response, dict):
                api, errors = exchange.request.api, errors_of(exchange.response)
                self.responses[api] += 1
                self.compared.add((api, exchange.request.version))
                self.errors[api].update(errors)
                if not errors:
                    self.successes[api][exchange.request.version] += 1
                if api in DEEP_STATES and re.search(DEEP_STATES[api][1], repr(exchange.response)):
                    self.states[api] += 1

    def _share_of_successes(self) -> float:
        return sum(counts.total() for counts in self.successes.values()) / max(self.responses.total(), 1)

    def lines(self) -> list[str]:
        lines = [f"{'API':26} responses  successes  versions with a success  error codes"]
        for api in APIS:
            share = self.successes[api].total() / max(self.responses[api], 1)
            versions = f"{len(self.successes[api])} of {len(self.versions[api])}"
            lines.append(f"{api:26} {self.responses[api]:9} {share:10.0%}  {versions:>23}  {' '.join(map(str, sorted(self.errors[api])))}")
        lines += [f"{self.states[api]:7} times {name}" for api, (name, _) in DEEP_STATES.items()]
        lines += [f"{count:7} times allowed: {reason}" for reason, count in self.allowed.most_common()]
        return lines + [
            f"{self.sequences} sequences, of which {self.ended_early} ended early at an allowed difference",
            f"{self.responses.total()} responses, {self._share_of_successes():.0%} successes, "
            f"{sum(map(len, self.successes.values()))} of {sum(len(self.versions[api]) for api in APIS)} API versions, "
            f"{len(set().union(*self.errors.values()))} error codes",
        ]

    def gaps(self) -> list[str]:
        gaps = [f"{api} never succeeded" for api in APIS if not self.successes[api]]
        versions = [(api, version) for api in APIS for version in self.versions[api]]
        gaps += [f"{api} {version} was never compared" for api, version in versions if (api, version) not in self.compared]
        unsuccessful = [f"{api} {version} never succeeded" for api, version in versions if version not in self.successes[api]]
        if len(unsuccessful) > (0 if self.sequences >= SEQUENCES_FOR_ALL_VERSIONS else UNSUCCESSFUL_VERSIONS_MAX):
            gaps += unsuccessful
        gaps += [f"not reached: {name}" for api, (name, _) in DEEP_STATES.items() if not self.states[api]]
        if self._share_of_successes() < 0.6:
            gaps.append("fewer than 60 % of the requests succeeded")
        if self.ended_early > self.sequences / 4:
            gaps.append("more than a quarter of the sequences ended early")
        return gaps
