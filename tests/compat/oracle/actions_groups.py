"""Actions of the members of classic, consumer and streams groups, and on groups and their offsets."""

import random

from symbols import GROUPS, SPACE, STREAMS_TOPICS, TOPICS
from world import Member, World

from broker import Message

UNKNOWN_MEMBER_ID, MEMBER_ID_REQUIRED, FENCED_INSTANCE_ID = 25, 79, 82
MUST_REJOIN = {UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, 69, 110}  # also GROUP_ID_NOT_FOUND and FENCED_MEMBER_EPOCH
TIMEOUT_MS = 60000
TASK_ROLES = ("ActiveTasks", "StandbyTasks", "WarmupTasks")


def member_id(w: World, member: Member) -> str:
    return w.mostly(member.id, "not-" + member.name)


def epoch(w: World, member: Member) -> int:
    return w.mostly(member.epoch, max(member.epoch - 1, 1), member.epoch + 1)


def instance_id(w: World, member: Member) -> str | None:
    return w.mostly(member.instance_id, None, "i0")


def start_process(w: World, member: Member) -> None:
    member.topics = w.pick(member.topics, member.topics, []) or w.topic_names()
    member.assignment = None


# ---- classic groups ----


def classic_member(w: World) -> None:
    member = w.member("classic")
    if not member.next_api and w.chance(0.9):
        member = w.pick(*[other for other in w.members.values() if other.name.startswith("classic") and other.next_api] or [member])
    if member.id and w.chance(0.08):
        leave(w, member)
    elif not member.next_api:
        heartbeat(w, member)
    elif member.instance_id and w.chance(0.1):
        member.id = ""
        join(w, member)
    else:
        expected = {"JoinGroup": join, "SyncGroup": sync, "Heartbeat": w.pick(heartbeat, heartbeat, join)}[member.next_api]
        w.mostly(expected, join, sync, heartbeat)(w, member)


def classic_identity(w: World, member: Member) -> Message:
    return {"GroupId": member.group, "MemberId": member_id(w, member), "GroupInstanceId": instance_id(w, member)}


def join(w: World, member: Member) -> None:
    def joined(response: Message) -> None:
        error = response["ErrorCode"]
        member.next_api = "JoinGroup" if error else "SyncGroup"
        member.id = response["MemberId"] if error in (0, MEMBER_ID_REQUIRED) else "" if error in MUST_REJOIN else member.id
        if not error:
            member.epoch, member.joined = response["GenerationId"], response

    if not member.id:
        start_process(w, member)
    elif w.chance(0.2):
        member.topics = w.topic_names()
    subscription = {"Version": w.seed % 4, "Topics": member.topics, "OwnedPartitions": w.pick([], member.assignment or [])}
    member.next_api = ""
    w.send(
        "JoinGroup",
        w.version("JoinGroup", first=5 if member.instance_id else 0),
        member.name,
        joined,
        **classic_identity(w, member),
        SessionTimeoutMs=w.mostly(TIMEOUT_MS, 1),
        RebalanceTimeoutMs=TIMEOUT_MS,
        ProtocolType=w.mostly("consumer", "connect"),
        Protocols=[{"Name": name, "Metadata": subscription} for name in w.mostly(w.pick(["range"], ["range", "sticky"]), ["sticky"])],
    )


def sync(w: World, member: Member) -> None:
    def synced(response: Message) -> None:
        member.next_api = "JoinGroup" if response["ErrorCode"] else "Heartbeat"
        if isinstance(response["Assignment"], dict):
            member.assignment = response["Assignment"]["AssignedPartitions"]

    members = member.joined.get("Members", [])
    assignments = []
    for i, other in enumerate(members):
        shares = {topic: list(range(i, w.partition_count(topic), len(members))) for topic in other["Metadata"]["Topics"]}
        assigned = [{"Topic": topic, "Partitions": share} for topic, share in shares.items() if share and topic in w.topics]
        assignments.append({"MemberId": other["MemberId"], "Assignment": {"Version": w.seed % 4, "AssignedPartitions": assigned}})
    member.next_api = ""
    w.send(
        "SyncGroup",
        then=synced,
        **classic_identity(w, member),
        GenerationId=epoch(w, member),
        ProtocolType=w.mostly("consumer", "connect", None),
        ProtocolName=w.mostly(member.joined.get("ProtocolName"), "other"),
        Assignments=w.mostly(assignments, assignments[1:]),
    )


def heartbeat(w: World, member: Member) -> None:
    if w.send("Heartbeat", **classic_identity(w, member), GenerationId=epoch(w, member)).get("ErrorCode") and member.next_api:
        member.next_api = "JoinGroup"


def leave(w: World, member: Member) -> None:
    leaving = {"MemberId": "" if w.chance(0.4) and member.instance_id else member_id(w, member), "GroupInstanceId": instance_id(w, member)}
    w.send("LeaveGroup", GroupId=member.group, MemberId=member.id, Members=[leaving, *w.mostly([], [{"MemberId": "other"}])])
    member.next_api = member.next_api and "JoinGroup"


def describe_classic(w: World) -> None:
    w.send("DescribeGroups", Groups=[w.group()], IncludeAuthorizedOperations=w.chance(0.3))


# ---- consumer and streams groups ----


def send_heartbeat(w: World, api: str, member: Member, body: Message, first_version: int = 0) -> Message:
    body = {"GroupId": member.group, "MemberId": member_id(w, member), "MemberEpoch": epoch(w, member), **body}
    response = w.send(api, w.version(api, first_version), member.name, **body)
    if response.get("ErrorCode") == 0:
        member.id, member.epoch = response["MemberId"], max(response["MemberEpoch"], 0)
    elif response.get("ErrorCode") in MUST_REJOIN:
        member.epoch = 0
    return response


def consumer_member(w: World) -> None:
    member = w.member("consumer")
    has_regex = w.seed % 5 == 0 and not member.instance_id
    if not member.epoch or w.chance(0.02):
        start_process(w, member)
        member.id = member.name + (w.pick("", "-new") if member.instance_id else "")
        body = {
            "MemberEpoch": 0,
            "MemberId": member.id,
            "RebalanceTimeoutMs": w.mostly(TIMEOUT_MS, -1),
            "SubscribedTopicNames": w.mostly(member.topics, [], None),
            "ServerAssignor": w.mostly((None, None, "range", "uniform")[w.seed % 4], "nonsense"),
            "TopicPartitions": [],
            "InstanceId": member.instance_id,
        }
        if has_regex:
            body |= {"SubscribedTopicNames": [], "SubscribedTopicRegex": SPACE + "[ab]"}
    elif w.chance(0.12):
        body = {"MemberEpoch": w.pick(-1, -2, -2) if member.instance_id else w.mostly(-1, -2)}
    else:
        body = {"TopicPartitions": member.assignment if w.chance(0.8) else None, **w.mostly({}, {"SubscribedTopicRegex": "("})}
        if w.chance(0.2):
            member.topics = w.topic_names()
            body |= {"SubscribedTopicNames": w.mostly(member.topics, []), "RebalanceTimeoutMs": w.pick(-1, TIMEOUT_MS)}
    body.setdefault("InstanceId", instance_id(w, member))
    if assignment := send_heartbeat(w, "ConsumerGroupHeartbeat", member, body, first_version=has_regex).get("Assignment"):
        member.assignment = assignment["TopicPartitions"]


def describe_consumer(w: World) -> None:
    w.send("ConsumerGroupDescribe", GroupIds=[w.group()], IncludeAuthorizedOperations=w.chance(0.3))


def topology(seed: int) -> list[Message]:
    draw = random.Random(f"topology {seed}")
    changelog, repartition = STREAMS_TOPICS
    parts: list[Message] = [{"SubtopologyId": "0", "SourceTopics": TOPICS[:1]}]
    if draw.random() < 0.25:
        parts[0] |= {"SourceTopics": TOPICS[:2], "CopartitionGroups": draw.choice([[], [{"SourceTopics": [0, 1]}]])}
    if draw.random() < 0.25:
        parts[0]["RepartitionSinkTopics"] = [repartition]
        parts.append({"SubtopologyId": "1", "RepartitionSourceTopics": [{"Name": repartition, "Partitions": draw.choice([0, 2])}]})
    if draw.random() < 0.4:
        parts[-1]["StateChangelogTopics"] = [{"Name": changelog, "TopicConfigs": [{"Key": "cleanup.policy", "Value": "compact"}]}]
    return parts


def streams_member(w: World) -> None:
    member = w.member("streams")
    if not member.epoch or w.chance(0.04):
        member.id, member.assignment = member.name, {role: [] for role in TASK_ROLES}
        body = {
            "MemberEpoch": 0,
            "MemberId": member.id,
            "RebalanceTimeoutMs": w.mostly(TIMEOUT_MS, -1),
            "Topology": {"Epoch": w.mostly(1, 0, 2), "Subtopologies": topology(w.mostly(w.seed, w.seed + 1))},
            "ProcessId": "process-" + w.pick(member.name, member.name, "shared"),
            "ClientTags": w.pick([], [{"Key": "zone", "Value": "z"}]),
            "UserEndpoint": {"Host": member.name, "Port": 80} if w.seed % 4 == 0 else None,
            **member.assignment,
        }
    elif w.chance(0.12):
        body = {"MemberEpoch": w.mostly(-1, -2), "ShutdownApplication": w.chance(0.1)}
    else:
        body = {**(member.assignment if w.chance(0.8) else {}), **w.mostly({}, {"ShutdownApplication": True}, {"ActiveTasks": None})}
    response = send_heartbeat(w, "StreamsGroupHeartbeat", member, body)
    if response.get("ActiveTasks") is not None:
        member.assignment = {role: response[role] for role in TASK_ROLES}


def describe_streams(w: World) -> None:
    w.send("StreamsGroupDescribe", GroupIds=[w.group()], IncludeAuthorizedOperations=w.chance(0.3))


# ---- groups of any kind ----


def committer(w: World) -> Message:
    """A member, or a client that is none."""
    members = [member for member in w.members.values() if member.id]
    if w.chance(0.2) or not members:
        return {"GroupId": w.group(), "GenerationIdOrMemberEpoch": w.mostly(-1, 1), "MemberId": w.mostly("", "stranger")}
    member = w.pick(*members)
    return {**classic_identity(w, member), "GenerationIdOrMemberEpoch": epoch(w, member)}


def offsets_to_commit(w: World, is_by_id: bool) -> list[Message]:
    def partition(index: int) -> Message:
        return {
            "PartitionIndex": index,
            "CommittedOffset": w.mostly(w.pick(*range(100)), -1),
            "CommittedLeaderEpoch": w.pick(-1, 0),
            "CommittedMetadata": w.mostly(w.pick(None, "", "note"), "m" * 21),
        }

    return [{**w.topic_key(topic, is_by_id), "Partitions": [partition(index) for index in indexes]} for topic, indexes in w.partitions()]


def commit_offsets(w: World) -> None:
    member = committer(w)
    version = w.version("OffsetCommit", first=w.mostly(9, 0) if member["MemberId"].startswith(("consumer", "streams")) else 0)
    w.send("OffsetCommit", version, **member, Topics=offsets_to_commit(w, version >= 10))


def fetch_offsets(w: World) -> None:
    version, member = w.version("OffsetFetch"), committer(w)
    topics = [{**w.topic_key(topic, version >= 10), "PartitionIndexes": indexes} for topic, indexes in w.partitions()]
    body = {"GroupId": member["GroupId"], "Topics": None if w.chance(0.4) and version >= 2 else topics}
    if version >= 8:
        body = {"Groups": [{**body, "MemberId": member["MemberId"] or None, "MemberEpoch": member["GenerationIdOrMemberEpoch"]}]}
    w.send("OffsetFetch", version, **body, RequireStable=w.chance(0.5))


def delete_offsets(w: World) -> None:
    topics = [{"Name": topic, "Partitions": [{"PartitionIndex": index} for index in indexes]} for topic, indexes in w.partitions()]
    w.send("OffsetDelete", GroupId=w.group(), Topics=topics)


def list_groups(w: World) -> None:
    states = ["Empty", "stable", "Reconciling", "Assigning", "PreparingRebalance", "CompletingRebalance", "NotReady"]
    types = ["classic", "Consumer", "share", "streams", "nonsense"]
    w.send("ListGroups", StatesFilter=w.pick([], w.some(states, 4)), TypesFilter=w.pick([], w.some(types, 3)))


def delete_groups(w: World) -> None:
    w.send("DeleteGroups", GroupsNames=w.pick([w.group()], GROUPS))
