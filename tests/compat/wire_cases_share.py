"""The cases of wire_diff.py about share groups (KIP-932), and the right requests from which wire_generate.py makes more.

Each case has a group of its own. The topic `shared` has one partition with two batches of three records. Not asked is what Kafka 4.3.1 never
answers: DescribeShareGroupOffsets of a partition that the topic lacks.
"""
import wire_cases as w
from wire_cases import case, table

TOPIC = "shared"
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
AVAILABLE, ACKNOWLEDGED = 0, 2
OPEN, CLOSE = 0, -1  # epochs of a session
APIS = ("ShareGroupHeartbeat", "ShareGroupDescribe", "ShareFetch", "ShareAcknowledge", "DescribeShareGroupOffsets", "AlterShareGroupOffsets",
        "DeleteShareGroupOffsets", "InitializeShareGroupState", "ReadShareGroupState", "WriteShareGroupState", "ReadShareGroupStateSummary",
        "DeleteShareGroupState")
BASES = {}  # API -> build(peer, version)


def variants(api, right, changes, first=0):
    """`right(peer)` makes a request that succeeds. A change is fields for it, or a function of it and the peer that gives them."""
    if api not in BASES:
        BASES[api] = lambda peer, version: right(peer)
        case(api, "right", BASES[api])
    for name, change in changes.items():
        def build(peer, _, change=change):
            request = right(peer)
            return {**request, **(change(request, peer) if callable(change) else change)}
        case(api, name, build, first)


# ---- members ---------------------------------------------------------------------------------------------------------

JOINS = {"MemberId": "second", "MemberEpoch": 0, "SubscribedTopicNames": [TOPIC]}
variants("ShareGroupHeartbeat", lambda peer: peer.sharer(), {
    "leaves": {"MemberEpoch": -1}, "leaves for a while": {"MemberEpoch": -2}, "a later epoch": {"MemberEpoch": 99},
    "unknown member": {"MemberId": "nobody"}, "an unknown member leaves": {"MemberId": "nobody", "MemberEpoch": -1}, "no member": {"MemberId": ""},
    "a long member id": {**JOINS, "MemberId": "m" * 37},
    "no such group": {"GroupId": "absent"}, "no group": {"GroupId": ""}, "a consumer group": {"GroupId": "g"},
    "joins a consumer group": {**JOINS, "GroupId": "g"}, "joins again": {**JOINS, "MemberId": "first"}, "a second joins": JOINS,
    "joins without topics": {**JOINS, "SubscribedTopicNames": []}, "joins with null for topics": {**JOINS, "SubscribedTopicNames": None},
    "joins for a topic that is not there": {**JOINS, "SubscribedTopicNames": ["absent"]}, "an empty rack": {**JOINS, "RackId": ""},
    "wants no topic any more": {"SubscribedTopicNames": []}})

variants("ShareGroupDescribe", lambda peer: {"GroupIds": [peer.sharer()["GroupId"]]}, {
    "operations": {"IncludeAuthorizedOperations": True}, "twice": lambda request, _: {"GroupIds": request["GroupIds"] * 2},
    "empty": lambda _, peer: {"GroupIds": [peer.idle_share_group()]}})
table("ShareGroupDescribe", {"not there": {"GroupIds": ["absent"]}, "a consumer group": {"GroupIds": ["g"]}, "no name": {"GroupIds": [""]},
                             "none": {"GroupIds": []}})


# ---- records ---------------------------------------------------------------------------------------------------------

def acks(peer, *batches, topic=TOPIC, partition=0):
    """A batch is the first offset, the last, and types."""
    return {"Topics": [{"TopicId": peer.topic_id(topic), "Partitions": [{"PartitionIndex": partition, "AcknowledgementBatches": [
        {"FirstOffset": first, "LastOffset": last, "AcknowledgeTypes": list(types)} for first, last, *types in batches]}]}]}


def acknowledging(*batches, top=None, **where):
    return lambda _, peer: {**acks(peer, *batches, **where), **(top or {})}


def share_acknowledge(peer):
    """Of a member that holds the first batch."""
    return {**peer.share_session(), **acks(peer, (0, 2, ACCEPT))}


LIMITS = {"MaxWaitMs": 2000, "MinBytes": 1, "MaxBytes": 1 << 20, "MaxRecords": 3, "BatchSize": 3}
OF_BOTH = {
    "each type": acknowledging((0, 2, ACCEPT, REJECT, GAP)), "two batches": acknowledging((0, 0, REJECT), (1, 2, ACCEPT)),
    "a part": acknowledging((1, 1, ACCEPT)), "no acknowledgement": acknowledging(), "no type": acknowledging((0, 2)),
    "too few types": acknowledging((0, 2, ACCEPT, ACCEPT)), "type 9": acknowledging((0, 2, 9)), "backwards": acknowledging((2, 0, ACCEPT)),
    "batches that overlap": acknowledging((0, 1, ACCEPT), (1, 2, ACCEPT)), "batches out of order": acknowledging((2, 2, ACCEPT), (0, 0, ACCEPT)),
    "more than it holds": acknowledging((0, 4, ACCEPT)), "what nobody holds": acknowledging((3, 5, ACCEPT)),
    "a renewal that is not announced": acknowledging((0, 2, RENEW)), "no such partition": acknowledging((0, 2, ACCEPT), partition=9),
    "no such topic": acknowledging((0, 2, ACCEPT), topic="absent"), "a topic that it has not fetched": acknowledging((0, 0, ACCEPT), topic="t"),
    "no topic": {"Topics": []}, "closes the session": {"ShareSessionEpoch": CLOSE}, "opens a session with acknowledgements": {"ShareSessionEpoch": OPEN},
    "a later epoch": {"ShareSessionEpoch": 99}, "no session": {"MemberId": "nobody"}, "closes no session": {"MemberId": "nobody", "ShareSessionEpoch": CLOSE},
    "null for the group": {"GroupId": None}, "no member": {"MemberId": ""}, "a long member id": {"MemberId": "m" * 37}}
NO_LIMITS = dict.fromkeys(LIMITS, 0)

variants("ShareAcknowledge", share_acknowledge, {**OF_BOTH, "releases": acknowledging((0, 2, RELEASE))})
variants("ShareAcknowledge", share_acknowledge, {"renews": acknowledging((0, 2, RENEW), top={"IsRenewAck": True})}, first=2)
variants("ShareFetch", lambda peer: {**share_acknowledge(peer), **LIMITS}, {
    **OF_BOTH, "releases": acknowledging((0, 2, RELEASE)), "one record": {"MaxRecords": 1}, "one byte": {"MaxBytes": 1},
    "another member": acknowledging(top={"MemberId": "second", "ShareSessionEpoch": OPEN}),
    "opens its session again": acknowledging(top={"ShareSessionEpoch": OPEN}),
    "forgets the partition": lambda _, peer: {"ForgottenTopicsData": [{"TopicId": peer.topic_id(TOPIC), "Partitions": [0]}]}})
variants("ShareFetch", lambda peer: {**share_acknowledge(peer), **LIMITS}, {
    "exactly two records": {"ShareAcquireMode": 1, "MaxRecords": 2}, "mode 9": {"ShareAcquireMode": 9},
    "renews": acknowledging((0, 2, RENEW), top={"IsRenewAck": True, **NO_LIMITS}),
    "renews and fetches": acknowledging((0, 2, RENEW), top={"IsRenewAck": True})}, first=2)


# ---- offsets ---------------------------------------------------------------------------------------------------------

def offsets_of(group, topic=TOPIC, partitions=(0,)):
    return {"Groups": [{"GroupId": group, "Topics": topic and [{"TopicName": topic, "Partitions": list(partitions)}]}]}


def of_same_group(**where):
    return lambda request, _: offsets_of(request["Groups"][0]["GroupId"], **where)


def starts(offset, topic=TOPIC, partition=0):
    return {"Topics": [{"TopicName": topic, "Partitions": [{"PartitionIndex": partition, "StartOffset": offset}]}]}


variants("DescribeShareGroupOffsets", lambda peer: offsets_of(peer.idle_share_group()), {
    "all topics": of_same_group(topic=None), "a topic that it does not read": of_same_group(topic="t"), "no such topic": of_same_group(topic="absent"),
    "no partition": of_same_group(partitions=())})
table("DescribeShareGroupOffsets", {"not there": offsets_of("absent"), "all topics of what is not there": offsets_of("absent", None),
                                    "a consumer group": offsets_of("g"), "no name": offsets_of(""), "none": {"Groups": []}})

OF_GROUPS = {"with a member": lambda _, peer: {"GroupId": peer.sharer()["GroupId"]}, "a consumer group": {"GroupId": "g"}, "no name": {"GroupId": ""},
             "a new group": lambda _, peer: {"GroupId": peer.fresh("sharing")}, "no topic": {"Topics": []}}
variants("AlterShareGroupOffsets", lambda peer: {"GroupId": peer.idle_share_group(), **starts(1)}, {
    **OF_GROUPS, "behind the end": starts(99), "offset -1": starts(-1), "another topic": starts(0, "t"), "no such topic": starts(0, "absent"),
    "no such partition": starts(0, partition=9)})
variants("DeleteShareGroupOffsets", lambda peer: {"GroupId": peer.idle_share_group(), "Topics": [{"TopicName": TOPIC}]}, {
    **OF_GROUPS, "a topic that it does not read": {"Topics": [{"TopicName": "t"}]}, "no such topic": {"Topics": [{"TopicName": "absent"}]}})


# ---- states, which brokers ask each other for ------------------------------------------------------------------------

def state(peer, group, topic=TOPIC, **fields):
    return {"GroupId": group, "Topics": [{"TopicId": peer.topic_id(topic), "Partitions": [{"Partition": 0, **fields}]}]}


def progress(*batches, start=2):
    return {"StateEpoch": 5, "LeaderEpoch": 5, "StartOffset": start, "StateBatches": [
        {"FirstOffset": first, "LastOffset": last, "DeliveryState": kind, "DeliveryCount": 1} for first, last, kind in batches]}


def state_variants(api, fields, **changes):
    """The group has a state with both epochs at 5."""
    def changed(**change):
        return lambda request, peer: state(peer, request["GroupId"], **{**fields, **change})
    changes = {"no_such_topic": {"topic": "absent"}, "no_such_partition": {"Partition": 9}, "partition_-1": {"Partition": -1},
               "a_partition_without_a_state": {"topic": "t"}, **changes}
    variants(api, lambda peer: state(peer, peer.share_state(), **fields), {
        "no group": {"GroupId": ""}, "no topic": {"Topics": []}, **{name.replace("_", " "): changed(**change) for name, change in changes.items()}})


LEADERS = {"an_earlier_leader": {"LeaderEpoch": 4}, "a_later_leader": {"LeaderEpoch": 6}, "no_leader": {"LeaderEpoch": -1}}
EPOCHS = {"an_earlier_state": {"StateEpoch": 4}, "a_later_state": {"StateEpoch": 6}, "no_state_epoch": {"StateEpoch": -1}}
state_variants("InitializeShareGroupState", {"StateEpoch": 5, "StartOffset": 1}, **EPOCHS, no_start={"StartOffset": -1})
state_variants("ReadShareGroupState", {"LeaderEpoch": 5}, **LEADERS)
state_variants("ReadShareGroupStateSummary", {"LeaderEpoch": 5}, **LEADERS)
state_variants("WriteShareGroupState", progress((3, 3, ACKNOWLEDGED)), **LEADERS, **EPOCHS, an_earlier_start={"StartOffset": 0}, no_start={"StartOffset": -1})
state_variants("DeleteShareGroupState", {})


for key_ in ("g:ERERESIiMzNERFVVVVVVVQ:0", "a:b:ERERESIiMzNERFVVVVVVVQ:0", ":ERERESIiMzNERFVVVVVVVQ:0", "g:ERERESIiMzNERFVVVVVVVQ:x", "g:x:0"):
    case("FindCoordinator", f"the state {key_}", lambda peer, v, key=key_: peer.set_up_shared_topic() or w.find(v, 2, key), first=6)


# ---- what the cases begin with ---------------------------------------------------------------------------------------

class ShareFixtures:
    """The part of wire_peer.Peer that makes share groups. Each call makes a new one."""

    has_shared_topic = False
    session_socket = None

    def remove_quotas(self):
        """Earlier cases leave some, which would hold fetches back."""
        entries = self.must("DescribeClientQuotas", 1, {"Components": []})["Entries"]
        self.insist("AlterClientQuotas", 1, {"Entries": [
            {"Entity": entry["Entity"], "Ops": [{"Key": value["Key"], "Remove": True} for value in entry["Values"]]} for entry in entries]})

    def set_up_shared_topic(self):
        if self.has_shared_topic:
            return
        self.remove_quotas()
        self.ids[TOPIC] = self.must("CreateTopics", 7, w.create(self, "=" + TOPIC))["Topics"][0]["TopicId"]
        for _ in range(2):
            self.insist("Produce", 9, w.produce(self, 9, w.batch((b"a", b"b", b"c")), TOPIC))
        self.insist("FindCoordinator", 6, {"KeyType": 2, "CoordinatorKeys": ["g:AAAAAAAAAAAAAAAAAAAAAA:0"]})
        self.has_shared_topic = True

    def sharer(self):
        """The heartbeat of a member that is assigned the partition."""
        self.set_up_shared_topic()
        group = self.fresh("sharing")
        settings = (("share.auto.offset.reset", "earliest"), ("share.assignment.interval.ms", "0"))
        self.insist("IncrementalAlterConfigs", 1, w.alter(32, group, *settings))
        self.insist("DescribeConfigs", 4, w.describe(32, group, [settings[0][0]]), lambda answer: answer["Results"][0]["Configs"][0]["Value"] == "earliest")
        beat = {"GroupId": group, **JOINS, "MemberId": "first"}

        def is_assigned(answer):
            beat.update(MemberEpoch=answer["MemberEpoch"], SubscribedTopicNames=None)
            return answer["Assignment"] and answer["Assignment"]["TopicPartitions"]
        self.insist("ShareGroupHeartbeat", 1, beat, is_assigned)
        return beat

    def share_session(self):
        """The session of a member that has acquired the first batch. It lasts as long as its connection, which is until the next call."""
        session = {"GroupId": self.sharer()["GroupId"], "MemberId": "first", "ShareSessionEpoch": OPEN}
        if self.session_socket:
            self.session_socket.close()
        self.session_socket = self.connect()
        self.insist("ShareFetch", 1, {**session, **LIMITS, **acks(self)},
                    lambda answer: any(topic["Partitions"][0]["AcquiredRecords"] for topic in answer["Responses"]), self.session_socket)
        return {**session, "ShareSessionEpoch": 1}

    def idle_share_group(self):
        """The name of a group without members, which begins at offset 2."""
        self.set_up_shared_topic()
        group = self.fresh("sharing")
        self.insist("AlterShareGroupOffsets", 0, {"GroupId": group, **starts(2)})
        return group

    def share_state(self):
        """A name that has a state, and no group."""
        self.set_up_shared_topic()
        group = self.fresh("state")
        self.insist("InitializeShareGroupState", 0, state(self, group, StateEpoch=5, StartOffset=1))
        self.insist("ReadShareGroupState", 0, state(self, group, LeaderEpoch=5))
        self.insist("WriteShareGroupState", 0, state(self, group, **progress((2, 2, AVAILABLE), (4, 5, ACKNOWLEDGED))))
        return group
