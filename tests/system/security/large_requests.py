"""Requests for costs.py, made from proto/schema. All names in them are those of things that exist, and are large."""
import struct
import uuid

import kmsg
import wire_cases
from wire_peer import SCHEMA, header

NAME = "big"  # of the topic, a group of each kind, the transactional id and a user
PARTITIONS = 10_000
LONG = "x" * 32_000
FRAME_BYTES_MAX = 70 << 20
VALUES = {
    "Acks": 1, "TimeoutMs": 1000, "ReplicaId": -1, "NumPartitions": 1, "ReplicationFactor": 1, "Count": PARTITIONS + 1, "ResourceType": 2,
    "AcknowledgeTypes": 1, "TransactionTimeoutMs": 900_000, "SessionTimeoutMs": 1_800_000, "RebalanceTimeoutMs": 1, "MaxBytes": 1 << 20,
    "PartitionMaxBytes": 1000, "MaxRecords": 1, "BatchSize": 1, "Timestamp": -1, "ValidateOnly": True, "IncludeSynonyms": True,
    "IncludeDocumentation": True, "IncludeAuthorizedOperations": True, "IncludeTopicAuthorizedOperations": True, "Operation": 3,
    "PermissionType": 3, "Principal": "User:big", "Host": "*", "ResourceTypeFilter": 1, "PatternTypeFilter": 1, "ResourceNameFilter": None,
    "PrincipalFilter": None, "HostFilter": None, "EntityType": "user", "Key": "producer_byte_rate", "PrincipalType": "User", "Mechanism": 1,
    "Iterations": 4096, "Salt": b"s" * 16, "SaltedPassword": b"p" * 32, "BrokerIds": 1, "Replicas": 1, "ResourceTypes": 2, "BrokerId": 99,
    "VoterId": 99, "ProtocolType": "other", "ResponsePartitionLimit": PARTITIONS, "CommittedMetadata": "",
}
# Lists that are empty or null, unless they are the large one. An entry in them would make the request fail early.
UNUSED = {"ForgottenTopicsData": [], "ConfigurationKeys": None, "Deletions": [], "ActiveTasks": [], "StandbyTasks": [], "WarmupTasks": [],
          "TaskOffsets": None, "TaskEndOffsets": None, "SourceTopicRegex": [], "StateChangelogTopics": [], "RepartitionSinkTopics": [],
          "RepartitionSourceTopics": [], "CopartitionGroups": [], "StatesFilter": [], "TypesFilter": [], "StateFilters": [],
          "ProducerIdFilters": [], "Assignments": [], "Cursor": None}
BY_API = {
    "Produce": {"TransactionalId": None}, "Metadata": {"TopicId": uuid.UUID(int=0)}, "DeleteTopics": {"TopicId": uuid.UUID(int=0)},
    "DeleteAcls": {"PrincipalFilter": "User:none"}, "DescribeAcls": {"Operation": 1}, "JoinGroup": {"MemberId": "", "GroupId": "joined"},
    "OffsetCommit": {"MemberId": "", "GroupId": "committed"}, "TxnOffsetCommit": {"MemberId": "", "GroupId": "committed"},
    "OffsetFetch": {"MemberId": None}, "ConsumerGroupHeartbeat": {"TopicPartitions": [], "RebalanceTimeoutMs": 900_000},
    "StreamsGroupHeartbeat": {"RebalanceTimeoutMs": 900_000}, "ShareFetch": {"AcknowledgementBatches": []},
    "SaslHandshake": {"Mechanism": "PLAIN"}, "CreateTopics": {"Configs": []}, "AlterShareGroupOffsets": {"GroupId": "altered"},
    "DeleteShareGroupOffsets": {"GroupId": "altered"}, "CreatePartitions": {"Assignments": None},
    "InitProducerId": {"TransactionalId": None}, "DescribeGroups": {"Groups": "classic"},
}
# The tagged fields without which one of Skiff's own requests would ask for nothing.
TAGGED = {"ReadHistory": {"SkiffHistoryScope": 2, "SkiffHistoryName": NAME}, "QueryLinks": {"SkiffLink": b""},
          "ChangeLink": {"SkiffLink": b"\x12\x03big"}}


def fields_of(layout, version):
    return [field for field in layout.fields if version in field.present and field.tag is None]


def paths_of(layout, version, is_wanted):
    for field in fields_of(layout, version):
        if is_wanted(field):
            yield (field,)
        for inner in paths_of(field.struct, version, is_wanted) if field.struct else ():
            yield (field, *inner)


def is_partition_list(field):
    return field.name.startswith("Partition")


class Requests:
    """Those of one API at one version. `world` has the topic's id and the producer of the transaction."""

    def __init__(self, api, version, world):
        self.api, self.version, self.message = api, version, SCHEMA[api + "Request"]
        self.is_flexible = version in self.message.flexible
        group = next((kind.lower() for kind in ("Consumer", "Share", "Streams") if kind in api), NAME)
        self.values = {**VALUES, **UNUSED, **world, "GroupId": group, "GroupIds": group, **BY_API.get(api, {})}

    def lists(self):
        return list(paths_of(self.message, self.version, lambda field: field.is_array))

    def plain(self, field):
        """One value of the field, or one entry."""
        if field.struct:
            return self.struct(field.struct)
        if field.name in self.values and not (field.is_array and self.values[field.name] in ([], None)):
            return self.values[field.name]
        if field.type == "string":
            return None if field.default is None and not field.is_array and field.name != "Name" else NAME
        return wire_cases.batch() if field.type == "records" else 0 if field.is_array else field.default

    def struct(self, layout):
        def value(field):
            if self.values.get(field.name, 0) in ([], None):
                return self.values[field.name]
            return [self.plain(field)] if field.is_array else self.plain(field)
        return {field.name: value(field) for field in fields_of(layout, self.version)}

    def frame(self, path=(), value=None):
        """The plain request, but for the field at the end of the path."""
        def replace(layout, first, *rest):
            inner = replace(first.struct, *rest) if rest else value
            return {**self.struct(layout), first.name: [inner] if rest and first.is_array else inner}
        request = replace(self.message, *path) if path else self.struct(self.message)
        body = kmsg.encode(self.message, self.version, {**request, **TAGGED.get(self.api, {})})
        head = header(self.api, self.version)
        return struct.pack(">i", len(head) + len(body)) + head + body

    # ---- large lists ----

    def entry(self, field, value):
        return kmsg.encode_entry(field, self.version, self.is_flexible, value)

    def raw_list(self, count, entries):
        return kmsg.Raw((kmsg.varint(count + 1) if self.is_flexible else struct.pack(">i", count)) + entries)

    def repeated(self, field, count, value):
        entry = self.entry(field, value)
        count = min(count, FRAME_BYTES_MAX // len(entry))
        return self.raw_list(count, entry * count)

    def distinct(self, field, count, padding=""):
        """Entries whose first name or number counts up. None if they have none."""
        kinds = ("string",) if padding else ("string", "uuid", "int32", "int64")
        keys = [each for each in fields_of(field.struct, self.version) if not each.is_array] if field.struct else [field]
        key = next((each for each in keys if each.type in kinds and each.name not in ("EntityType", "PrincipalType")), None)
        if not key:
            return None
        mark = {"string": padding + "~~~~~~", "uuid": uuid.UUID(int=0x7E7E7E7E)}.get(key.type, 0x7E7E7E7E)
        entry = self.entry(field, {**self.plain(field), key.name: mark} if field.struct else mark)
        before, _, after = entry.partition(b"~" * (6 if key.type == "string" else 4))
        numbers = map(b"%06d".__mod__ if key.type == "string" else struct.Struct(">i").pack, range(count))
        return self.raw_list(count, before + (after + before).join(numbers) + after)

    def with_all_partitions(self, field):
        """An entry that names all partitions of the topic. None if it has no list of them."""
        for inner in fields_of(field.struct, self.version) if field.struct else ():
            if inner.is_array and is_partition_list(inner):
                return {**self.plain(field), inner.name: self.distinct(inner, PARTITIONS)}
            if inner.is_array and (deeper := self.with_all_partitions(inner)):
                return {**self.plain(field), inner.name: [deeper]}
        return None

    def large_lists(self, field, counts):
        depth = 1 + len(list(paths_of(field.struct, self.version, lambda f: f.is_array and f.name not in UNUSED))) if field.struct else 1
        for count in counts:
            yield f"{count // depth} repeats", self.repeated(field, count // depth, self.plain(field))
            yield f"{count // depth} different entries", self.distinct(field, count // depth)
        yield "800000 repeats", self.repeated(field, 800_000, self.plain(field))
        yield "290 long names", self.distinct(field, 290, LONG)
        if whole := self.with_all_partitions(field):
            yield "all partitions", self.repeated(field, 1, whole)
            yield "all partitions, 5 times", self.repeated(field, 5, whole)
        for inner in fields_of(field.struct, self.version) if field.struct else ():
            if inner.is_array and self.version in inner.nullable:
                yield f"9000 repeats with all {inner.name}", self.repeated(field, 9000, {**self.plain(field), inner.name: None})

    def cases(self, counts):
        """(description, frame)"""
        for path in self.lists():
            name = ".".join(field.name for field in path)
            if self.version in path[-1].nullable:
                yield f"{name}: null", self.frame(path, None)
            for what, value in self.large_lists(path[-1], counts):
                if value is not None:
                    yield f"{name}: {what}", self.frame(path, value)
        for path in paths_of(self.message, self.version, lambda field: field.type == "bytes"):
            for size in (9 << 20, FRAME_BYTES_MAX):
                yield f"{path[-1].name}: {size} bytes", self.frame(path, bytes(size))
