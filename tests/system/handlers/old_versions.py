#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""What clients from the time of Kafka 2 and 3 do with the request versions that Kafka 4 has dropped."""

import wire_cases
from caller import Caller
from node_process import Node
from rig import AUTHORIZER, check, eventually, finish, same

START_MS = wire_cases.START_MS
node = Node("node", {"PLAINTEXT": "PLAINTEXT"}, {**AUTHORIZER, "super.users": "User:ANONYMOUS"}).start()
ask = Caller(node.ports["PLAINTEXT"]).ask


def create(version, name, **more):
    topic = {"Name": name, "NumPartitions": 1, "ReplicationFactor": 1, "Configs": [{"Name": "retention.ms", "Value": "-1"}]}
    return ask("CreateTopics", version, {"Topics": [topic], **more})["Topics"][0]


def topic_names():
    return {topic["Name"] for topic in ask("Metadata", 1, {"Topics": None})["Topics"]}


def topics():
    same("CreateTopics 0 creates a topic", {"Name": "t", "ErrorCode": 0}, create(0, "t"))
    refusal = create(1, "t")
    check("version 1 says why it cannot", refusal["ErrorCode"] == 36 and "already exists" in refusal["ErrorMessage"], refusal)
    same("and can only check", [0, 0], [create(1, "checked", ValidateOnly=True)["ErrorCode"], create(1, "gone")["ErrorCode"]])
    same(
        "DeleteTopics 0 deletes one",
        [{"Name": "gone", "ErrorCode": 0}],
        ask("DeleteTopics", 0, {"TopicNames": ["gone"], "TimeoutMs": 60000})["Responses"],
    )
    same("one is left", {"t"}, topic_names())
    configs = ask("DescribeConfigs", 0, wire_cases.describe(2, "t", ["retention.ms", "retention.bytes"]))["Results"][0]["Configs"]
    same(
        "DescribeConfigs 0 tells the defaults",
        {"retention.ms": False, "retention.bytes": True},
        {each["Name"]: each["IsDefault"] for each in configs},
    )


def old_style_offsets(timestamp, most=1):
    return ask("ListOffsets", 0, wire_cases.list_offsets(timestamp, MaxNumOffsets=most))["Topics"][0]["Partitions"][0]["OldStyleOffsets"]


def log_offsets():
    same("ListOffsets 0 names the end of an empty log once", [0], old_style_offsets(-1, 5))
    for step in range(3):
        ask("Produce", 3, wire_cases.produce(None, 3, wire_cases.batch((b"a", b"b"), timestamp=START_MS + 10 * step), "t"))
    ask("DeleteRecords", 0, wire_cases.cut("t", (0, 1)))
    same("the end and the start of a log", [[6], [1]], [old_style_offsets(-1), old_style_offsets(-2)])
    same("as many as are asked for", [[], [6, 1], [1]], [old_style_offsets(-1, 0), old_style_offsets(-1, 5), old_style_offsets(-2, 5)])
    same(
        "the offset of a time, or the end",
        [[2], [6], [6, 1]],
        [old_style_offsets(START_MS + 5), *(old_style_offsets(START_MS + 99, n) for n in (1, 2))],
    )


def commit(version, offset, **more):
    partition = {"PartitionIndex": 0, "CommittedOffset": offset, "CommittedMetadata": "", **more}
    answer = ask("OffsetCommit", version, {"GroupId": "g", "Topics": [{"Name": "t", "Partitions": [partition]}]})
    return answer["Topics"][0]["Partitions"][0]["ErrorCode"]


def committed(version):
    answer = ask("OffsetFetch", version, {"GroupId": "g", "Topics": [{"Name": "t", "PartitionIndexes": [0]}]})
    return answer["Topics"][0]["Partitions"][0]["CommittedOffset"]


def group_offsets():
    ask("FindCoordinator", 0, {"Key": "g"})
    check("OffsetCommit 0 is taken", eventually(lambda: commit(0, 3) == 0))
    same("all versions see it", [3, 3], [committed(0), committed(7)])
    same("OffsetCommit 1 replaces it, whatever its timestamp", [0, 4], [commit(1, 4, CommitTimestamp=1), committed(0)])


def acls():
    def patterns():
        return [each["PatternType"] for each in ask("DescribeAcls", 1, {**wire_cases.ANY_ACL, "PatternTypeFilter": 1})["Resources"]]

    ask("CreateAcls", 1, {"Creations": [{**wire_cases.ACL, "ResourcePatternType": 4}]})
    same("CreateAcls 0 is taken", 0, ask("CreateAcls", 0, {"Creations": [wire_cases.ACL]})["Results"][0]["ErrorCode"])
    same("its ACL is literal", [3, 4], sorted(patterns()))
    same("DescribeAcls 0 does not show a prefixed one as literal", 1, len(ask("DescribeAcls", 0, wire_cases.ANY_ACL)["Resources"]))
    deleted = ask("DeleteAcls", 0, {"Filters": [wire_cases.ANY_ACL]})["FilterResults"][0]["MatchingAcls"]
    same("DeleteAcls 0 deletes only what it can show", (1, [4]), (len(deleted), patterns()))


topics()
log_offsets()
group_offsets()
acls()
node.stop()
finish()
