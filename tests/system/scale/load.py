"""An idempotent producer and a consumer of thousands of partitions, which know each record's offset and bytes.

`skiff verify` takes 256 partitions at most, and librdkafka sends a request for each partition. This sends one request to each leader.
"""

import threading
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

import wire_cases
from wire_peer import Peer

REST_S = 5
# UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT, NOT_ENOUGH_REPLICAS (before and after append)
RETRIABLE = {3, 5, 6, 7, 19, 20}
CHECKED_FROM = 16  # the broker sets a batch's offset and leader epoch, which lie before this byte


@dataclass
class Stream:
    """Batch N has one record, and belongs at offset N. It is sent until it is acknowledged."""

    topic: str
    index: int
    batches: list[bytes] = field(default_factory=list)
    acknowledged: int = 0
    read: int = 0


def by_topic(streams: list[Stream], describe: Callable[[Stream], dict]) -> list[tuple[str, list[dict]]]:
    topics = defaultdict(list)
    for stream in streams:
        topics[stream.topic].append(describe(stream))
    return list(topics.items())


class Load(threading.Thread):
    """Each round writes one record to each partition, and reads what is new."""

    def __init__(self, peers: list[Peer], topics: list[str], partitions: int, producer_id: int) -> None:
        super().__init__(daemon=True)
        self.peers, self.topics, self.producer_id = peers, topics, producer_id
        self.streams = {(topic, index): Stream(topic, index) for topic in topics for index in range(partitions)}
        self.by_leader: dict[int, list[Stream]] = {}
        self.findings: list[str] = []
        self.retries: list[str] = []
        self.is_writing, self.is_stale, self.turn = True, True, 0
        self.is_wanted, self.has_acknowledgement = threading.Event(), threading.Event()

    def ask(self, node: int, api: str, version: int, request: dict) -> dict:
        """The response is empty if there is none."""
        try:
            response = self.peers[node].ask(api, version, request)
        except OSError:
            response = None
        if isinstance(response, dict):
            return response
        self.is_stale = True
        return {}

    def is_success(self, stream: Stream, action: str, error: int) -> bool:
        self.is_stale |= error != 0
        if error and error not in RETRIABLE:
            self.findings.append(f"{stream.topic}-{stream.index}: {action} fails with error {error}")
        return not error

    def find_leaders(self) -> None:
        """Each node has its turn, so that stale metadata is used, too."""
        self.turn += 1
        self.is_stale = False
        response = self.ask(self.turn % len(self.peers), "Metadata", 7, {"Topics": [{"Name": topic} for topic in self.topics]})
        found = defaultdict(list)
        for topic in response.get("Topics", []):
            for each in topic["Partitions"]:
                if each["LeaderId"] >= 0:
                    found[each["LeaderId"]].append(self.streams[topic["Name"], each["PartitionIndex"]])
        self.is_stale |= sum(map(len, found.values())) < len(self.streams)
        self.by_leader = found or self.by_leader

    def next_batch(self, stream: Stream) -> dict:
        number = stream.acknowledged
        if number < len(stream.batches):
            self.retries.append(stream.topic)
        else:
            value, now_ms = f"{stream.topic}-{stream.index}:{number}".encode(), int(time.time() * 1000)
            stream.batches.append(wire_cases.batch([value], timestamp=now_ms, pid=self.producer_id, epoch=0, sequence=number))
        return {"Index": stream.index, "Records": stream.batches[number]}

    def produce(self, leader: int, streams: list[Stream]) -> None:
        data = [{"Name": topic, "PartitionData": each} for topic, each in by_topic(streams, self.next_batch)]
        for topic in self.ask(leader, "Produce", 7, {"Acks": -1, "TimeoutMs": 8000, "TopicData": data}).get("Responses", []):
            for result in topic["PartitionResponses"]:
                stream = self.streams[topic["Name"], result["Index"]]
                if not self.is_success(stream, "Produce", result["ErrorCode"]):
                    continue
                if result["BaseOffset"] != stream.acknowledged:
                    self.findings.append(f"{stream.topic}-{stream.index}: record {stream.acknowledged} got offset {result['BaseOffset']}")
                stream.acknowledged += 1
                self.has_acknowledgement.set()

    def judge(self, stream: Stream, records: bytes) -> None:
        while records:
            offset, wanted = int.from_bytes(records[:8]), b"".join(stream.batches[stream.read : stream.read + 1])
            if not wanted or offset != stream.read or records[CHECKED_FROM : len(wanted)] != wanted[CHECKED_FROM:]:
                self.findings.append(f"{stream.topic}-{stream.index}: in place of record {stream.read} is {records[:100]!r}")
                return
            records = records[len(wanted) :]
            stream.read += 1

    def fetch(self, leader: int, streams: list[Stream]) -> None:
        wanted = by_topic(streams, lambda stream: {"Partition": stream.index, "FetchOffset": stream.read, "PartitionMaxBytes": 1 << 20})
        request = {"MaxWaitMs": 0, "MaxBytes": 1 << 26, "Topics": [{"Topic": topic, "Partitions": each} for topic, each in wanted]}
        for topic in self.ask(leader, "Fetch", 10, request).get("Responses", []):
            for result in topic["Partitions"]:
                stream = self.streams[topic["Topic"], result["PartitionIndex"]]
                if self.is_success(stream, f"Fetch at offset {stream.read}", result["ErrorCode"]):
                    self.judge(stream, result["Records"] or b"")

    def do_round(self) -> None:
        def serve(leader: int) -> None:
            if self.is_writing:
                self.produce(leader, self.by_leader[leader])
            self.fetch(leader, self.by_leader[leader])

        if self.is_stale:
            self.find_leaders()
        with ThreadPoolExecutor(len(self.peers)) as pool:
            list(pool.map(serve, self.by_leader))

    def run(self) -> None:
        while self.is_writing and not self.findings:
            self.do_round()
            self.is_wanted.wait(REST_S)
            self.is_wanted.clear()

    def await_writes(self, seconds: float) -> bool:
        """Returns in the middle of a round: the first leader has responded, and the others still work."""
        self.has_acknowledgement.clear()
        self.is_wanted.set()
        return self.has_acknowledgement.wait(seconds)

    def counts_sent(self) -> list[int]:
        return [len(stream.batches) for stream in self.streams.values()]

    def behind(self, counts: list[int]) -> list[str]:
        """The partitions in which fewer records than these are acknowledged and read."""
        pairs = zip(self.streams.values(), counts, strict=True)
        return [f"{stream.topic}-{stream.index}" for stream, count in pairs if min(stream.acknowledged, stream.read) < count]

    def rewind(self) -> list[int]:
        """Ends the writing, so that do_round() reads from the start. Returns how many records each partition has acknowledged."""
        self.is_writing = False
        self.is_wanted.set()
        self.join()
        for stream in self.streams.values():
            stream.read = 0
        return [stream.acknowledged for stream in self.streams.values()]
