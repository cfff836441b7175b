"""The deliberate differences that sequences reach, besides those of wire_may_differ.py."""

import re
from collections.abc import Callable
from typing import Literal, NamedTuple

import conditions as when
from client import MAY_BLOCK, errors_of
from conditions import Case
from wire_diff import may_differ
from wire_peer import SILENT


class Rule(NamedTuple):
    """`scope` is what may differ: the field that matches, the whole response, or the rest of the sequence, which ends there."""

    api: str
    difference: str
    scope: Literal["field", "response", "sequence"]
    reason: str
    applies: Callable[[Case], object] = lambda case: True


GROUP_APIS = "(Consumer|Streams)Group.*|(Join|Sync|Leave)Group|Heartbeat|(Describe|List|Delete)Groups|(Txn)?Offset(Commit|Fetch|Delete)"
WIRE_RULE = Rule("", "", "field", "listed in wire_may_differ.py")
RULES = [
    Rule(".*", r"ErrorMessage: Kafka (None|''), Skiff 'text'", "field", "Skiff explains an error where Kafka does not"),
    Rule(".*", r"ErrorCode: Kafka -1,", "sequence", "Kafka fails with an exception that it did not expect"),
    # ---- produce and fetch ----
    Rule("Produce", r"LogAppendTimeMs: Kafka \d+, Skiff -1", "field", "Kafka gives a duplicate's create time as its append time"),
    Rule("Produce|TxnOffsetCommit", r"Code: Kafka (48|120), Skiff (48|120)", "field",
         "Kafka chooses TRANSACTION_ABORTABLE by the version of a concurrent request",
         lambda case: when.has_error(case.skiff, 120) == (case.request.version >= (11 if case.request.api == "Produce" else 4))),
    Rule("Produce", r"Code: Kafka 45, Skiff 0", "sequence", "in Kafka a refused batch blocks later ones", when.follows_refused_batch),
    Rule("Produce", r"Code: .* Skiff 53", "sequence", "a transactional id needs its ACL even without a transactional batch",
         lambda case: case.request.is_restricted and not any(batch["Attributes"] & 16 for *_, batch in when.batches_of(case.request.body))),
    Rule("Fetch", r"AbortedTransactions", "field", "aborted transactions behind the returned records", when.same_aborts_among_records),
    Rule("Fetch", r"^\.SessionId: .* Skiff 0|Code: .* Skiff 70", "sequence", "a session holds only known and allowed topics",
         when.session_lost_topic_or_rights),
    Rule("Fetch", r"Code: Kafka (3|103), Skiff 100", "field", "a session does not remember the name of a deleted topic",
         lambda case: case.request.body.get("SessionId") and case.earlier("DeleteTopics")),
    Rule("Fetch", r"Kafka 'absent'|SessionId: Kafka 0", "sequence", "a partition that is both forgotten and fetched stays",
         when.forgets_what_it_fetches),
    Rule("ListOffsets", r"", "field", "Kafka finds the greatest timestamp in a deleted record", when.found_deleted_record),
    Rule("Fetch|ListOffsets", r"(LastStable|\.)Offset: ", "field", "Kafka's last stable offset can be below its log start offset",
         when.is_stable_below_start),
    # ---- transactions ----
    Rule("EndTxn", r"Code: Kafka 48, Skiff 90", "field", "a version 2 commit after an abort is fenced",
         lambda case: case.request.version >= 5 and case.request.body["Committed"]),
    Rule("InitProducerId", r"Code: Kafka 0, Skiff (47|90)|HasAbortedTransaction: Kafka True", "sequence",
         "a fenced producer cannot disturb its successor", when.has_wrong_producer_epoch),
    Rule("OffsetFetch", r"Code: Kafka 0, Skiff 88", "response", "a pending offset outlives its topic, which can be restored",
         lambda case: case.earlier("DeleteTopics") and case.earlier("TxnOffsetCommit")),
    # ---- classic, consumer and streams groups ----
    Rule("StreamsGroupHeartbeat", r"EndpointInformationEpoch|PartitionsByUserEndpoint: (Kafka None|.*Skiff None)", "field",
         "the epoch of the endpoints is a hash"),
    Rule(".*GroupHeartbeat", r"^\.(Assignment|\w+Tasks): Kafka None", "field", "an assignment is sent again", when.repeats_assignment),
    Rule("(Consumer|Streams)GroupHeartbeat", r"Code: Kafka 110, Skiff (0|128)|^\.(Assignment|\w+Tasks|MemberEpoch)", "sequence",
         "a repeated heartbeat neither fences nor moves its member", when.has_old_epoch),
    Rule("ConsumerGroupHeartbeat", r"Code: Kafka 111, Skiff 0", "sequence", "a static member may repeat its join", when.is_known_member),
    Rule("JoinGroup|.*GroupHeartbeat", r"Code: Kafka 81", "sequence", "a member may join its full group again", when.is_known_member),
    Rule("StreamsGroupHeartbeat", r"Code: Kafka 42, Skiff 0", "sequence", "a member may report a task of a topic that has shrunk",
         lambda case: case.request.body.get("ActiveTasks") and case.earlier("DeleteTopics")),
    Rule("SyncGroup", r"Code: Kafka 23, Skiff 30", "field", "ACLs are checked before the request is looked at",
         lambda case: None in (case.request.body["ProtocolType"], case.request.body["ProtocolName"])),
    Rule("ListGroups", r"Kafka 'absent', .*NotReady", "field", "Kafka's filter does not match the state NotReady"),
    Rule("JoinGroup", r"GenerationId: Kafka 1, ", "sequence", "an empty group that becomes classic keeps counting",
         when.has_both_protocols),
    Rule(GROUP_APIS, r"", "sequence", "an upgrade, or a classic member's heartbeat, raises an epoch", when.has_later_epoch),
    Rule(GROUP_APIS, r"", "sequence", "an assignor may choose among the members", when.assignors_chose_differently),
    Rule(GROUP_APIS, r"GenerationId|ProtocolName|GroupState|Code: .* (22|27)\b", "sequence",
         "a classic member that replaces a static one gets the group's generation and protocol", when.took_consumer_instance),
    Rule(GROUP_APIS, r"", "sequence", "Kafka drops an empty group for a JoinGroup that it refuses", when.stale_join_met_empty_group),
    Rule(GROUP_APIS, r"Epoch|Assignment|Generation|GroupState|Code: .* (27|86)\b", "sequence",
         "Kafka resolves a regex again only after ten seconds", when.regex_may_be_stale),
    Rule(GROUP_APIS + "|.*Share.*", r"", "sequence", "Kafka creates or upgrades a group for a request that it refuses",
         when.refusal_left_group),
    Rule(GROUP_APIS, r"Assignment|Epoch|Generation|GroupState|Code: .* 27\b", "sequence",
         "a downgrade keeps a member's partitions, where Kafka gives it its target", when.was_downgraded),
    Rule("JoinGroup", r"^\.Leader: Kafka '.+', Skiff '.+'", "sequence", "any member may succeed a leader", when.has_lost_leader),
    Rule("OffsetDelete", r"Code: Kafka (0|86), Skiff (0|86)", "sequence", "a subscription counts from its JoinGroup on",
         when.is_rebalancing),
    Rule("StreamsGroupHeartbeat", r"MemberEpoch|Tasks", "sequence", "Kafka takes an extra step if a target changes during a revocation",
         when.ends_overtaken_revocation),
    Rule("StreamsGroupDescribe", r"Topics\[.*\.(Partitions|ReplicationFactor): Kafka 0", "field",
         "Kafka describes the internal topics of a new group only after a second heartbeat"),
    Rule("StreamsGroup.*|ListGroups", r"Epoch|GroupState|Topology", "sequence", "a streams group sees changed topics when a member leaves",
         when.left_after_topics_changed),
    Rule("ConsumerGroupHeartbeat", r"Code: .* 110\b", "sequence", "Kafka resolves a new regex one epoch later",
         lambda case: when.has_old_epoch(case) and any(body.get("SubscribedTopicRegex") for body, _ in case.earlier(case.request.api))),
    Rule("ConsumerGroupHeartbeat", r"MemberEpoch", "sequence", "Kafka resolves a new regex one epoch later",
         lambda case: case.request.body.get("SubscribedTopicRegex") and case.kafka["MemberEpoch"] == case.skiff["MemberEpoch"] + 1 > 2),
    Rule("(List|Describe)Groups", r"ProtocolType: Kafka '', Skiff 'consumer'", "field",
         "an empty group that becomes classic stays a group of consumers, whose offsets expire later", when.has_both_protocols),
    Rule("StreamsGroupHeartbeat", r"PartitionsByUserEndpoint", "field", "Kafka lists partitions that do not exist",
         when.lists_missing_partitions),
    # ---- share groups ----
    Rule("DeleteShareGroupOffsets", r"Kafka 'absent', .*'ErrorCode': 3,", "field", "Kafka answers no topic of a group without states"),
    Rule("ShareGroupHeartbeat", r"HeartbeatIntervalMs: .* Skiff 100$", "field", "a member that waits for partitions is called back early"),
    Rule("ShareGroup.*", r"\.Assignment\b", "field", "the share assignor may choose among the members", when.had_several_share_members),
    Rule("ShareFetch", r"Code: Kafka 78, Skiff 0", "sequence", "by_duration starts at the end if no record is that young"),
    Rule("ShareGroup.*", r"Epoch: ", "sequence", "new offsets raise the epoch of a share group",
         lambda case: any(when.has_error(response["Responses"], 0) for _, response in case.earlier("AlterShareGroupOffsets"))),
    Rule("ShareFetch", r"Records|'absent'", "field", "the same records in other ranges, or beside other batches or empty entries",
         lambda case: when.deliveries(case.kafka) == when.deliveries(case.skiff) and errors_of(case.kafka) == errors_of(case.skiff)),
    Rule("Share(Fetch|Acknowledge)", r"Code: Kafka 0, Skiff 121", "sequence", "a finished record cannot be acknowledged",
         when.acknowledges_finished_record),
    Rule("DescribeShareGroupOffsets", r"StartOffset: |Lag: Kafka -1", "response", "Kafka's start offset can be behind", when.is_ahead),
    Rule("ShareFetch", r"Records|Kafka 'absent'", "sequence", "a fetch may stop at another record", when.stops_elsewhere),
    Rule("ShareFetch", r"Records|Kafka 'absent'", "sequence", "an added partition starts at offset 0", when.starts_added_partition_at_zero),
    Rule("AlterShareGroupOffsets", r"'zero'\]: Kafka 'absent'.*'ErrorCode': 29", "response", "the id of a denied topic is hidden"),
    Rule("ShareFetch|ShareAcknowledge|DescribeShareGroupOffsets", r"", "sequence", "Kafka's leader keeps serving a state that was reset",
         when.was_reset_after_fetch),
]


def find_rule(case: Case, difference: str) -> Rule | None:
    api = case.request.api
    if any(isinstance(response, str) and (response != SILENT or api not in MAY_BLOCK) for response in (case.kafka, case.skiff)):
        return None
    for rule in RULES:
        if re.fullmatch(rule.api, api) and re.search(rule.difference, difference) and rule.applies(case):
            return rule
    return WIRE_RULE if may_differ(api, f"{case.request.version} in a sequence", difference) else None
