"""Translates between a broker's own values and symbols that mean the same at both brokers and in every run."""

import re
import struct
import uuid
import zlib
from collections import Counter
from typing import Any

import kmsg
import wire_cases
from wire_diff import MASKED, TEXTS, order_of
from wire_peer import SCHEMA

from broker import Message

# Replaced in the encoded messages by texts of the same length: the name space of a sequence, and its user.
SPACE, USER = "SPACE-", "User:WHO"
TOPICS = [SPACE + name for name in ("a", "b", "c")]
STREAMS_TOPICS = [SPACE + "changelog", SPACE + "repartition"]
GROUPS = [SPACE + "g", SPACE + "h"]
TRANSACTIONAL_IDS = [SPACE + "x", SPACE + "y"]

GENERATED_MEMBER_ID = re.compile(r"(.*)-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|[\w-]{22}")
ID_FIELDS = {"ProducerId", "V3AndBelowProducerId", "ProducerIdFilters", "SessionId"}
TIME_FIELDS = {"Timestamp", "LastTimestamp", "LogAppendTimeMs", "TransactionStartTimeMs"}
EMBEDDED = {
    "Metadata": "ConsumerProtocolSubscription",
    "MemberMetadata": "ConsumerProtocolSubscription",
    "Assignment": "ConsumerProtocolAssignment",
    "MemberAssignment": "ConsumerProtocolAssignment",
}
BATCH_HEADER = struct.Struct(">qiibIhiqqqhii")
UNKNOWN_ID = 0x7FFFFFF0


def time_symbol(ms: int) -> int | str:
    """Requests count from START_MS, an hour ago. A later time is from the broker's clock."""
    return ms if ms <= 0 else ms - wire_cases.START_MS if ms < wire_cases.START_MS + 60_000 else "now"


class Symbols:
    """An id that the broker chose is `KIND#N`, the Nth of its kind. The kind of a topic id is the topic's name."""

    def __init__(self) -> None:
        self.values: dict[str, Any] = {}
        self.symbols: dict[Any, str] = {uuid.UUID(int=0): "zero"}
        self.counts: Counter[str] = Counter()

    def name(self, kind: str, value: Any) -> str:
        key = (kind, value) if isinstance(value, int) else value
        if key not in self.symbols:
            self.counts[kind] += 1
            self.symbols[key] = f"{kind}#{self.counts[kind]}"
            self.values[self.symbols[key]] = value
        return self.symbols[key]

    def resolve(self, value: Any, field: str = "") -> Any:
        """A request with the broker's values."""
        if isinstance(value, list):
            return [self.resolve(item, field) for item in value]
        if isinstance(value, dict):
            if field == "Records":
                return self._encode_batch(value)
            if field in EMBEDDED:
                fields = {name: inner for name, inner in value.items() if name != "Version"}
                return struct.pack(">h", value["Version"]) + kmsg.encode(SCHEMA[EMBEDDED[field]], value["Version"], fields)
            return {name: self.resolve(inner, name) for name, inner in value.items()}
        if field == "TopicId" and value not in self.values:
            self.symbols[unknown := uuid.uuid5(uuid.NAMESPACE_OID, value)] = value
            return unknown
        if isinstance(value, str):
            return self.values.get(value, UNKNOWN_ID if field in ID_FIELDS else value)
        return value + wire_cases.START_MS if field == "Timestamp" and value > 0 else value

    def abstract(self, value: Any, field: str = "") -> Any:
        """A response with symbols, and with its lists sorted."""
        if isinstance(value, dict):
            return {name: self.abstract(inner, name) for name, inner in value.items()}
        if isinstance(value, list):
            items = [self.abstract(item, field) for item in value]
            if len(items) < 2 or field in ("AcquiredRecords", "Synonyms", "FilterResults"):
                return items
            return sorted(items, key=lambda item: (order_of(item), repr(item)))
        if isinstance(value, int):
            if field in ID_FIELDS and value >= (field == "SessionId"):
                return self.name(field, value)
            return time_symbol(value) if field in TIME_FIELDS else "masked" if field == "Port" and value > 1024 else value
        if field == "Records" and value is not None:
            return self._decode_batches(value)
        if not value:
            return value
        if isinstance(value, uuid.UUID):
            return self.symbols.get(value, "unused id")
        if field in TEXTS or field == "StatusDetail":
            return "text"
        if field in ("MemberId", "Leader") and (match := GENERATED_MEMBER_ID.fullmatch(value)):
            return self.name(match[1] or "member", value)
        if field in EMBEDDED and isinstance(value, bytes):
            return self._decode_embedded(value, field)
        return "masked" if field in MASKED and field != "Host" else value

    def _encode_batch(self, batch: Message) -> bytes:
        times, key = batch["Times"], batch.get("Key", b"k")
        value = b"v" * batch.get("Size", 1)
        return wire_cases.batch(
            [value] * len(times),
            records=b"".join(wire_cases.record(i, key, value, timestamp_delta=ms - times[0]) for i, ms in enumerate(times)),
            attributes=batch.get("Attributes", 0),
            timestamp=wire_cases.START_MS + times[0],
            latest=wire_cases.START_MS + max(times),
            pid=self.resolve(batch.get("ProducerId", -1), "ProducerId"),
            epoch=batch.get("Epoch", -1),
            sequence=batch.get("Sequence", -1),
        )

    def _decode_batches(self, data: bytes) -> list[Message]:
        """Drops a last batch that is cut off, as clients do."""
        batches = []
        while len(data) >= BATCH_HEADER.size:
            base, size, leader_epoch, _, _, attributes, delta, first, last, pid, epoch, sequence, count = BATCH_HEADER.unpack_from(data)
            if len(data) < 12 + size:
                break
            records, data = data[BATCH_HEADER.size : 12 + size], data[12 + size :]
            batches.append(
                {
                    "Offsets": (base, base + delta, count),
                    "LeaderEpoch": leader_epoch,
                    "Attributes": attributes,
                    "Times": (time_symbol(first), time_symbol(last)),
                    "Producer": (self.abstract(pid, "ProducerId"), epoch, sequence),
                    "Checksum": zlib.crc32(zlib.decompress(records, 31) if attributes & 7 == 1 else records),
                }
            )
        return batches

    def _decode_embedded(self, data: bytes, field: str) -> Any:
        version = int.from_bytes(data[:2])
        try:
            return {"Version": version, **self.abstract(kmsg.decode(SCHEMA[EMBEDDED[field]], version, data[2:]))}
        except ValueError:
            return data
