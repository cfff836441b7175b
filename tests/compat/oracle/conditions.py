"""The conditions under which the rules of allowed.py apply."""

import re
from itertools import cycle, dropwhile
from typing import TYPE_CHECKING, Any, NamedTuple

from client import MISSING_INTERNAL_TOPICS, Request, errors_of
from wire_cases_share import CLOSE, RENEW
from wire_peer import error_codes

from broker import Message

if TYPE_CHECKING:
    from comparison import Comparison


class Case(NamedTuple):
    request: Request
    kafka: Any
    skiff: Any
    comparison: Comparison

    def earlier(self, api: str) -> list[tuple[Message, Message]]:
        """The earlier requests to the APIs that match, with Kafka's responses."""
        history = [e for e in self.comparison.history if e.request is not self.request and re.fullmatch(api, e.request.api)]
        return [(e.request.body, e.response) for e in history if isinstance(e.response, dict)]

    def is_about(self, group: str) -> bool:
        return self.request.api == "ListGroups" or repr(group) in repr(self.request.body)

    def groups(self, *kinds: str) -> list[tuple[Message, Message]]:
        """Kafka's and Skiff's description of each group that both have, and that the request is about."""
        clients = self.comparison.kafka, self.comparison.skiff
        sent = {(request.api, request.body.get("GroupId")) for request in clients[0].sent}
        names = [(kind, group) for kind in kinds for api, group in sent if api == f"{kind}GroupHeartbeat" and self.is_about(group)]
        pairs = [tuple(client.describe(*name) for client in clients) for name in names]
        return [(kafka, skiff) for kafka, skiff in pairs if not kafka["ErrorCode"] and not skiff["ErrorCode"]]


def has_error(response: Any, *codes: int) -> bool:
    return any(code in codes for _, code in error_codes(response))


def partitions_of(response: Message) -> list[Message]:
    return [partition for topic in response.get("Responses") or response.get("Topics", []) for partition in topic["Partitions"]]


# ---- records and transactions ----


def same_aborts_among_records(case: Case) -> bool:
    def relevant(partition: Message) -> list[Message]:
        last = max((batch["Offsets"][1] for batch in partition["Records"] or []), default=-1)
        return [aborted for aborted in partition["AbortedTransactions"] or [] if aborted["FirstOffset"] <= last]

    return list(map(relevant, partitions_of(case.kafka))) == list(map(relevant, partitions_of(case.skiff)))


def session_lost_topic_or_rights(case: Case) -> bool:
    """Any change of ACLs ends the sessions of restricted users, also one by another sequence."""
    if case.request.is_restricted:
        return has_error(case.kafka, 3, 29, 100) or has_error(case.skiff, 70)
    return case.request.version < 13 and (has_error(case.kafka, 3) or bool(case.earlier("DeleteTopics")))


def forgets_what_it_fetches(case: Case) -> bool:
    body = case.request.body
    fetched = [{**topic, "Partitions": [partition["Partition"]]} for topic in body["Topics"] for partition in topic["Partitions"]]
    return any(topic in fetched for topic in body.get("ForgottenTopicsData", []))


def greatest_start(case: Case) -> int:
    return max((p["LowWatermark"] for _, response in case.earlier("DeleteRecords") for p in partitions_of(response)), default=0)


def is_stable_below_start(case: Case) -> bool:
    field = "LastStableOffset" if case.request.api == "Fetch" else "Offset"
    pairs = [(kafka[field], skiff[field]) for kafka, skiff in zip(partitions_of(case.kafka), partitions_of(case.skiff), strict=True)]
    has_transaction = any(body["TransactionalId"] for body, _ in case.earlier("Produce"))
    return has_transaction and all(kafka == skiff or 0 <= kafka < skiff <= greatest_start(case) for kafka, skiff in pairs)


def found_deleted_record(case: Case) -> bool:
    start = greatest_start(case)
    pairs = zip(partitions_of(case.request.body), partitions_of(case.kafka), partitions_of(case.skiff), strict=True)
    return all(kafka == skiff or (asked["Timestamp"] == -3 and kafka["Offset"] < start > 0) for asked, kafka, skiff in pairs)


def batches_of(body: Message) -> list[tuple[str, int, Message]]:
    topics = [(topic.get("Name") or topic["TopicId"].partition("#")[0], topic["PartitionData"]) for topic in body["TopicData"]]
    return [(name, partition["Index"], partition["Records"]) for name, partitions in topics for partition in partitions]


def follows_refused_batch(case: Case) -> bool:
    """Whether the producer has sent this or a lower sequence number to the partition in an earlier request that failed."""
    earlier = case.earlier("Produce")
    return any(
        old[:2] == new[:2] and old[2].get("ProducerId") == new[2]["ProducerId"] and old[2]["Sequence"] <= new[2]["Sequence"]
        for body, response in earlier
        if body["TransactionalId"] and case.request.body["TransactionalId"] and errors_of(response)
        for old in batches_of(body)
        for new in batches_of(case.request.body)
    )


def has_wrong_producer_epoch(case: Case) -> bool:
    sent = case.request.body
    (state,) = case.comparison.skiff.call("DescribeTransactions", 0, TransactionalIds=[sent["TransactionalId"] or ""])["TransactionStates"]
    return state["TransactionState"] != "Empty" and 0 <= sent.get("ProducerEpoch", -1) != state["ProducerEpoch"]


# ---- classic, consumer and streams groups ----


def partitions_told(response: Message) -> set[tuple[str, int]] | None:
    """The partitions or tasks that a response assigns to its member, if it has an assignment."""
    if response.get("ActiveTasks") is not None:
        tasks = response["ActiveTasks"] + response["StandbyTasks"]
        return {(task["SubtopologyId"], index) for task in tasks for index in task["Partitions"]}
    if not isinstance(response.get("Assignment"), dict):
        return None
    topics = response["Assignment"].get("TopicPartitions") or response["Assignment"].get("AssignedPartitions", [])
    return {(topic.get("Topic") or topic["TopicId"].partition("#")[0], index) for topic in topics for index in topic["Partitions"]}


def epoch_told(response: Any) -> int:
    return int(response.get("MemberEpoch", response.get("GenerationId", 0))) if isinstance(response, dict) else 0


def assigns_existing_partitions(case: Case) -> bool:
    """Whether each partition that only Skiff assigns exists. A deleted topic, whose size is not known any more, is passed over."""
    kafka, skiff = (isinstance(response, dict) and partitions_told(response) or set() for response in (case.kafka, case.skiff))
    topics = case.comparison.kafka.topics
    return all(name not in topics or index < topics[name].partitions for name, index in skiff - kafka)


def differs_only_in(disputed: set[tuple[str, int]], case: Case) -> bool:
    """A member gets no new partitions while it revokes one, so the response with the lower epoch may lack others, too."""
    behind, ahead = sorted((case.kafka, case.skiff), key=lambda response: response.get("MemberEpoch", 0))
    fewer, more = partitions_told(behind), partitions_told(ahead)
    if fewer is None or more is None:
        return True
    return (fewer ^ more if behind.get("MemberEpoch") == ahead.get("MemberEpoch") else fewer - more) <= disputed


def disputed_partitions(case: Case) -> set[tuple[str, int]]:
    """The partitions that both assignors have covered, but with other owners."""
    clients = case.comparison.kafka, case.comparison.skiff
    symbols = {value: symbol for client in clients for symbol, value in client.symbols.values.items()}  # a client may have two members
    for groups in case.groups("Consumer", "Streams"):
        kafka, skiff = (
            {
                ((member["ClientId"], symbols.get(member["MemberId"])), role, entry.get("TopicName") or entry["SubtopologyId"], partition)
                for member in group["Members"]
                for role, entries in member["TargetAssignment"].items()
                for entry in entries
                for partition in entry["Partitions"]
            }
            for group in groups
        )
        has_lost_targets = all(group["GroupEpoch"] > group["AssignmentEpoch"] for group in groups)  # with a member that has left
        if kafka != skiff and (has_lost_targets or sorted(owned[1:] for owned in kafka) == sorted(owned[1:] for owned in skiff)):
            return {owned[2:] for owned in kafka ^ skiff}
    return set()


def assignors_chose_differently(case: Case) -> bool:
    """An earlier choice counts too, because a member gets a partition only when its earlier owner has revoked it."""
    earlier = (e.disputed for e in case.comparison.history if e.disputed and case.is_about(e.request.body["GroupId"]))
    disputed = disputed_partitions(case).union(*earlier)
    return bool(disputed) and differs_only_in(disputed, case)


def has_old_epoch(case: Case) -> bool:
    """Whether the member sends an older epoch than it had been given."""
    given: dict[tuple[str, str], int] = {}
    for body, response in case.earlier(case.request.api):
        if not response["ErrorCode"]:
            given[body["GroupId"], body["MemberId"]] = response["MemberEpoch"]
    body = case.request.body
    return 0 < body["MemberEpoch"] < given.get((body["GroupId"], body["MemberId"]), 0)


def repeats_assignment(case: Case) -> bool:
    field = "Assignment" if "Assignment" in case.skiff else "ActiveTasks"
    member = case.request.body["GroupId"], case.request.body["MemberId"]
    told = [response[field] for body, response in case.earlier(case.request.api) if (body["GroupId"], body["MemberId"]) == member]
    return [assignment for assignment in told if assignment is not None][-1:] == [case.skiff[field]]


def is_known_member(case: Case) -> bool:
    def identity(body: Message) -> tuple[str, str]:
        return body["GroupId"], body.get("InstanceId") or body.get("GroupInstanceId") or body["MemberId"]

    joins = [e for e in case.comparison.history if e.request is not case.request and re.fullmatch("JoinGroup|.+Heartbeat", e.request.api)]
    admitted = [e.request.body for e in joins if e.response is None or e.response["ErrorCode"] in (0, 27)]
    return identity(case.request.body) in map(identity, admitted)


def has_both_protocols(case: Case) -> bool:
    apis = {exchange.request.api for exchange in case.comparison.history}
    return "JoinGroup" in apis and bool(apis & {"ConsumerGroupHeartbeat", "StreamsGroupHeartbeat"})


def took_over_empty_group(case: Case) -> bool:
    """Whether the request has made the first member of a group that the other protocol has used."""
    if case.request.api == "JoinGroup":
        return has_both_protocols(case)
    is_alone = any(len(kafka["Members"]) == 1 for kafka, _ in case.groups("Consumer", "Streams"))
    return has_both_protocols(case) and case.request.body["MemberEpoch"] == 0 and is_alone


def has_later_epoch(case: Case) -> bool:
    """Whether Skiff's consumer group is one epoch ahead, and no more."""
    pairs = case.groups("Consumer") if has_both_protocols(case) else []
    ahead = [skiff for kafka, skiff in pairs if max(skiff[epoch] - kafka[epoch] for epoch in ("GroupEpoch", "AssignmentEpoch")) == 1]
    return any(epoch_told(case.skiff) <= group["GroupEpoch"] for group in ahead) and assigns_existing_partitions(case)


def took_consumer_instance(case: Case) -> bool:
    """Whether a classic member has joined with the instance id of a member of the consumer protocol."""
    instances = {body["InstanceId"] for body, response in case.earlier("ConsumerGroupHeartbeat") if not response["ErrorCode"]} - {None}
    return any(r.api == "JoinGroup" and r.body["GroupInstanceId"] in instances for r in case.comparison.kafka.sent)


def stale_join_met_empty_group(case: Case) -> bool:
    """Kafka drops the group without a record, so its reads still show it until the next commit."""
    joins = [e for e in case.comparison.history if e.met_empty_group and e.request is not case.request]
    return any(has_error(join.response, 25) and case.is_about(join.request.body["GroupId"]) for join in joins)


def regex_may_be_stale(case: Case) -> bool:
    def has_regex(request: Request) -> bool:
        return request.body.get("SubscribedTopicRegex") not in (None, "(") and case.is_about(request.body["GroupId"])

    since = list(dropwhile(lambda request: not has_regex(request), case.comparison.kafka.sent))
    return any(request.is_restricted or request.api in ("CreateTopics", "DeleteTopics", "Metadata") for request in since)


def refused_commit_left_group(case: Case) -> bool:
    written: set[str] = set()
    for body, response in case.earlier("(Txn)?OffsetCommit|JoinGroup|.+Heartbeat"):
        if has_error(response, 0, 79):
            written.add(body["GroupId"])
        elif has_error(response, 12) and case.is_about(body["GroupId"]):
            if body["GroupId"] not in written or case.earlier("DeleteGroups"):
                return True
    return False


def follows_refused_upgrade(case: Case) -> bool:
    """Whether the latest request, which was sent while this one was blocked, is a join of the consumer protocol to the full group."""
    last = case.comparison.history[-1]
    return last.request.api == "ConsumerGroupHeartbeat" and has_error(last.response, 81) and case.is_about(last.request.body["GroupId"])


def was_downgraded(case: Case) -> bool:
    """Whether the last member of the consumer protocol has left classic ones, or was replaced by one, and no leader has assigned since."""
    members: set[tuple[str, str]] = set()
    has_classic = is_downgraded = is_assigning = False
    for body, response in case.earlier("JoinGroup|SyncGroup|ConsumerGroupHeartbeat"):
        if response["ErrorCode"] or not case.is_about(body["GroupId"]):
            continue
        if "Assignments" in body:
            is_downgraded &= not (is_assigning and body["Assignments"])
            continue
        is_assigning |= is_downgraded and bool(response.get("Members")) and not response.get("SkipAssignment")
        member = body["GroupId"], body.get("InstanceId") or body.get("GroupInstanceId") or body["MemberId"]
        has_classic |= "Protocols" in body
        if body.get("MemberEpoch") == 0:
            members.add(member)
        elif body.get("MemberEpoch") == -1 or ("Protocols" in body and member in members):
            members.discard(member)
            if has_classic and body["GroupId"] not in dict(members):
                is_downgraded, is_assigning = True, False
    return is_downgraded and assigns_existing_partitions(case)


def lost_protocols(case: Case) -> bool:
    return was_downgraded(case) and any(r.api == "JoinGroup" and len(r.body["Protocols"]) > 1 for r in case.comparison.kafka.sent)


def owns_deleted_topic(case: Case) -> bool:
    owned = case.request.body["Protocols"][0]["Metadata"]["OwnedPartitions"]
    return any(topic["Topic"] not in case.comparison.kafka.topics for topic in owned)


def has_lost_leader(case: Case) -> bool:
    joins = [response for body, response in case.earlier("JoinGroup") if body["GroupId"] == case.request.body["GroupId"]]
    leaders = [response["Leader"] for response in joins if response["GenerationId"] == case.kafka["GenerationId"] - 1]
    return bool(case.earlier("LeaveGroup|ConsumerGroupHeartbeat")) and case.kafka["Leader"] not in leaders


def is_rebalancing(case: Case) -> bool:
    group = case.comparison.kafka.describe_classic(case.request.body["GroupId"])
    is_static = any(body["GroupInstanceId"] and not body["MemberId"] for body, _ in case.earlier("JoinGroup")[1:])
    return group["GroupState"] == "PreparingRebalance" or (group["GroupState"] == "Stable" and is_static)


def ends_overtaken_revocation(case: Case) -> bool:
    def tasks(holder: Message) -> set[tuple[str, str, int]]:
        roles = "ActiveTasks", "StandbyTasks"
        return {(role, entry["SubtopologyId"], index) for role in roles for entry in holder[role] for index in entry["Partitions"]}

    group, name = case.request.body["GroupId"], case.request.body["MemberId"]
    own = [response for body, response in case.earlier(case.request.api) if (body["GroupId"], body["MemberId"]) == (group, name)]
    told = [tasks(response) for response in own if response["ActiveTasks"] is not None]
    described = case.comparison.kafka.describe("Streams", group)
    is_unsettled = any(
        member["MemberEpoch"] != described["AssignmentEpoch"] or tasks(member["Assignment"]) != tasks(member["TargetAssignment"])
        for member in described["Members"]
        if member["MemberId"] == name
    )
    return len(told) > 1 and bool(told[-2] - told[-1]) and is_unsettled


def lists_missing_partitions(case: Case) -> bool:
    topics = case.comparison.kafka.topics

    def existing(response: Message) -> set[tuple[str, str, str, int]]:
        return {
            (endpoint["UserEndpoint"]["Host"], role, entry["Topic"], index)
            for endpoint in response["PartitionsByUserEndpoint"]
            for role in ("ActivePartitions", "StandbyPartitions")
            for entry in endpoint[role]
            for index in entry["Partitions"]
            if entry["Topic"] in topics and index < topics[entry["Topic"]].partitions
        }

    return existing(case.kafka) == existing(case.skiff)


def left_after_topics_changed(case: Case) -> bool:
    has_changed = False
    for body, response in case.earlier("StreamsGroupHeartbeat|(Create|Delete)Topics|CreatePartitions|Metadata|.*AlterConfigs"):
        if "MemberEpoch" not in body:
            has_changed = True
        elif not response["ErrorCode"]:
            if has_changed and body["MemberEpoch"] < 0:
                return True
            has_changed = any(status["StatusCode"] == MISSING_INTERNAL_TOPICS for status in response["Status"] or [])
    return False


# ---- share groups ----


def had_several_share_members(case: Case) -> bool:
    """Even so, a member that gets partitions from Kafka has to get some from Skiff."""
    if case.skiff.get("Assignment") == {"TopicPartitions": []} and case.kafka["Assignment"]:
        return False
    heartbeats = [*case.earlier("ShareGroupHeartbeat"), (case.request.body, case.kafka)]
    members = {body["MemberId"] for body, response in heartbeats if response.get("MemberEpoch", 0) > 0 and case.is_about(body["GroupId"])}
    return len(members) > 1 and assigns_existing_partitions(case)


def deliveries(response: Message) -> list[tuple[int, int, Message]]:
    """The offset, delivery count and batch of each record that a share consumer gets."""
    return [
        (offset, acquired["DeliveryCount"], batch)
        for partition in partitions_of(response)
        for acquired in partition["AcquiredRecords"]
        for offset in range(acquired["FirstOffset"], acquired["LastOffset"] + 1)
        for batch in partition["Records"]
        if batch["Offsets"][0] <= offset <= batch["Offsets"][1]
    ]


def is_ahead(case: Case) -> bool:
    """The lags may differ only where the start offsets do."""
    pairs = zip(partitions_of(case.kafka["Groups"][0]), partitions_of(case.skiff["Groups"][0]), strict=True)
    return bool(case.earlier("ShareFetch")) and all(kafka["StartOffset"] < skiff["StartOffset"] or kafka == skiff for kafka, skiff in pairs)


def starts_added_partition_at_zero(case: Case) -> bool:
    """Whether Skiff delivers offset 0 of a partition that was added after the group's first heartbeat."""
    history = case.earlier("ShareGroupHeartbeat|CreatePartitions")
    since = dropwhile(lambda exchange: exchange[0].get("GroupId") != case.request.body["GroupId"], history)
    grown = {result["Name"] for _, response in since for result in response.get("Results", []) if not result["ErrorCode"]}
    created = {
        topic["Name"]: len(topic.get("Assignments", [])) or topic["NumPartitions"]
        for body, response in case.earlier("CreateTopics")
        for topic in body["Topics"]
        if any(result["Name"] == topic["Name"] and not result["ErrorCode"] for result in response["Topics"])
    }
    return has_same_batches(case) and any(
        partition["PartitionIndex"] >= max(created.get(name, 1), 1) and (acquired["FirstOffset"], acquired["DeliveryCount"]) == (0, 1)
        for topic in case.skiff["Responses"]
        if (name := topic["TopicId"].partition("#")[0]) in grown
        for partition in topic["Partitions"]
        for acquired in partition["AcquiredRecords"]
    )


def stops_elsewhere(case: Case) -> bool:
    """Whether one broker delivers the first records of the other, in a partition with repeated, deleted or transactional records."""
    fewer, more = sorted((deliveries(case.kafka), deliveries(case.skiff)), key=len)
    has_gaps = case.earlier("DeleteRecords") or any(body["TransactionalId"] for body, _ in case.earlier("Produce"))
    is_repeat = fewer and any(count > 1 for _, count, _ in more)
    return bool(deliveries(case.skiff) and (has_gaps or is_repeat)) and more[: len(fewer)] == fewer


def ends_with_acks_one(case: Case, topic_id: str, index: int) -> bool:
    """Whether the last successful Produce to the partition had acks=1. A later one with acks=all would have flushed its records."""
    acks = [
        body["Acks"]
        for body, response in case.earlier("Produce")
        for topic in response["Responses"]
        if topic.get("TopicId") == topic_id or topic.get("Name") == topic_id.partition("#")[0]
        for partition in topic["PartitionResponses"]
        if partition["Index"] == index and not partition["ErrorCode"]
    ]
    return acks[-1:] == [1]


def stops_before_flush(case: Case) -> bool:
    """Whether Skiff delivers records, and of each partition either all of Kafka's or, if a flush may be pending, the first ones."""
    kafka, skiff = (
        {
            (topic["TopicId"], partition["PartitionIndex"]): deliveries({"Responses": [{"Partitions": [partition]}]})
            for topic in response["Responses"]
            for partition in topic["Partitions"]
        }
        for response in (case.kafka, case.skiff)
    )
    differing = {key: skiff.get(key, []) for key in kafka | skiff if kafka.get(key, []) != skiff.get(key, [])}
    are_first = all(kafka.get(key, [])[: len(fewer)] == fewer for key, fewer in differing.items())
    return bool(differing and deliveries(case.skiff)) and are_first and all(ends_with_acks_one(case, *key) for key in differing)


def acknowledges_finished_record(case: Case) -> bool:
    """Whether the request names a record that its member has acknowledged or released since it got it, or that is deleted."""

    def records(message: Message, field: str) -> set[tuple[str, int, int]]:
        return {
            (topic["TopicId"], partition["PartitionIndex"], offset)
            for topic in message.get("Topics") or message.get("Responses", [])
            for partition in topic["Partitions"]
            for batch in partition.get(field, [])
            for offset, kind in zip(range(batch["FirstOffset"], batch["LastOffset"] + 1), cycle(batch.get("AcknowledgeTypes", [0])))
            if kind != RENEW or message is case.request.body
        }

    held: set[tuple[str, int, int]] = set()
    for body, response in case.earlier("ShareFetch|ShareAcknowledge"):
        if all(body[field] == case.request.body[field] for field in ("GroupId", "MemberId")) and not response["ErrorCode"]:
            held -= held if body["ShareSessionEpoch"] == CLOSE else records(body, "AcknowledgementBatches")
            held |= records(response, "AcquiredRecords")
    return any(record not in held or record[2] < greatest_start(case) for record in records(case.request.body, "AcknowledgementBatches"))


def hides_only_denied_ids(case: Case) -> bool:
    hidden = [{**topic, "TopicId": "zero"} if has_error(topic, 29) else topic for topic in case.kafka["Responses"]]
    return sorted(map(repr, hidden)) == sorted(map(repr, case.skiff["Responses"]))


def has_altered_offsets(case: Case) -> bool:
    return any(has_error(response["Responses"], 0) for _, response in case.earlier("AlterShareGroupOffsets"))


def lacks_only_partitions_behind_gap(case: Case) -> bool:
    """Whether Skiff assigns each topic's partitions from 0 up to the first that Kafka does not assign."""
    kafka, skiff = (
        {(topic["TopicId"], index) for topic in (response["Assignment"] or {}).get("TopicPartitions", []) for index in topic["Partitions"]}
        for response in (case.kafka, case.skiff)
    )
    return has_altered_offsets(case) and skiff == {(t, index) for t, index in kafka if all((t, i) in kafka for i in range(index))}


def has_same_batches(case: Case) -> bool:
    """Whether the batches that both brokers return are equal. Each may return others, too."""
    kafka, skiff = (
        {
            (topic["TopicId"], partition["PartitionIndex"], batch["Offsets"][0]): batch
            for topic in response.get("Responses", [])
            for partition in topic["Partitions"]
            for batch in partition.get("Records") or []
        }
        for response in (case.kafka, case.skiff)
    )
    return all(kafka[key] == skiff[key] for key in kafka.keys() & skiff.keys())


def was_reset_after_fetch(case: Case) -> bool:
    history = case.earlier("ShareFetch|(Alter|Delete)ShareGroupOffsets|DeleteGroups")
    own = [(body, response) for body, response in history if any(map(case.is_about, body.get("GroupsNames") or [body["GroupId"]]))]
    since = dropwhile(lambda exchange: "MemberId" not in exchange[0], own)
    return any("MemberId" not in body and has_error(response, 0) for body, response in since) and has_same_batches(case)
