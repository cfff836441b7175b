"""The clusters at both ends of a link. Requests have versions that Kafka 2.1 and 4.3 both know."""
import copy
import json
import re
import struct
import subprocess
import time
import urllib.request

import wire_cases
from rig import SERVER, Node, check, eventually, matches, reserve_port, tool
from wire_peer import Peer, ask_any

TRANSACTIONAL = 16  # in a batch's attributes
PROGRESS_LINE = re.compile(r"(?m)^.* \(\d+ s(, about \d+ (s|min) left)?\)\n")
# A record of __transaction_state: a transactional id of Kafka Streams, the length of the value, four fields, and the status.
STREAMS_STATUS = re.compile(rb"(?s)(counter-[-0-9a-f]{36}-\d)[\x80-\xff]*[\x00-\x7f].{16}(.)")
EMPTY, COMPLETE_COMMIT, COMPLETE_ABORT = 0, 4, 5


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


class Cluster:
    def __init__(self, name, count=1, settings=(), server=SERVER, protocols=()):
        self.nodes = [Node(f"{name}{i}", {"PLAINTEXT": "PLAINTEXT", **dict(protocols)}, {}, server, i) for i in range(count)]
        for node in self.nodes:
            node.settings.update({
                "controller.quorum.voters": ",".join(f"{i}@{voter.address('CONTROLLER')}" for i, voter in enumerate(self.nodes)),
                "admin.http.listener": f"127.0.0.1:{reserve_port()}", "log.cleaner.backoff.ms": 100, "auto.create.topics.enable": "false",
                "offsets.topic.replication.factor": count, "transaction.state.log.replication.factor": count, **dict(settings)})
        self.peers = [Peer(node.address("PLAINTEXT")) for node in self.nodes]
        self.address = ",".join(node.address("PLAINTEXT") for node in self.nodes)

    def start(self):
        for node in self.nodes:
            node.launch()
        assert eventually(self.is_whole, 300)
        return self

    def other_connections(self):
        """The same cluster, for another thread."""
        other = copy.copy(self)
        other.peers = [Peer(node.address("PLAINTEXT")) for node in self.nodes]
        return other

    def is_whole(self):
        responses = (peer.ask("Metadata", 7, {"Topics": []}) for peer in self.peers)
        return all(isinstance(response, dict) and len(response["Brokers"]) == len(self.nodes) for response in responses)

    def kill(self):
        for node in self.nodes:
            node.process.kill()
        for node in self.nodes:
            node.process.wait()

    def stop(self):
        for node in self.nodes:
            node.stop()

    def kill_leader(self, topic, meanwhile):
        leader = self.partitions(topic)[0]["LeaderId"]
        self.nodes[leader].abandon()
        assert eventually(lambda: self.partitions(topic)[0]["LeaderId"] != leader)
        meanwhile()
        self.nodes[leader].launch()
        assert eventually(self.is_whole, 300)
        assert eventually(lambda: all(len(partition["IsrNodes"]) == len(self.nodes) for partition in self.partitions(topic)))

    def ask(self, api, version, request):
        return ask_any(self.peers, api, version, request)

    def run(self, command, *arguments, text=""):
        status, output = tool(command, "--bootstrap-server", self.address, *arguments, text=text)
        assert status == 0, output
        return output

    def http(self, path):
        with urllib.request.urlopen(f"http://{self.nodes[0].settings['admin.http.listener']}{path}", timeout=30) as response:
            return response.read().decode()

    # ---- links ----

    def link(self, words):
        """The exit status, a colon, and the output without the lines of progress that a slow machine adds."""
        if words.startswith(("create", "promote", "failover", "follow", "reverse")) and "--timeout" not in words:
            words += " --timeout 60"
        # After a restart, leaders return to their preferred brokers. A cut that meets this is refused, with the advice to try again.
        for _ in range(3):
            status, output = tool("link", *words.split(), "--bootstrap-server", self.address)
            if "has changed meanwhile" not in output:
                break
        return f"{status}: {PROGRESS_LINE.sub('', output)}"

    def status(self, words):
        return json.loads(self.run("link", "status", *words.split(), "--json"))

    def verdict(self, words):
        """The exit status, and the last verdict that the command prints."""
        status, output = self.link(words + " --json").split(": ", 1)
        verdicts = [json.loads(line)["verdict"] for line in output.splitlines() if '"verdict":{' in line]
        assert verdicts, output
        return int(status), verdicts[-1]

    def reaches(self, name, words, text):
        """Checks that the status comes to have this text."""
        eventually(lambda: text in self.link("status " + words))
        shown = self.link("status " + words)
        check(name, text in shown, shown)

    def create_link(self, name, source, words="--topic *"):
        matches(f"link {name} is created", "^0: .*created link", self.link(f"create {name} --source {source.address} {words}"))

    def promote(self, name):
        """Waits first until the members of stopped applications have timed out."""
        self.reaches("the link is ready", name, "ready for a promotion")
        matches("it is promoted", "^0: .*nothing is lost", self.link("promote " + name))

    def await_copy(self, name, source, *topics):
        """Until the records and the group offsets of this moment are here."""
        began = time.monotonic()
        assert all(self.has_copy_of(source, topic, i) for topic in topics for i in range(len(source.partitions(topic))))
        assert eventually(lambda: (time.monotonic() - began) * 1000 > (self.status(name)["offsets_age_ms"] or 1e9))

    # ---- records ----

    def create(self, topic, *settings, partitions=1):
        configs = [setting.split("=") for setting in settings]
        request = wire_cases.create(self.peers[0], "=" + topic, partitions=partitions, replicas=len(self.nodes), configs=configs)
        self.ask("CreateTopics", 3, request)
        self.end(topic, partitions - 1)

    def partitions(self, topic):
        return self.ask("Metadata", 7, wire_cases.metadata(topic))["Topics"][0]["Partitions"]

    def write(self, topic, records, partition=0, transactional=None):
        response = self.ask("Produce", 7, wire_cases.produce(None, 7, records, topic, partition, transactional=transactional))
        return response["Responses"][0]["PartitionResponses"][0]["BaseOffset"]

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

    def has_copy_of(self, source, topic, partition=0):
        eventually(lambda: self.end(topic, partition) == source.end(topic, partition))
        return eventually(lambda: self.batches(topic, partition) == source.batches(topic, partition))

    def keeps(self, value):
        """Whether each node has it in some file."""
        return all(subprocess.run(["grep", "-rqF", value, node.settings["log.dirs"]], check=False).returncode == 0 for node in self.nodes)

    def consume(self, topic, count, *options):
        """Committed values, read by librdkafka."""
        return self.run("console-consumer", "--topic", topic, "--from-beginning", "--isolation-level", "read_committed",
                        "--max-messages", count, "--timeout-ms", 60000, *options).splitlines()[:-1]

    def await_end_of_streams_transactions(self):
        """A link cannot see an open transaction that has no record yet, but the marker of its timeout makes the source grow."""
        topic = "__transaction_state"  # Kafka 2.8 has no ListTransactions.

        def have_ended():
            log = b"".join(data for i in range(len(self.partitions(topic))) for data in self.batches(topic, i))
            statuses = dict(STREAMS_STATUS.findall(log)).values()
            return statuses and all(ord(status) in (EMPTY, COMPLETE_COMMIT, COMPLETE_ABORT) for status in statuses)

        assert eventually(have_ended, 300)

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
