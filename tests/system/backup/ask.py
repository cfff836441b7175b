"""Requests that kcat cannot send: ask.py BOOTSTRAP FUNCTION ARGUMENT..."""
import sys

from wire_cases import batch, record
from wire_peer import Peer, ask_any

PEERS = [Peer(address) for address in sys.argv[1].split(",")]


def ask(api, version, request):
    return ask_any(PEERS, api, version, request)


def produce(topic, records, **more):
    topic_id = ask("Metadata", 12, {"Topics": [{"Name": topic}], "AllowAutoTopicCreation": False})["Topics"][0]["TopicId"]
    ask("Produce", 13, {"Acks": -1, "TimeoutMs": 9000, "TopicData": [{"TopicId": topic_id, "PartitionData": [{"Index": 0, "Records": records}]}], **more})


def odd(topic, timestamp):
    """Nulls, empty fields and a repeated header, with times that go back; plain and compressed."""
    records = [record(0, None, b"no key"), record(1, b"", b"", timestamp_delta=-500), record(2, b"no value", None, [(b"h", None), (b"h", b""), (b"i", b"1")], 9)]
    for attributes in (0, 1):
        produce(topic, batch(records, records=b"".join(records), timestamp=int(timestamp), attributes=attributes))


def skip_billions(topic, count):
    for _ in range(int(count)):
        produce(topic, batch((), last_delta=10**9 - 1), IsRestore=True)


def fence():
    return ask("InitProducerId", 4, {"TransactionalId": "open", "TransactionTimeoutMs": 900000})


def begin(topic):
    """Opens a transaction, which the next fence() aborts."""
    producer = fence()
    produce(topic, batch(attributes=0x10, pid=producer["ProducerId"], epoch=producer["ProducerEpoch"], sequence=0), TransactionalId="open")


def trim(topic, offset):
    ask("DeleteRecords", 2, {"TimeoutMs": 9000, "Topics": [{"Name": topic, "Partitions": [{"PartitionIndex": 0, "Offset": int(offset)}]}]})


def commit(group, topic, offset, metadata, epoch=5):
    ask("FindCoordinator", 3, {"Key": group})
    partition = {"PartitionIndex": 0, "CommittedOffset": int(offset), "CommittedLeaderEpoch": int(epoch), "CommittedMetadata": metadata}
    ask("OffsetCommit", 8, {"GroupId": group, "Topics": [{"Name": topic, "Partitions": [partition]}]})


def committed(group):
    for topic in sorted(ask("OffsetFetch", 7, {"GroupId": group, "Topics": None})["Topics"], key=lambda topic: topic["Name"]):
        for partition in topic["Partitions"]:
            print(topic["Name"], *(partition[key] for key in ("PartitionIndex", "CommittedOffset", "CommittedLeaderEpoch", "Metadata")))


def throttle(rate):
    """Limits the bytes that Skiff's commands read and write in a second; 0 lifts the limit."""
    changes = [{"Key": key, "Value": float(rate), "Remove": rate == "0"} for key in ("consumer_byte_rate", "producer_byte_rate")]
    ask("AlterClientQuotas", 1, {"Entries": [{"Entity": [{"EntityType": "client-id", "EntityName": "skiff"}], "Ops": changes}]})


globals()[sys.argv[2]](*sys.argv[3:])
