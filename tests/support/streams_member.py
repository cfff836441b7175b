"""Members of the streams group `counting`, one heartbeat at a time: streams_member.py BOOTSTRAP FUNCTION ARGUMENT...

The topology reads `words` and `names`, and counts what it has sent through a repartition topic. Each member is a process of its own."""
import sys

from wire_peer import Peer, ask_any, until

API = "StreamsGroupHeartbeat"
REPARTITION, CHANGELOG = "counting-repartition", "counting-changelog"


def join(member, group="counting", source="words", replicas=0):
    changelog = {"Name": CHANGELOG, "ReplicationFactor": int(replicas), "TopicConfigs": [{"Key": "cleanup.policy", "Value": "compact"}]}
    parts = [{"SubtopologyId": "0", "SourceTopics": ["names", source], "RepartitionSinkTopics": [REPARTITION]},
             {"SubtopologyId": "1", "RepartitionSourceTopics": [{"Name": REPARTITION}], "StateChangelogTopics": [changelog]}]
    return {**beat(member, 0, {}), "GroupId": group, "RebalanceTimeoutMs": 300000, "ProcessId": member, "Topology": {"Subtopologies": parts},
            "UserEndpoint": {"Host": member, "Port": 80}, "ClientTags": [{"Key": "zone", "Value": "a"}]}


def beat(member, epoch, told):
    tasks = {kind: told.get(kind) or [] for kind in ("ActiveTasks", "StandbyTasks", "WarmupTasks")}
    return {"GroupId": "counting", "MemberId": member, "MemberEpoch": int(epoch), **tasks}


def tasks_of(tasks):
    return [f"{each['SubtopologyId']}_{partition}" for each in tasks for partition in each["Partitions"]]


def described():
    return ask_any(PEERS, "StreamsGroupDescribe", 0, {"GroupIds": ["counting"]})["Groups"][0]


def settle(*newcomers):
    """They join. Then all members send heartbeats, until the group is stable. Prints the tasks of each: active, a slash, standby."""
    for member in newcomers:
        ask_any(PEERS, API, 0, join(member))

    def is_settled():
        for member in described()["Members"]:
            ask_any(PEERS, API, 0, beat(member["MemberId"], member["MemberEpoch"], member["Assignment"]))
        return described()["GroupState"] == "Stable"

    until(is_settled)
    for member in sorted(described()["Members"], key=lambda each: each["MemberId"]):
        print(member["MemberId"], *tasks_of(member["Assignment"]["ActiveTasks"]), "/", *tasks_of(member["Assignment"]["StandbyTasks"]))


def commit(offset):
    member = described()["Members"][0]
    topics = [{"Name": "words", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": int(offset)}]}]
    ask_any(PEERS, "OffsetCommit", 9, {"GroupId": "counting", "MemberId": member["MemberId"], "GenerationIdOrMemberEpoch": member["MemberEpoch"], "Topics": topics})


def leave(*members):
    for member in members:
        ask_any(PEERS, API, 0, beat(member, -1, {}))


def statuses(*arguments):
    """Of a join."""
    for status in ask_any(PEERS, API, 0, join(*arguments))["Status"]:
        print(status["StatusCode"], status["StatusDetail"])


def refusal(*arguments):
    answer = PEERS[0].must(API, 0, join(*arguments))
    print(answer["ErrorCode"], answer["ErrorMessage"])


if __name__ == "__main__":
    PEERS = [Peer(address) for address in sys.argv[1].split(",")]
    ask_any(PEERS, "FindCoordinator", 3, {"Key": "counting"})  # creates the topic of the coordinators
    globals()[sys.argv[2]](*sys.argv[3:])
