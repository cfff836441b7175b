"""The deliberate differences that sequences reach, besides those of wire_may_differ.py."""

from functools import cache
from typing import NamedTuple

import conditions as when
from client import MAY_BLOCK, errors_of
from conditions import Case
from rule import ABSENT, WHOLE, Differs, Mismatch, Order, Rule, either_way, only
from wire_diff import TEXTS, differences, may_differ
from wire_peer import SILENT

LOWER, HIGHER = Order.LOWER, Order.HIGHER
CONSUMER, STREAMS, SHARE = "ConsumerGroupHeartbeat", "StreamsGroupHeartbeat", "ShareGroupHeartbeat"
HEARTBEATS = "(Consumer|Streams)GroupHeartbeat"
DESCRIPTIONS = "(Consumer|Streams)GroupDescribe"
TASKS = "ActiveTasks StandbyTasks WarmupTasks"
LISTS = "TopicPartitions AssignedPartitions ActivePartitions StandbyPartitions " + TASKS
EPOCHS = "MemberEpoch GenerationId GroupEpoch AssignmentEpoch"
INTERNAL_TOPICS = "StateChangelogTopics.Partitions RepartitionSourceTopics.Partitions ReplicationFactor"
WITH_EPOCHS = f"{HEARTBEATS}|{DESCRIPTIONS}|JoinGroup"
WITH_ASSIGNMENTS = f"{HEARTBEATS}|{DESCRIPTIONS}|SyncGroup|DescribeGroups"
PROTOCOLS = ("range", "sticky")
MOVING = ("Assigning", "Reconciling", "Stable")


def filtered_by_state(kafka: object, skiff: object) -> list[Differs]:
    """If the states of a group differ, the filter of a ListGroups may pass only one of them."""
    return [Differs("ListGroups", "Groups", {"GroupState": kafka}, ABSENT), Differs("ListGroups", "Groups", ABSENT, {"GroupState": skiff})]


# One difference in a group's state shows in the responses of several APIs.
OTHER_PARTITIONS = [
    *either_way(WITH_ASSIGNMENTS, LISTS, ABSENT, dict),
    Differs(WITH_ASSIGNMENTS, " ".join(f"{name}.Partitions" for name in LISTS.split()), list, list),
    Differs(WITH_ASSIGNMENTS, " ".join(f"{name}.SubtopologyId" for name in TASKS.split()), str, str),
    Differs(WITH_ASSIGNMENTS, " ".join(f"{name}.length" for name in TASKS.split()), int, int),
    *either_way(CONSUMER, "Assignment", None, dict),  # a heartbeat has no assignment if that has not changed
    *either_way(STREAMS, TASKS, None, list),
]
OTHER_PROGRESS = [Differs(f"{DESCRIPTIONS}|ListGroups", "GroupState", MOVING, MOVING), *filtered_by_state(MOVING, MOVING)]
SKIFF_IS_AHEAD = [
    *OTHER_PARTITIONS,
    *OTHER_PROGRESS,
    Differs(WITH_EPOCHS, EPOCHS, LOWER, HIGHER),
    Differs("Heartbeat|SyncGroup", "ErrorCode", 0, 27),
]
OTHER_OWNERS = [
    *OTHER_PARTITIONS,
    *OTHER_PROGRESS,
    *either_way(WITH_EPOCHS, "MemberEpoch GenerationId", LOWER, HIGHER),  # a member keeps its epoch while it revokes partitions
    *either_way("Heartbeat|SyncGroup", "ErrorCode", 0, 27),
]
OTHER_RECORDS = [
    *either_way("ShareFetch", "Responses Partitions Records AcquiredRecords", ABSENT, dict),
    Differs("ShareFetch", "Records.length AcquiredRecords.length FirstOffset LastOffset", int, int),
    Differs("ShareFetch", "Records.Offsets Records.Times Records.Producer", tuple, tuple),  # another batch is in this place
    Differs("ShareFetch", "Records.Attributes Records.Checksum", int, int),
]

RULES = [
    Rule("Skiff explains an error where Kafka does not", "field", [Differs(".*", " ".join(TEXTS - {"Documentation"}), (None, ""), "text")]),
    Rule("Kafka fails with an exception that it did not expect", "sequence", [Differs(".*", "ErrorCode AcknowledgeErrorCode", -1, int)]),
    # ---- produce and fetch ----
    Rule("Kafka gives a duplicate's create time as its append time", "field", [Differs("Produce", "LogAppendTimeMs", HIGHER, -1)]),
    Rule("Kafka chooses TRANSACTION_ABORTABLE by the version of a concurrent request", "field",
         either_way("Produce|TxnOffsetCommit", "ErrorCode", 48, 120),
         lambda case: when.has_error(case.skiff, 120) == (case.request.version >= (11 if case.request.api == "Produce" else 4))),
    Rule("in Kafka a refused batch blocks later ones", "sequence", [Differs("Produce", "ErrorCode", 45, 0)], when.follows_refused_batch),
    Rule("a transactional id needs its ACL even without a transactional batch", "sequence", [Differs("Produce", "ErrorCode", int, 53)],
         lambda case: case.request.is_restricted and not any(batch["Attributes"] & 16 for *_, batch in when.batches_of(case.request.body))),
    Rule("aborted transactions behind the returned records", "field",
         [*either_way("Fetch", "AbortedTransactions", None, list), *either_way("Fetch", "AbortedTransactions", ABSENT, dict),
          Differs("Fetch", "AbortedTransactions.length", int, int)], when.same_aborts_among_records),
    Rule("a session holds only known and allowed topics", "sequence",
         [Differs("Fetch", "SessionId", str, 0), Differs("Fetch", "ErrorCode", (0, 71), 70)], when.session_lost_topic_or_rights),
    Rule("a session does not remember the name of a deleted topic", "field", [Differs("Fetch", "ErrorCode", (3, 103), 100)],
         lambda case: case.request.body.get("SessionId") and case.earlier("DeleteTopics")),
    Rule("a partition that is both forgotten and fetched stays", "sequence",
         [Differs("Fetch", "Responses Partitions", ABSENT, dict), Differs("Fetch", "SessionId", 0, str)], when.forgets_what_it_fetches),
    Rule("Kafka finds the greatest timestamp in a deleted record", "field",
         [Differs("ListOffsets", "Offset", int, (-1, HIGHER)), Differs("ListOffsets", "Timestamp", (int, "now"), (int, "now")),
          Differs("ListOffsets", "LeaderEpoch", 0, -1)], when.found_deleted_record),
    Rule("Kafka's last stable offset can be below its log start offset", "field",
         [Differs("Fetch", "LastStableOffset", LOWER, HIGHER), Differs("ListOffsets", "Offset", LOWER, HIGHER)],
         when.is_stable_below_start),
    # ---- transactions ----
    Rule("a version 2 commit after an abort is fenced", "field", [Differs("EndTxn", "ErrorCode", 48, 90)],
         lambda case: case.request.version >= 5 and case.request.body["Committed"]),
    Rule("a fenced producer cannot disturb its successor", "sequence",
         [Differs("InitProducerId", "ErrorCode", 0, (47, 90)), Differs("InitProducerId", "HasAbortedTransaction", True, ABSENT)],
         when.has_wrong_producer_epoch),
    Rule("a pending offset outlives its topic, which can be restored", "field", [Differs("OffsetFetch", "ErrorCode", 0, 88)],
         lambda case: case.earlier("DeleteTopics") and case.earlier("TxnOffsetCommit")),
    # ---- classic, consumer and streams groups ----
    Rule("the epoch of the endpoints is a hash", "field",
         [Differs(STREAMS, "EndpointInformationEpoch", int, int), *either_way(STREAMS, "PartitionsByUserEndpoint", None, list)]),
    Rule("an assignment is sent again", "field",
         [Differs(f"{CONSUMER}|{SHARE}", "Assignment", None, dict), Differs(STREAMS, TASKS, None, list)], when.repeats_assignment),
    Rule("a repeated heartbeat neither fences nor moves its member", "sequence", [
        Differs(HEARTBEATS, "ErrorCode", 110, (0, 128)),
        Differs(HEARTBEATS, "MemberEpoch", HIGHER, LOWER),
        *only([CONSUMER, STREAMS], OTHER_PARTITIONS),
    ], when.has_old_epoch),
    Rule("a static member may repeat its join", "sequence", [Differs(CONSUMER, "ErrorCode", 111, 0)], when.is_known_member),
    Rule("a member may join its full group again", "sequence", [Differs("JoinGroup|.*GroupHeartbeat", "ErrorCode", 81, int)],
         when.is_known_member),
    Rule("a member may report a task of a topic that has shrunk", "sequence", [Differs(STREAMS, "ErrorCode", 42, 0)],
         lambda case: case.request.body.get("ActiveTasks") and case.earlier("DeleteTopics")),
    Rule("ACLs are checked before the request is looked at", "field", [Differs("SyncGroup", "ErrorCode", 23, 30)],
         lambda case: None in (case.request.body["ProtocolType"], case.request.body["ProtocolName"])),
    Rule("Kafka's filter does not match the state NotReady", "field",
         [Differs("ListGroups", "Groups", ABSENT, {"GroupState": "NotReady"})]),
    Rule("Kafka drops an empty group for a JoinGroup that it refuses", "sequence", [
        Differs(f"DeleteGroups|OffsetDelete|{DESCRIPTIONS}", "ErrorCode", 69, 0),
        Differs("ListGroups", "Groups", ABSENT, {"ProtocolType": ("consumer", "streams")}),
        Differs("OffsetFetch", "Topics Partitions", ABSENT, dict),
        Differs("OffsetFetch", "CommittedOffset CommittedLeaderEpoch", -1, HIGHER),
        Differs("OffsetFetch", "Metadata", "", str),
        Differs("DescribeGroups", "ErrorCode", 0, 69),  # a commit creates it again, as a classic group
        Differs("DescribeGroups", "GroupState", "Empty", "Dead"),
        Differs("ListGroups", "Groups", {"ProtocolType": ""}, ABSENT),
        Differs("ListGroups", "GroupType", "classic", ("consumer", "streams")),
        Differs("ListGroups", "ProtocolType", "", ("consumer", "streams")),
        Differs(".*GroupHeartbeat|AlterShareGroupOffsets", "ErrorCode", 0, 69),  # in Kafka the id is free for another type of group
        Differs(STREAMS, "ErrorCode", 0, 42),  # and for another topology
        Differs(HEARTBEATS, "MemberEpoch", (1, 2), HIGHER),
        Differs("JoinGroup", "GenerationId", 1, HIGHER),
        Differs(f"{HEARTBEATS}|(Txn)?OffsetCommit", "ErrorCode", (22, 69), 25),
        Differs("OffsetFetch", "ErrorCode", 0, 25),
    ], when.stale_join_met_empty_group),
    Rule("an empty group that changes its type keeps counting", "sequence",
         [Differs("JoinGroup", "GenerationId", 1, HIGHER), Differs(HEARTBEATS, "MemberEpoch", 2, HIGHER)], when.took_over_empty_group),
    Rule("an upgrade, or a classic member's heartbeat, raises an epoch", "sequence", SKIFF_IS_AHEAD, when.has_later_epoch),
    Rule("an assignor may choose among the members", "sequence", OTHER_OWNERS, when.assignors_chose_differently),
    Rule("a classic member that replaces a static one gets the group's generation and protocol, and may start a rebalance", "sequence", [
        Differs("JoinGroup", "GenerationId", LOWER, HIGHER),
        Differs("JoinGroup", "ProtocolName", PROTOCOLS, PROTOCOLS),
        Differs("JoinGroup", "SkipAssignment", True, False),  # a static leader that restarts has to assign during a rebalance
        Differs("JoinGroup", "Leader", str, str),
        Differs("JoinGroup", "Members", ABSENT, dict),
        Differs("JoinGroup", WHOLE, {"ErrorCode": 0}, SILENT),
        Differs("SyncGroup|Heartbeat|(Txn)?OffsetCommit", "ErrorCode", (0, 12, 22, 23, 27), (22, 27)),
        Differs("(List|Describe)Groups", "GroupState", "Stable", "PreparingRebalance"),
        *filtered_by_state("Stable", "PreparingRebalance"),
        Differs("DescribeGroups", "ProtocolData", PROTOCOLS, ""),
        Differs("DescribeGroups", "MemberMetadata", dict, b""),
    ], when.took_consumer_instance),
    Rule("Kafka resolves a regex again only after ten seconds", "sequence",
         [*SKIFF_IS_AHEAD, *either_way("OffsetDelete", "ErrorCode", 0, 86)], when.regex_may_be_stale),
    Rule("Kafka creates a group for a commit that it refuses", "sequence", [
        Differs("DeleteGroups|OffsetDelete|DescribeGroups", "ErrorCode", 0, 69),
        Differs("DescribeGroups", "GroupState", "Empty", "Dead"),
        Differs("ListGroups", "Groups", {"ProtocolType": ""}, ABSENT),
        Differs(f"{SHARE}|AlterShareGroupOffsets", "ErrorCode", 69, 0),  # in Kafka the id belongs to a classic group
        Differs("(Txn)?OffsetCommit", "ErrorCode", 25, (22, 69)),
    ], when.refused_commit_left_group),
    Rule("Kafka ends the blocked requests of a classic group for an upgrade that it refuses", "sequence",
         [Differs("JoinGroup|SyncGroup", WHOLE, {"ErrorCode": 27}, SILENT)], when.follows_refused_upgrade),
    Rule("a downgrade keeps a member's partitions, where Kafka gives it its target", "sequence", OTHER_OWNERS, when.was_downgraded),
    Rule("a downgraded group knows only the protocol that it has chosen, as after a failover", "sequence", [
        Differs("JoinGroup", "ErrorCode", (0, 25, 79), 23),
        Differs("JoinGroup", WHOLE, SILENT, {"ErrorCode": (0, 23)}),
        Differs("JoinGroup", WHOLE, {"ErrorCode": 0}, SILENT),
    ], when.lost_protocols),
    Rule("a classic member has to revoke the partitions of a deleted topic, which can be restored", "sequence",
         [Differs("JoinGroup", "GenerationId", HIGHER, LOWER)], when.owns_deleted_topic),
    Rule("any member may succeed a leader", "sequence",
         [Differs("JoinGroup", "Leader", str, str), *either_way("JoinGroup", "Members", ABSENT, dict)], when.has_lost_leader),
    Rule("a subscription counts from its JoinGroup on", "sequence", either_way("OffsetDelete", "ErrorCode", 0, 86), when.is_rebalancing),
    Rule("Kafka takes an extra step if a target changes during a revocation", "sequence",
         [*either_way(STREAMS, "MemberEpoch", LOWER, HIGHER), *only([STREAMS], OTHER_PARTITIONS)], when.ends_overtaken_revocation),
    Rule("Kafka describes the internal topics of a new group only after a second heartbeat", "field",
         [Differs("StreamsGroupDescribe", INTERNAL_TOPICS, 0, HIGHER)]),
    Rule("a streams group sees changed topics when a member leaves", "sequence", [
        Differs("StreamsGroup.*", EPOCHS, HIGHER, LOWER),
        *either_way("StreamsGroupDescribe|ListGroups", "GroupState", MOVING, "NotReady"),
        *filtered_by_state(MOVING, "NotReady"),
        Differs("StreamsGroupDescribe", INTERNAL_TOPICS, int, int),
        *either_way("StreamsGroupDescribe", "Topology.Subtopologies", None, list),
    ], when.left_after_topics_changed),
    Rule("Kafka resolves a new regex one epoch later", "sequence", either_way(CONSUMER, "ErrorCode", (0, 128), 110),
         lambda case: when.has_old_epoch(case) and any(body.get("SubscribedTopicRegex") for body, _ in case.earlier(case.request.api))),
    Rule("Kafka resolves a new regex one epoch later", "sequence", [Differs(CONSUMER, "MemberEpoch", HIGHER, LOWER)],
         lambda case: case.request.body.get("SubscribedTopicRegex") and case.kafka["MemberEpoch"] == case.skiff["MemberEpoch"] + 1 > 2),
    Rule("an empty group that becomes classic stays a group of consumers, whose offsets expire later", "field",
         [Differs("(List|Describe)Groups", "ProtocolType", "", "consumer")], when.has_both_protocols),
    Rule("Kafka lists partitions that do not exist", "field",
         [Differs(STREAMS, "ActivePartitions StandbyPartitions", dict, ABSENT),
          Differs(STREAMS, "ActivePartitions.Partitions StandbyPartitions.Partitions", list, list)], when.lists_missing_partitions),
    # ---- share groups ----
    Rule("Kafka answers no topic of a group without states", "field",
         [Differs("DeleteShareGroupOffsets", "Responses", ABSENT, {"ErrorCode": 3})]),
    Rule("a member that waits for partitions is called back early", "field", [Differs(SHARE, "HeartbeatIntervalMs", HIGHER, 100)]),
    Rule("the share assignor may choose among the members", "field",
         [*either_way("ShareGroup.*", "Assignment.TopicPartitions", ABSENT, dict), *either_way(SHARE, "Assignment", None, dict),
          Differs("ShareGroup.*", "Assignment.TopicPartitions.Partitions", list, list)], when.had_several_share_members),
    Rule("by_duration starts at the end if no record is that young", "sequence", [Differs("ShareFetch", "ErrorCode", 78, 0)]),
    Rule("new offsets raise the epoch of a share group", "sequence", [Differs("ShareGroup.*", EPOCHS, LOWER, HIGHER)],
         when.has_altered_offsets),
    Rule("a partition is assigned only when all lower ones of its topic have a state", "sequence",
         [Differs(SHARE, "TopicPartitions", dict, ABSENT), Differs(SHARE, "TopicPartitions.Partitions", list, list)],
         when.lacks_only_partitions_behind_gap),
    Rule("the same records in other ranges, or beside other batches or empty entries", "field", OTHER_RECORDS,
         lambda case: when.deliveries(case.kafka) == when.deliveries(case.skiff) and errors_of(case.kafka) == errors_of(case.skiff)),
    Rule("a finished record cannot be acknowledged", "sequence",
         [Differs("Share(Fetch|Acknowledge)", "ErrorCode AcknowledgeErrorCode", 0, 121)], when.acknowledges_finished_record),
    Rule("Kafka's start offset can be behind", "field",
         [Differs("DescribeShareGroupOffsets", "StartOffset", LOWER, HIGHER),
          Differs("DescribeShareGroupOffsets", "Lag", (-1, HIGHER), int)], when.is_ahead),
    Rule("a fetch may stop at another record", "sequence", OTHER_RECORDS, when.stops_elsewhere),
    Rule("a fetch that has records does not wait for the flush of others", "sequence", OTHER_RECORDS, when.stops_before_flush),
    Rule("an added partition starts at offset 0", "sequence", OTHER_RECORDS, when.starts_added_partition_at_zero),
    Rule("the id of a denied topic is hidden", "field",
         [Differs("AlterShareGroupOffsets", "Responses", ABSENT, {"TopicId": "zero"}),
          Differs("AlterShareGroupOffsets", "Responses", dict, ABSENT)], when.hides_only_denied_ids),
    Rule("Kafka's leader keeps serving a state that was reset", "sequence", [
        *OTHER_RECORDS,
        Differs("ShareFetch", "DeliveryCount", HIGHER, LOWER),
        Differs("Share(Fetch|Acknowledge)", "ErrorCode AcknowledgeErrorCode", 6, 0),  # its state epoch is fenced when it saves the state
        Differs("Share(Fetch|Acknowledge)", "NodeEndpoints", dict, ABSENT),
    ], when.was_reset_after_fetch),
]


class Verdict(NamedTuple):
    reasons: set[str]  # of the allowed differences
    has_diverged: bool
    left: list[Mismatch]  # those that no rule allows


def judge(case: Case) -> Verdict:
    """Each field that differs needs a rule, except those beside an error that ends the sequence: they have no values to compare."""
    api = case.request.api
    mismatches = [] if case.kafka == case.skiff else [Mismatch(*found) for found in differences(case.kafka, case.skiff)]
    if any(isinstance(response, str) and (response != SILENT or api not in MAY_BLOCK) for response in (case.kafka, case.skiff)):
        return Verdict(set(), False, mismatches)
    applies = cache(lambda rule: rule.applies(case))
    reasons, has_diverged, left = set(), False, []
    refused: tuple[str, ...] = ()
    for mismatch in sorted(mismatches, key=lambda mismatch: (not mismatch.path.endswith("ErrorCode"), len(mismatch.path))):
        if mismatch.path.startswith(refused):
            continue
        if rule := next((rule for rule in RULES if rule.covers(api, mismatch) and applies(rule)), None):
            reasons.add(rule.reason)
            has_diverged |= rule.scope == "sequence"
            if rule.scope == "sequence" and mismatch.path.endswith("ErrorCode"):
                refused += (mismatch.path.rpartition(".")[0] + ".",)
        elif may_differ(api, f"{case.request.version} in a sequence", str(mismatch)):
            reasons.add("listed in wire_may_differ.py")
        else:
            left.append(mismatch)
    return Verdict(reasons, has_diverged, left)
