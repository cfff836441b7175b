#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A share group gives up on a record only after ever longer waits, and only into a dead-letter topic. It skips aborted records."""

import time

from cluster import Cluster
from cluster_requests import Transaction
from rig import check, eventually, finish, matches, same
from wire_cases_share import LIMITS, REJECT, RELEASE, acks, starts


class Member:
    def __init__(self, group):
        peer.insist("AlterShareGroupOffsets", 0, {"GroupId": group, **starts(0, "jobs")})
        self.socket = peer.connect()
        self.session = {"GroupId": group, "MemberId": "worker", "ShareSessionEpoch": 0}

    def send(self, api, request):
        answers = []
        peer.insist(api, 1, {**self.session, **request}, lambda answer: answers.append(answer) or True, self.socket)
        self.session["ShareSessionEpoch"] += 1
        return answers[0]

    def fetch(self):
        answer = self.send("ShareFetch", {**LIMITS, "MaxWaitMs": 20000, "MaxRecords": 10, **acks(peer, topic="jobs")})
        got = [each for topic in answer["Responses"] for each in topic["Partitions"][0]["AcquiredRecords"]]
        return [offset for each in got for offset in range(each["FirstOffset"], each["LastOffset"] + 1)]

    def acknowledge(self, offset, kind):
        self.send("ShareAcknowledge", acks(peer, (offset, offset, kind), topic="jobs"))


def letters(topic):
    status, output = cluster.try_to("consume", topic, "--exit-at-end", "--json")
    return output if status == 0 else ""


cluster = Cluster("node", 1, {"group.share.delivery.backoff.ms": 100}).start()
peer = cluster.peers[0]
cluster.create("jobs")
peer.ids["jobs"] = peer.must("Metadata", 12, {"Topics": [{"Name": "jobs"}]})["Topics"][0]["TopicId"]
Transaction(cluster, "aborted", "jobs").end(commits=False)
cluster.produce("jobs", ["secret job"])
cluster.ask("FindCoordinator", 2, {"Key": "workers", "KeyType": 0})

worker = Member("workers")
same("the job of an aborted transaction is skipped", [2], eventually(worker.fetch))
for wait_s in 0.1, 0.4:
    released = time.monotonic()
    worker.acknowledge(2, RELEASE)
    check(f"a released job waits {wait_s} s", eventually(worker.fetch) == [2] and time.monotonic() - released >= wait_s * 0.95)
worker.acknowledge(2, REJECT)
letter = eventually(lambda: letters("dlq.share-groups")) or ""
matches("a rejected job gets a dead letter, which names it", "__dlq.errors.offset.*workers|workers.*__dlq.errors.offset", letter)
check("and does not copy it", "secret job" not in letter, letter)
matches("doctor reports the letter", "given up on 1 record", cluster.try_to("doctor")[1])

cluster.run("group", "config", "strict", "errors.deadletterqueue.topic.name=dlq.missing")
worker = Member("strict")
eventually(worker.fetch)
worker.acknowledge(2, REJECT)
check("a letter that cannot be written waits", eventually(lambda: "skiff_share_waiting_dead_letters 1" in cluster.http("/metrics")))
cluster.create("dlq.missing", "errors.deadletterqueue.group.enable=true")
check("and is written once it can be", eventually(lambda: letters("dlq.missing")))

cluster.create("later", "share.delay.headers.enable=true")
cluster.run("produce", "later", "tomorrow", "--header", "delay-ms=86400000")
refusal = cluster.try_to("produce", "later", "next month", "--header", "delay-ms=2592000000")
same("a record that would expire before it is due is refused", (1, 1), (refusal[0], cluster.end("later")))
cluster.stop()
finish()
