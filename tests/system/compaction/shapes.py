"""Batches that kcat cannot make, for Skiff and for Apache Kafka: shapes.py BOOTSTRAP FUNCTION ARGUMENT..."""
import struct
import sys

from wire_cases import START_MS, batch, fetch, produce, record
from wire_peer import Peer, ask_any, until

PEERS = [Peer(address) for address in sys.argv[1].split(",")]
SEGMENT_MS = 60000
# The batches of two partitions. K stays, o is an old value, and x is the tombstone of all old values.
SHAPES = [["o" * 10, "o" * 10, "oKooKKoooo", "K" * 10, "o" * 30, "KooooooooK", "ooKoKooooo", "o" * 30, "oKxKoooooo", "ooooooooox"],
          ["o" * 20, "o" * 19 + "x"]]
WHOLE = ["".join(shapes) for shapes in SHAPES]


def keyless(topic):
    """Prints the error, and the records that it names."""
    records = [record(i, key, b"v") for i, key in enumerate((b"a", None, b"", None))]
    answer = PEERS[0].must("Produce", 9, produce(None, 9, batch(records, records=b"".join(records)), topic))
    partition = answer["Responses"][0]["PartitionResponses"][0]
    print(partition["ErrorCode"], *(fault["BatchIndex"] for fault in partition["RecordErrors"]))


def append(topic, partition, producer, base, shape, attributes=0, later_ms=0):
    """The value of a record is its offset. An x that is not the batch's last record has its own key, so the batch gets a delete horizon."""
    records = []
    for i, kind in enumerate(shape):
        offset = b"%d" % (base + i)
        has_own_key = kind == "K" or (kind == "x" and i < len(shape) - 1)
        records.append(record(i, offset if has_own_key else b"old", None if kind == "x" else offset, timestamp_delta=i))
    first_ms = START_MS + base + later_ms
    data = batch(records, records=b"".join(records), attributes=attributes, timestamp=first_ms, latest=first_ms + len(shape) - 1,
                 pid=producer, epoch=0, sequence=base)
    ask_any(PEERS, "Produce", 9, produce(None, 9, data, topic, partition))


def fetched_batches(topic, partition, offset=0, peers=PEERS):
    """(base offset, number of records) of each batch in one answer."""
    data = ask_any(peers, "Fetch", 11, fetch(None, 11, topic, offset, Partition=partition))["Responses"][0]["Partitions"][0]["Records"]
    while data:
        base, length = struct.unpack_from(">qi", data)
        yield base, struct.unpack_from(">i", data, 57)[0]
        data = data[12 + length:]


def answers_without_records(topic):
    print(sum(not any(count for _, count in fetched_batches(topic, p, offset)) for p, whole in enumerate(WHOLE) for offset in range(len(whole))))


def await_left(topic, is_few):
    """Until is_few(shape, records) holds for what is left of the SHAPES in each partition. Every replica is asked, because each
    cleans its own log, and any of them may become the leader."""
    for partition, whole in enumerate(WHOLE):
        for peer in PEERS:
            until(lambda: is_few(whole, sum(count for base, count in fetched_batches(topic, partition, peers=[peer]) if base < len(whole))))


def holes(topic, system="skiff"):
    """Makes a topic with gaps, thinned and empty batches, and prints how many records it has. The first segment of partition 1 has none.
    Each partition ends with one record in its active segment. Kafka removes tombstones only along with newer records, so there
    one more is written, and joins the first segment."""
    settings = {"cleanup.policy": "compact", "segment.ms": SEGMENT_MS, "delete.retention.ms": 0, "min.cleanable.dirty.ratio": 0}
    ask_any(PEERS, "CreateTopics", 5, {"TimeoutMs": 9000, "Topics": [{
        "Name": topic, "NumPartitions": len(SHAPES), "ReplicationFactor": len(PEERS),
        "Configs": [{"Name": name, "Value": str(value)} for name, value in settings.items()]}]})
    producer = ask_any(PEERS, "InitProducerId", 4, {"TransactionalId": None, "TransactionTimeoutMs": 60000})["ProducerId"]
    for partition, shapes in enumerate(SHAPES):
        for i, shape in enumerate(shapes):
            append(topic, partition, producer, len("".join(shapes[:i])), shape, attributes=i % 2)
        append(topic, partition, producer, len(WHOLE[partition]), "K", later_ms=2 * SEGMENT_MS)
    if system == "kafka":
        await_left(topic, lambda whole, left: left < len(whole))
        for partition, whole in enumerate(WHOLE):
            append(topic, partition, producer, len(whole) + 1, "K", later_ms=4 * SEGMENT_MS)
    await_left(topic, lambda whole, left: left == whole.count("K"))
    print(sum(whole.count("K") + 1 + (system == "kafka") for whole in WHOLE))


globals()[sys.argv[2]](*sys.argv[3:])
