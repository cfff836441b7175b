"""Members of share groups on one node, one request at a time: share_member.py ADDRESS FUNCTION ARGUMENT...

Each run has a topic with six records, and a group of the same name."""
import os
import sys

import wire_cases as w
from wire_cases_share import ACCEPT, LIMITS, REJECT, acks, starts
from wire_peer import SCHEMA, Peer, kmsg


class Member:
    """Its session lasts as long as its connection. It sends no heartbeats, so the group stays empty."""

    def __init__(self, name):
        self.socket = PEER.connect()
        self.session = {"GroupId": NAME, "MemberId": name, "ShareSessionEpoch": 0}

    def send(self, api, request):
        answers = []
        PEER.insist(api, 1, {**self.session, **request}, lambda answer: answers.append(answer) or True, self.socket)
        self.session["ShareSessionEpoch"] += 1
        return answers[0]

    def fetch(self):
        answer = self.send("ShareFetch", {**LIMITS, "MaxWaitMs": 8000, "MaxRecords": 6, **acks(PEER, topic=NAME)})
        return [offset for topic in answer["Responses"] for got in topic["Partitions"][0]["AcquiredRecords"]
                for offset in range(got["FirstOffset"], got["LastOffset"] + 1)]

    def acknowledge(self, *batches):
        self.send("ShareAcknowledge", acks(PEER, *batches, topic=NAME))


def begin_at_0():
    PEER.insist("AlterShareGroupOffsets", 0, {"GroupId": NAME, **starts(0, NAME)})


def made_anew(first_accepted):
    """Prints what a member gets after the group was deleted and made again, while the session of a former member lasts."""
    begin_at_0()
    former = Member("former")
    former.fetch()
    former.acknowledge((int(first_accepted), 5, ACCEPT))
    PEER.insist("DeleteGroups", 2, {"GroupsNames": [NAME]})
    begin_at_0()
    print(*Member("new").fetch())


def accepted_late():
    """The same, but the former member accepts its records only when the group is there again."""
    begin_at_0()
    former = Member("former")
    former.fetch()
    PEER.insist("DeleteGroups", 2, {"GroupsNames": [NAME]})
    begin_at_0()
    late = {**former.session, **acks(PEER, (0, 5, ACCEPT), topic=NAME)}
    PEER.call("ShareAcknowledge", 1, kmsg.encode(SCHEMA["ShareAcknowledgeRequest"], 1, late), kept=former.socket)
    print(*Member("new").fetch())


def rejected(dead_letter_topic: str) -> None:
    """Rejects four records, and waits until the group's start has passed them."""
    setting = {"Name": "errors.deadletterqueue.topic.name", "Value": dead_letter_topic}
    PEER.insist("IncrementalAlterConfigs", 1, {"Resources": [{"ResourceType": 32, "ResourceName": NAME, "Configs": [setting]}]})
    begin_at_0()
    member = Member("m")
    member.fetch()
    member.acknowledge((0, 3, REJECT))
    PEER.insist("DescribeShareGroupOffsets", 0, {"Groups": [{"GroupId": NAME, "Topics": None}]},
                lambda answer: answer["Groups"][0]["Topics"][0]["Partitions"][0]["StartOffset"] == 4)


def deleted_while_delayed() -> None:
    """Four records are deleted while they wait for their delay, and then a member fetches."""
    setting = {"Name": "share.delay.ms", "Value": "86400000"}
    PEER.insist("IncrementalAlterConfigs", 1, {"Resources": [{"ResourceType": 2, "ResourceName": NAME, "Configs": [setting]}]})
    begin_at_0()
    PEER.insist("DeleteRecords", 2, {"Topics": [{"Name": NAME, "Partitions": [{"PartitionIndex": 0, "Offset": 4}]}], "TimeoutMs": 30000})
    Member("m").send("ShareFetch", {**LIMITS, "MaxWaitMs": 500, "MaxRecords": 6, **acks(PEER, topic=NAME)})


if __name__ == "__main__":
    PEER, NAME = Peer(sys.argv[1]), f"jobs-{os.getpid()}"
    PEER.insist("FindCoordinator", 3, {"Key": NAME})  # creates the topic of the coordinators
    PEER.ids[NAME] = PEER.must("CreateTopics", 7, w.create(PEER, "=" + NAME))["Topics"][0]["TopicId"]
    PEER.insist("Produce", 9, w.produce(PEER, 9, w.batch((b"x",) * 6), NAME))
    globals()[sys.argv[2]](*sys.argv[3:])
