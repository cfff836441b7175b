"""Actions of the members of share groups, and on their offsets."""

from actions_groups import send_heartbeat
from client import GROUP_RESOURCE
from symbols import GROUPS
from wire_cases_share import ACCEPT, CLOSE, OPEN, REJECT, RELEASE, RENEW
from world import Member, Session, World

from broker import Message

WAIT = {"MaxWaitMs": 100, "MinBytes": 1}
FIRST_WAIT = {**WAIT, "MaxWaitMs": 1500}  # the broker has to load the partition's state


def first_share_configs(w: World) -> None:
    values = {
        "share.auto.offset.reset": w.pick("earliest", "earliest", "latest"),
        "share.isolation.level": w.pick("read_committed", "read_uncommitted"),
    }
    configs = [{"Name": name, "Value": value} for name, value in values.items()]
    w.send("IncrementalAlterConfigs", Resources=[{"ResourceType": GROUP_RESOURCE, "ResourceName": GROUPS[0], "Configs": configs}])


def leave(w: World, member: Member) -> None:
    if w.sessions[member.group, member.name].epoch:
        send_in_session(w, "ShareAcknowledge", member, w.version("ShareAcknowledge"), {"ShareSessionEpoch": CLOSE})
    send_heartbeat(w, "ShareGroupHeartbeat", member, {"MemberEpoch": -1})


def share_member(w: World, member: Member | None = None) -> None:
    member = member or w.member("share")
    body: Message = {}
    if not member.epoch or w.chance(0.04):
        member.id = member.name
        body = {"MemberEpoch": 0, "MemberId": member.id, "SubscribedTopicNames": w.mostly(w.topic_names(), [])}
    elif w.chance(0.25):
        leave(w, member)
        return
    elif w.chance(0.2):
        body = {"SubscribedTopicNames": w.topic_names()}
    if assignment := send_heartbeat(w, "ShareGroupHeartbeat", member, body).get("Assignment"):
        member.assignment = [(topic["TopicId"], index) for topic in assignment["TopicPartitions"] for index in topic["Partitions"]]


def acknowledgements(w: World, session: Session, types: list[int]) -> list[Message]:
    """Batches for some of the records that the session holds."""
    batches: list[Message] = []
    usual = w.pick(*types)
    for offset in [offset for offset in sorted(set(session.acquired)) if w.chance(0.8)]:
        if not batches or batches[-1]["LastOffset"] != offset - 1:
            batches.append({"FirstOffset": offset, "AcknowledgeTypes": []})
        kind = w.pick(usual, usual, w.pick(*types))
        batches[-1]["LastOffset"] = offset
        batches[-1]["AcknowledgeTypes"].append(kind)
        if kind != RENEW and w.mostly(True, False):
            session.acquired.remove(offset)
    for batch in batches:
        if len(set(batch["AcknowledgeTypes"])) == 1:
            del batch["AcknowledgeTypes"][1:]
    return batches


def session_topics(session: Session, batches: list[Message]) -> list[Message]:
    topic_id, index = session.partition
    return [{"TopicId": topic_id, "Partitions": [{"PartitionIndex": index, "AcknowledgementBatches": batches}]}]


def send_in_session(w: World, api: str, member: Member, version: int, body: Message) -> None:
    session = w.sessions[member.group, member.name]
    body = {"ShareSessionEpoch": w.mostly(session.epoch, session.epoch + 1), **body}
    response = w.send(api, version, GroupId=member.group, MemberId=member.name, **body)
    if response.get("ErrorCode") != 0 or body["ShareSessionEpoch"] == CLOSE:
        session.epoch = OPEN
        return
    session.epoch += 1
    for topic in response["Responses"]:
        for acquired in topic["Partitions"][0].get("AcquiredRecords", []):
            session.acquired += range(acquired["FirstOffset"], acquired["LastOffset"] + 1)


def share_fetch(w: World) -> None:
    """A session has one partition at a time, since a broker may respond with whichever partition is ready first."""
    member = w.member("share")
    for _ in range(2):
        if not member.epoch or not member.assignment:
            share_member(w, member)
    if not member.epoch or not member.assignment:
        return
    session, body = w.sessions[member.group, member.name], {}
    wanted = w.pick(member.assignment[0], *member.assignment)
    if wanted != session.partition and (not session.epoch or w.chance(0.2)):
        if session.epoch:
            body["ForgottenTopicsData"] = [{"TopicId": session.partition[0], "Partitions": [session.partition[1]]}]
        session.partition, session.acquired = wanted, []
    batches = acknowledgements(w, session, [ACCEPT, REJECT]) if session.epoch and w.chance(0.4) else []
    limit = w.pick(1, 3, 100)
    body |= WAIT if session.epoch and not body else FIRST_WAIT
    body |= {"MaxRecords": limit, "BatchSize": w.pick(limit, 2), "ShareAcquireMode": w.pick(0, 1)}
    send_in_session(w, "ShareFetch", member, w.version("ShareFetch"), {**body, "Topics": session_topics(session, batches)})


def share_acknowledge(w: World) -> None:
    member, version = w.member("share"), w.version("ShareAcknowledge")
    session = w.sessions[member.group, member.name]
    if batches := acknowledgements(w, session, [ACCEPT, RELEASE, RELEASE, REJECT] + [RENEW] * (version >= 2)):
        body = {"Topics": session_topics(session, batches), "IsRenewAck": any(RENEW in batch["AcknowledgeTypes"] for batch in batches)}
        send_in_session(w, "ShareAcknowledge", member, version, body)


def describe_share(w: World) -> None:
    w.send("ShareGroupDescribe", GroupIds=[w.group()], IncludeAuthorizedOperations=w.chance(0.3))


def describe_share_offsets(w: World) -> None:
    """Names no partition beyond a topic's last, which Kafka keeps trying to read for longer than a client waits."""
    topics = [{"TopicName": topic, "Partitions": w.some(list(range(w.partition_count(topic))))} for topic in w.topic_names()]
    w.send("DescribeShareGroupOffsets", Groups=[{"GroupId": w.group(), "Topics": w.pick(None, topics)}])


def alter_share_offsets(w: World) -> None:
    topics = [
        {"TopicName": topic, "Partitions": [{"PartitionIndex": i, "StartOffset": w.pick(*range(w.ends[topic, i] + 1))} for i in indexes]}
        for topic, indexes in w.partitions()
    ]
    reader = Member("reader", w.group())
    for topic in w.send("AlterShareGroupOffsets", GroupId=reader.group, Topics=topics).get("Responses", [])[:1]:
        if not topic["Partitions"][0]["ErrorCode"]:
            fetched = session_topics(Session(partition=(topic["TopicId"], topic["Partitions"][0]["PartitionIndex"])), [])
            send_in_session(w, "ShareFetch", reader, 1, {**FIRST_WAIT, "MaxRecords": 100, "BatchSize": 100, "Topics": fetched})
            send_in_session(w, "ShareAcknowledge", reader, 1, {"ShareSessionEpoch": CLOSE})


def delete_share_offsets(w: World) -> None:
    """Only an empty group allows it, so most members leave first."""
    for member in w.members.values():
        if member.name.startswith("share") and member.epoch and w.chance(0.8):
            leave(w, member)
    w.send("DeleteShareGroupOffsets", GroupId=w.group(), Topics=[{"TopicName": topic} for topic in w.topic_names()])
