"""Members of the consumer protocol, one heartbeat at a time: consumer_member.py BOOTSTRAP FUNCTION ARGUMENT..."""
import sys

from wire_peer import Peer, ask_any, until

PEERS = [Peer(address) for address in sys.argv[1].split(",")]


def request(epoch, owned=()):
    return {"GroupId": "readers", "MemberId": "modern", "MemberEpoch": int(epoch), "RebalanceTimeoutMs": 300000,
            "SubscribedTopicRegex": "ev.*s", "TopicPartitions": list(owned)}


def settle(epoch, count):
    """Sends heartbeats until the member has `count` partitions. Prints its epoch and its heartbeat interval."""
    last = {"MemberEpoch": epoch, "Assignment": {"TopicPartitions": []}}

    def has_them():
        last.update(ask_any(PEERS, "ConsumerGroupHeartbeat", 1, request(last["MemberEpoch"], last["Assignment"]["TopicPartitions"])))
        return sum(len(topic["Partitions"]) for topic in last["Assignment"]["TopicPartitions"]) == int(count)

    until(has_them)
    print(last["MemberEpoch"], last["HeartbeatIntervalMs"])


def commit(epoch):
    topics = [{"Name": "events", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 0}]}]
    ask_any(PEERS, "OffsetCommit", 9, {"GroupId": "readers", "MemberId": "modern", "GenerationIdOrMemberEpoch": int(epoch), "Topics": topics})


def leave():
    ask_any(PEERS, "ConsumerGroupHeartbeat", 1, request(-1))


def describe_too_much():
    """Asks 5,000 times in one request for a group with 32,000 bytes, of each kind. Prints how many requests were refused."""
    ask_any(PEERS, "ConsumerGroupHeartbeat", 1, {**request(0), "GroupId": "new", "SubscribedTopicNames": ["x" * 32000]})
    ask_any(PEERS, "JoinGroup", 3, {"GroupId": "old", "SessionTimeoutMs": 300000, "RebalanceTimeoutMs": 300000, "MemberId": "",
                                    "ProtocolType": "x" * 32000, "Protocols": [{"Name": "range", "Metadata": b""}]})
    until(lambda: ask_any(PEERS, "DescribeGroups", 5, {"Groups": ["old"]})["Groups"][0]["Members"])
    asked = [("ConsumerGroupDescribe", {"GroupIds": ["new"] * 5000}), ("DescribeGroups", {"Groups": ["old"] * 5000})]
    print(sum(peer.must(api, 0, groups)["Groups"][0]["ErrorCode"] == 42 for peer in PEERS for api, groups in asked))


def refusal():
    answer = PEERS[0].must("ConsumerGroupHeartbeat", 1, request(0))
    print(answer["ErrorCode"], answer["ErrorMessage"])


globals()[sys.argv[2]](*sys.argv[3:])
