"""partition_txn.py HOST:PORT: prints what the topic "t" of one broker answers to transactional batches, markers and read_committed."""
import socket
import struct
import sys

import kmsg
from wire_cases import batch, produce
from wire_peer import SCHEMA, Peer, ask_any, error_codes, header, until

peer = Peer(sys.argv[1])
names = {}


def must(api, version, **request):
    return ask_any([peer], api, version, request)


def say(what, answer):
    print(f"{what}:", answer if isinstance(answer, str) else max(code for _, code in error_codes(answer)))


def producers():
    return must("DescribeProducers", 0, Topics=[{"Name": "t", "PartitionIndexes": [0]}])["Topics"][0]["Partitions"][0]["ActiveProducers"]


def look(offset=0):
    asked = {"Topic": "t", "Partitions": [{"Partition": 0, "FetchOffset": offset, "PartitionMaxBytes": 99999}]}
    got = must("Fetch", 12, IsolationLevel=1, Topics=[asked])["Responses"][0]["Partitions"][0]
    end = must("ListOffsets", 7, ReplicaId=-1, IsolationLevel=1, Topics=[{"Name": "t", "Partitions": [{"PartitionIndex": 0, "Timestamp": -1}]}])
    print(f"from {offset}: {len(got['Records'])} bytes, stable {got['LastStableOffset']} and {end['Topics'][0]['Partitions'][0]['Offset']},",
          f"watermark {got['HighWatermark']}, aborted", sorted((a["FirstOffset"], names[a["ProducerId"]]) for a in got["AbortedTransactions"]))
    print(sorted((names[p["ProducerId"]], p["ProducerEpoch"], p["LastSequence"], p["CurrentTxnStartOffset"]) for p in producers()))


class Producer:
    def __init__(self, name, version):
        must("FindCoordinator", 3, Key=name, KeyType=1)
        self.name, self.version, self.epoch = name, version, 0
        self.id = must("InitProducerId", 4, TransactionalId=name, TransactionTimeoutMs=900000)["ProducerId"]
        names[self.id] = name

    def request(self, sequence, **change):
        fields = {"attributes": 0x10, "pid": self.id, "epoch": self.epoch, "sequence": sequence, **change}
        return produce(peer, self.version, batch((f"{self.name}-{self.epoch}-{sequence}".encode(),), **fields), "t", transactional=self.name)

    def send(self, what, sequence, **change):
        say(f"{self.name} {what}", peer.ask("Produce", self.version, self.request(sequence, **change)))

    def send_at_once(self, count):
        frames = [header("Produce", self.version) + kmsg.encode(SCHEMA["ProduceRequest"], self.version, self.request(i)) for i in range(count)]
        with socket.create_connection(peer.address, timeout=60) as s, s.makefile("rb") as answers:
            s.sendall(b"".join(struct.pack(">i", len(frame)) + frame for frame in frames))
            for i in range(count):
                say(f"{self.name} pipelined {i}", peer.read("Produce", self.version, answers.read(struct.unpack(">i", answers.read(4))[0])))

    def add(self):
        must("AddPartitionsToTxn", 3, V3AndBelowTransactionalId=self.name, V3AndBelowProducerId=self.id, V3AndBelowProducerEpoch=self.epoch,
             V3AndBelowTopics=[{"Name": "t", "Partitions": [0]}])

    def end(self, commits):
        must("EndTxn", 5 if self.version >= 12 else 3, TransactionalId=self.name, ProducerId=self.id, ProducerEpoch=self.epoch, Committed=commits)
        self.epoch += self.version >= 12
        until(lambda: "Complete" in must("DescribeTransactions", 0, TransactionalIds=[self.name])["TransactionStates"][0]["TransactionState"])

    def mark(self, what, topic="t", partition=0, **change):
        marker = {"ProducerId": self.id, "ProducerEpoch": self.epoch, "CoordinatorEpoch": 9, "Topics": [{"Name": topic, "PartitionIndexes": [partition]}]}
        say(f"marker {what}", peer.ask("WriteTxnMarkers", 2, {"Markers": [{**marker, **change}]}))


must("CreateTopics", 7, TimeoutMs=9000, Topics=[{"Name": "t", "NumPartitions": 1, "ReplicationFactor": 1}])
old, one, two = Producer("old", 7), Producer("one", 11), Producer("two", 12)
look()
old.send("not added", 0)
one.send("not added", 0)
one.send("with another id", 0, pid=4242)
one.send("with a later epoch", 0, epoch=1)
one.add()
one.send("first", 0)
one.send("again", 0)
one.send("outside its transaction", 1, attributes=0)
one.send("a control batch", 1, attributes=0x30)  # I-CLI
two.send("not from 0", 3)
two.send_at_once(3)
look()
two.end(False)
look()
one.end(True)
one.send("after its end", 1)
two.send("after its end", 3, epoch=0)
two.send("next", 0)
two.mark("of the transaction before", TransactionVersion=2)
two.mark("of an old epoch", ProducerEpoch=0)
two.mark("of an old coordinator", CoordinatorEpoch=-1)
two.mark("for no topic", topic="none")
two.mark("for no partition", partition=5)
old.add()
old.send("first", 0)
old.mark("of an operator")
old.mark("again", TransactionVersion=2)
two.end(True)
for start in (0, 3, 5, 9, 11):
    look(start)
