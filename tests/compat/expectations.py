#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""What clients and their test fixtures expect of one node across several requests.

With the argument `kafka`, the same checks run on Apache Kafka.
"""

import glob
import sys
from concurrent.futures import ThreadPoolExecutor, wait

import wire_cases as w
from apache_kafka import require_kafka
from node_process import Node
from rig import SERVER, check, eventually, finish, matches, same, tool
from wire_peer import Peer, error_codes

IS_KAFKA = sys.argv[1:] == ["kafka"]
PROGRAM = require_kafka() if IS_KAFKA else SERVER
BROKER, DELETE = 4, 1
UNKNOWN_TOPIC, LOADING, BATCH_TOO_LARGE, POLICY_VIOLATION, NO_GROUP, NO_SESSION = 3, 14, 18, 44, 69, 70


def errors(answer):
    return {code for _, code in error_codes(answer) if code}


def create(peer, topic, **options):
    refusals = errors(peer.must("CreateTopics", 7, w.create(peer, "=" + topic, **options)))
    if not refusals:
        peer.insist("ListOffsets", 1, w.list_offsets(-1, topic, range(options.get("partitions", 1))))
    return refusals


def produce(peer, topic, value=b"x", **options):
    return peer.must("Produce", 9, w.produce(peer, 9, w.batch([value]), topic, **options))["Responses"][0]["PartitionResponses"][0]


def acknowledged_records_are_there(peer):
    def end():
        return peer.must("ListOffsets", 1, w.list_offsets(-1, "acks"))["Topics"][0]["Partitions"][0]["Offset"]

    create(peer, "acks")
    missing = sum(produce(peer, "acks", acks=1)["BaseOffset"] + 1 != end() for _ in range(50))
    same("with one replica, the end offset is behind each record of acks=1", 0, missing)


def sessions_go_by_names(peer, version):
    topic, session, epoch = f"session-{version}", 0, 0

    def poll(partitions=(), offset=0, forgotten=()):
        nonlocal session, epoch
        wanted = [{"Partition": p, "FetchOffset": offset, "PartitionMaxBytes": 1000} for p in partitions]
        request = {"SessionId": session, "SessionEpoch": epoch, "MaxWaitMs": 0, "MinBytes": 1}
        request["Topics"] = [{"Topic": topic, "Partitions": wanted}] if wanted else []
        request["ForgottenTopicsData"] = [{"Topic": topic, "Partitions": forgotten}] if forgotten else []
        answer = peer.must("Fetch", version, request)
        session, epoch = answer["SessionId"], epoch + 1
        return errors(answer) or sorted((t["Topic"], p["PartitionIndex"]) for t in answer["Responses"] for p in t["Partitions"])

    create(peer, topic, partitions=4)
    same(f"Fetch {version}: the first answer has every partition", [(topic, p) for p in range(4)], poll(range(4)))
    same("an idle poll of the session has none", [], poll())
    produce(peer, topic, partition=2)
    same("a record comes under its topic's name", [(topic, 2)], poll())
    produce(peer, topic, partition=1)
    same("a forgotten partition is silent", [], poll([2], offset=1, forgotten=[1]))
    peer.must("DeleteTopics", 5, {"TopicNames": [topic], "TimeoutMs": 10000})
    check("the client hears of the deletion", eventually(lambda: poll() in ({UNKNOWN_TOPIC}, {NO_SESSION})))


def unknown_settings_are_kept(peer, broker, source):
    def alter(*change):
        return errors(peer.must("IncrementalAlterConfigs", 1, w.alter(BROKER, broker, ("plugin.key", *change))))

    def described():
        configs = peer.must("DescribeConfigs", 4, w.describe(BROKER, broker, ["plugin.key"]))["Results"][0]["Configs"]
        return [(c["Value"], c["IsSensitive"], c["ReadOnly"], c["ConfigSource"]) for c in configs]

    same(f"broker '{broker}': an unknown setting that is not set can be deleted", set(), alter(None, DELETE))
    if same("it can be set", set(), alter("hunter2")):
        same("it is described without its value", [(None, True, True, source)], eventually(described))
        check("and goes when it is deleted", not alter(None, DELETE) and eventually(lambda: not described()))


def unknown_settings_are_reported_and_limited(peer, node):
    def alter(numbers):
        return errors(peer.must("IncrementalAlterConfigs", 1, w.alter(BROKER, "1", *((f"key.{n}", "") for n in numbers))))

    check("the log warns of an unknown setting", "plugin.key is stored for broker 1 and has no effect" in node.log())
    check("but lacks its value", "hunter2" not in node.log())
    same("their number is limited", [set(), {POLICY_VIOLATION}, set()], [alter(range(200)), alter([200]), alter([0])])


def segments_can_be_small(peer, node):
    if not same("a topic takes internal.segment.bytes", set(), create(peer, "tiny", configs=[("internal.segment.bytes", "200")])):
        return
    for _ in range(6):
        produce(peer, "tiny")
    same("its segments have two batches each", 3, len(glob.glob(f"{node.name}.data/**/tiny-0/*.log", recursive=True)))
    same("a larger batch is refused", {BATCH_TOO_LARGE}, errors(produce(peer, "tiny", b"x" * 200)))


def offset_fetches_wait_for_their_topic(peer):
    """Kafka answers NOT_COORDINATOR, after which librdkafka's assign() hangs. The groups belong to several shards."""
    with ThreadPoolExecutor(12) as pool:
        asked = [pool.submit(peer.must, "OffsetFetch", 7, {"GroupId": f"early-{n * n}", "Topics": None}) for n in range(12)]
        wait(asked, timeout=0.3)
        peer.insist("FindCoordinator", 3, {"Key": "early", "KeyType": 0})
        same("an OffsetFetch that is ahead of the metadata is not sent away", set(), errors([a.result() for a in asked]) - {LOADING})


def members_without_a_rebalance_timeout_can_sync(peer):
    """KafkaJS's tests join like this. On Kafka it is a race."""
    peer.insist("OffsetFetch", 7, {"GroupId": "hasty", "Topics": None})
    joined = peer.must("JoinGroup", 3, w.join(group="hasty")(peer, 3) | {"RebalanceTimeoutMs": 0})
    peer.must("Fetch", 4, w.fetch(peer, 4, "acks", offset=50, wait_ms=20))
    member = {"GroupId": "hasty", "GenerationId": joined["GenerationId"], "MemberId": joined["MemberId"]}
    same("a member with a rebalance timeout of 0 has time for SyncGroup", set(), errors(peer.must("SyncGroup", 2, member)))


def share_groups_take_no_commits(peer):
    peer.insist("FindCoordinator", 3, {"Key": "any", "KeyType": 0})
    for group in (peer.sharer()["GroupId"], peer.idle_share_group()):
        for version in (2, 8, 9):
            for member, generation in (("", -1), ("first", 1)):
                request = w.commit((0, 0), group=group, topic="acks", member=member, generation=generation)(peer, version)
                answer = peer.must("OffsetCommit", version, request)
                same(f"OffsetCommit {version} of generation {generation} to share group {group}", {NO_GROUP}, errors(answer))


def fixtures_find_their_lines(peer, node):
    user = ("--entity-type", "users", "--entity-name", "alice")
    tool("configs", "--bootstrap-server", node.address("PLAINTEXT"), "--alter", *user, "--add-config", "SCRAM-SHA-512=[password=secret]")
    peer.insist("DescribeUserScramCredentials", 0, {"Users": [{"Name": "alice"}]})
    if not IS_KAFKA:  # Skiff names the users at its start
        node.stop()
        node.start()
    matches("Kafka 4's line for the start", r"\[KafkaRaftServer nodeId=1\] Kafka Server started", node.log())
    matches("the line for a SCRAM user", "creating new entry for alice with mechanism SCRAM_SHA_512", node.log())


def check_node(shards):
    node = Node(f"shards-{shards}", {"PLAINTEXT": "PLAINTEXT"}, {"num.shards": shards, "offsets.topic.num.partitions": 5}, PROGRAM).start()
    peer = Peer(node.address("PLAINTEXT"))
    acknowledged_records_are_there(peer)
    for version in (7, 12):
        sessions_go_by_names(peer, version)
    unknown_settings_are_kept(peer, "1", source=2)
    unknown_settings_are_kept(peer, "", source=3)
    segments_can_be_small(peer, node)
    if not IS_KAFKA:
        unknown_settings_are_reported_and_limited(peer, node)
        offset_fetches_wait_for_their_topic(peer)
        members_without_a_rebalance_timeout_can_sync(peer)
    share_groups_take_no_commits(peer)
    fixtures_find_their_lines(peer, node)
    node.abandon()


for count in (1,) if IS_KAFKA else (1, 3):
    check_node(count)
finish()
