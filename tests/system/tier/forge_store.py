"""forge_store.py DIRECTORY: writes a store with the states that a cluster leaves only if it dies at the wrong moment.

It knows the formats from proto/tier.proto and proto/catalog.proto, and shares no code with the brokers."""
import base64
import os
import struct
import sys

from wire_cases import batch, crc32c

CLUSTER = os.path.join(sys.argv[1], "forged")


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


class Fixed(bytes):
    """A field of 4 or 8 bytes."""


def message(*fields):
    """The fields 1, 2, 3 ...; a list is a repeated one."""
    def encode(number, value):
        if isinstance(value, list):
            return b"".join(encode(number, item) for item in value)
        if isinstance(value, int):
            return varint(number << 3) + varint(value)
        if isinstance(value, Fixed):
            return varint(number << 3 | (5 if len(value) == 4 else 1)) + value
        return varint(number << 3 | 2) + varint(len(value)) + value
    return b"".join(encode(number, value) for number, value in enumerate(fields, 1))


def sealed(raw):
    return raw + struct.pack(">I", crc32c(raw))


def put(key, raw):
    os.makedirs(os.path.dirname(os.path.join(CLUSTER, key)), exist_ok=True)
    with open(os.path.join(CLUSTER, key), "wb") as file:
        file.write(raw)


def records(base, count, text, **more):
    """A batch and the offset behind it."""
    return batch([f"{text}{base + i}".encode() for i in range(count)], base=base, **more), base + count


def in_txn(base, producer, text):
    return records(base, 1, text, attributes=0x10, pid=producer, epoch=0, sequence=0)


def marker(base, producer, commits):
    return batch([bytes(6)], key=struct.pack(">hh", 0, commits), attributes=0x30, pid=producer, epoch=0, base=base), base + 1


class Topic:
    tokens = 0

    def __init__(self, number, name, index=1, partitions=1):
        self.id = bytes([number] * 16)
        self.folder = "topics/" + base64.urlsafe_b64encode(self.id).decode().rstrip("=")
        settings = [message(b"remote.storage.enable", b"true", 1), message(b"local.retention.ms", b"1000", 1), message(b"retention.ms", b"-1", 1)]
        if name:
            put(f"{self.folder}/topic", sealed(message(name.encode(), partitions, 1, settings, index)))

    def key(self, partition, number, epoch):
        Topic.tokens += 1
        return f"{self.folder}/{partition}/{number:020}-{epoch}-{Topic.tokens:016x}"

    def segment(self, base, batches, counts_from=None, aborted=(), cleaned_end=0, partition=0, is_lost=False):
        """Each batch is a chunk."""
        key, chunks, log = self.key(partition, base, 0), [], b""
        for raw, end in batches:
            chunks.append(message(len(log), len(raw), end, 0, Fixed(struct.pack("<I", crc32c(raw)))))
            log += raw
        index = sealed(message(chunks, [message(*txn) for txn in aborted]))
        put(key + ".index", index)
        if not is_lost:
            put(key + ".log", log)
        return message(base, 0, Fixed(struct.pack("<Q", Topic.tokens)), counts_from or base, batches[-1][1], len(log), len(index), 0, 0, 0, cleaned_end)

    def manifest(self, start, end, segments, sequence=1, epoch=0, partition=0):
        put(self.key(partition, sequence, epoch) + ".manifest", sealed(message(start, end, segments)))

    def fill(self, text, **place):
        self.manifest(0, 1, [self.segment(0, [records(0, 1, text)], partition=place.get("partition", 0))], **place)


# The log starts inside a batch. A cleaned segment has replaced the beginning of the second one. The last offsets have no record.
halfway = Topic(1, "halfway")
halfway.manifest(3, 12, [halfway.segment(0, [records(0, 2, "new"), records(2, 2, "new"), records(5, 1, "new")], cleaned_end=15),
                         halfway.segment(4, [records(4, 2, "old"), records(6, 2, "old")], counts_from=6),
                         halfway.segment(9, [records(9, 1, "old", attributes=1)])])

# Producer 7 aborts below the start, commits, aborts across two segments where compaction has removed the marker, and commits.
txns = Topic(2, "txns")
txns.manifest(2, 11, [txns.segment(0, [in_txn(0, 7, "bad"), marker(1, 7, False), in_txn(2, 7, "good"), marker(3, 7, True), in_txn(4, 7, "bad"),
                                       in_txn(5, 8, "good")], aborted=[(7, 0, 1), (7, 4, 7)]),
                      txns.segment(6, [in_txn(6, 7, "bad"), marker(8, 8, True), in_txn(9, 7, "good"), marker(10, 7, True)], aborted=[(7, 4, 7)])])

# The latest leader counts, whatever its sequence, but not a manifest that lacks a segment.
leaders = Topic(3, "leaders")
leaders.fill("deposed", sequence=9, epoch=1)
leaders.fill("elected", sequence=2, epoch=2)
leaders.manifest(0, 1, [leaders.segment(0, [records(0, 1, "lost")], is_lost=True)], sequence=3, epoch=2)

twins = [Topic(4, "twin", index=10), Topic(5, "twin", index=30), Topic(6, "twin", index=20)]
for twin, age in zip(twins, ("oldest", "newest", "older")):
    twin.fill(age)

Topic(7, "deleted")
put(Topic(8, "empty", partitions=2).folder + "/alive", b"")
Topic(9, "grown").fill("late", partition=2)
put(Topic(10, None).folder + "/alive", b"")

# More segments and chunks than are read ahead.
many = Topic(11, "many")
many.manifest(0, 200, [many.segment(base, [records(base + i, 1, "n") for i in range(20)]) for base in range(0, 200, 20)])


def commits(topic, group, *offsets):
    return message(topic.id, message(group, [message(*offset) for offset in offsets]))


put("offsets/0", sealed(message([commits(halfway, b"readers", (0, 99, b"ahead")), commits(txns, b"readers", (0, 5, b"within"), (4, 1, b"")),
                                 commits(twins[0], b"readers", (0, 1, b"of the deleted twin"))])))
put("offsets/1", sealed(b""))
