"""Rejects the first record of a topic, as a member of the share group of that name: reject_job.py LEADER-ADDRESS TOPIC"""

import sys

from wire_cases_share import LIMITS, REJECT, acks
from wire_peer import Peer


def has_records(answer):
    return any(topic["Partitions"][0]["AcquiredRecords"] for topic in answer["Responses"])


peer, topic = Peer(sys.argv[1]), sys.argv[2]
peer.ids[topic] = peer.must("Metadata", 12, {"Topics": [{"Name": topic}]})["Topics"][0]["TopicId"]
member, connection = {"GroupId": topic, "MemberId": "worker"}, peer.connect()
fetch = {**member, **LIMITS, "ShareSessionEpoch": 0, "MaxWaitMs": 20000, **acks(peer, topic=topic)}
peer.insist("ShareFetch", 1, fetch, has_records, connection)
peer.insist("ShareAcknowledge", 1, {**member, "ShareSessionEpoch": 1, **acks(peer, (0, 0, REJECT), topic=topic)}, kept=connection)
