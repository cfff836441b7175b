"""What a test does with the topics, groups and transactions of a Cluster. Requests have versions that Kafka 2.1 and 4.3 both know."""
import struct
import subprocess
import time

import wire_cases
from rig import eventually
from wire_peer import ask_any

TRANSACTIONAL = 16  # in a batch's attributes


def batch(*values, **fields):
    return wire_cases.batch([value and value.encode() for value in values], timestamp=int(time.time() * 1000), **fields)


def split_batches(records):
    """Yields the offset after each whole batch, and its bytes."""
    while len(records) >= 61:
        base, length, last_delta = struct.unpack_from(">qi11xi", records)
        if len(records) < 12 + length:
            return
        yield base + last_delta + 1, records[:12 + length]
        records = records[12 + length:]


class Requests:
    def ask(self, api, version, request):
        """The first response of a node that has no error."""
        return ask_any(self.peers, api, version, request)

    # ---- records ----

    def create(self, topic, *settings, partitions=1):
        configs = [setting.split("=") for setting in settings]
        request = wire_cases.create(self.peers[0], "=" + topic, partitions=partitions, replicas=len(self.nodes), configs=configs)
        self.ask("CreateTopics", 3, request)
        self.end(topic, partitions - 1)

    def create_on(self, topic, *replicas):
        """With one partition."""
        request = wire_cases.create(self.peers[0], "=" + topic, partitions=-1, replicas=-1, assignments=[(0, list(replicas))])
        self.ask("CreateTopics", 3, request)

    def partitions(self, topic):
        return self.ask("Metadata", 7, wire_cases.metadata(topic))["Topics"][0]["Partitions"]

    def write(self, topic, records, partition=0, transactional=None):
        response = self.ask("Produce", 7, wire_cases.produce(None, 7, records, topic, partition, transactional=transactional))
        return response["Responses"][0]["PartitionResponses"][0]["BaseOffset"]

    def produce(self, topic, values, *options):
        """By `skiff produce`."""
        self.run("produce", topic, *options, text="".join(f"{value}\n" for value in values))

    def refusal(self, topic):
        """The error and its message for a record."""
        leader = self.peers[self.partitions(topic)[0]["LeaderId"]]
        result = leader.must("Produce", 9, wire_cases.produce(None, 9, batch("refused"), topic))["Responses"][0]["PartitionResponses"][0]
        return f"{result['ErrorCode']}: {result['ErrorMessage']}"

    def end(self, topic, partition=0, timestamp=-1):
        return self.ask("ListOffsets", 3, wire_cases.list_offsets(timestamp, topic, [partition]))["Topics"][0]["Partitions"][0]["Offset"]

    def begin(self, topic, partition=0):
        return self.end(topic, partition, -2)

    def batches(self, topic, partition=0):
        found, offset, end = [], self.begin(topic, partition), self.end(topic, partition)
        while offset < end:
            response = self.ask("Fetch", 10, wire_cases.fetch(None, 10, topic, offset, wait_ms=500, Partition=partition))
            for after, data in split_batches(response["Responses"][0]["Partitions"][0]["Records"] or b""):
                found.append(data)
                offset = after
        return found

    def keeps(self, value):
        """Whether each node has it in some file."""
        return all(subprocess.run(["grep", "-rqF", value, node.settings["log.dirs"]], check=False).returncode == 0 for node in self.nodes)

    def consume(self, topic, count, *options):
        """Committed values, read by librdkafka."""
        return self.run("console-consumer", "--topic", topic, "--from-beginning", "--isolation-level", "read_committed",
                        "--max-messages", count, "--timeout-ms", 60000, *options).splitlines()[:-1]

    # ---- groups ----

    def ask_coordinator(self, api, version, request):
        self.ask("FindCoordinator", 2, {"Key": request["GroupId"], "KeyType": 0})
        return self.ask(api, version, request)

    def commit(self, group, topic, offset):
        request = wire_cases.commit((0, offset), group=group, topic=topic)(None, 6)
        request["Topics"][0]["Partitions"][0]["CommittedLeaderEpoch"] = 0
        self.ask_coordinator("OffsetCommit", 6, request)

    def committed(self, group, topic, partition=0):
        request = wire_cases.committed(partition, group=group, topic=topic)(None, 5)
        found = self.ask_coordinator("OffsetFetch", 5, request)["Topics"][0]["Partitions"][0]
        return found["CommittedOffset"], found["CommittedLeaderEpoch"], found["Metadata"]

    def join(self, group):
        """Returns a function by which the member leaves."""
        member = self.ask_coordinator("JoinGroup", 3, wire_cases.join(group, session_ms=300000)(None, 3))
        ids = {"GroupId": group, "MemberId": member["MemberId"]}
        self.ask("SyncGroup", 2, {**ids, "GenerationId": member["GenerationId"], "Assignments": []})
        return lambda: self.ask("LeaveGroup", 2, ids)


class Transaction:
    """Begins with one record in each topic."""

    def __init__(self, cluster, value, *topics, key=b"k", is_tombstone=False):
        cluster.ask("FindCoordinator", 2, {"Key": value, "KeyType": 1})
        producer = cluster.ask("InitProducerId", 1, {"TransactionalId": value, "TransactionTimeoutMs": 600000})
        self.cluster = cluster
        self.ids = {"TransactionalId": value, "ProducerId": producer["ProducerId"], "ProducerEpoch": producer["ProducerEpoch"]}
        added = {**self.ids, "Topics": [{"Name": topic, "Partitions": [0]} for topic in topics]}
        cluster.ask("AddPartitionsToTxn", 1, {"V3AndBelow" + name: field for name, field in added.items()})
        records = batch(None if is_tombstone else value, key=key, attributes=TRANSACTIONAL,
                        pid=producer["ProducerId"], epoch=producer["ProducerEpoch"], sequence=0)
        self.offsets = {topic: cluster.write(topic, records, transactional=value) for topic in topics}

    def send_offset(self, group, topic, offset):
        ids = {**self.ids, "GroupId": group}
        self.cluster.ask("AddOffsetsToTxn", 1, ids)
        partitions = [{"PartitionIndex": 0, "CommittedOffset": offset}]
        self.cluster.ask("TxnOffsetCommit", 2, {**ids, "Topics": [{"Name": topic, "Partitions": partitions}]})

    def end(self, commits):
        self.cluster.ask("EndTxn", 1, {**self.ids, "Committed": commits})
        assert eventually(lambda: all(self.cluster.end(topic) > offset + 1 for topic, offset in self.offsets.items()))
