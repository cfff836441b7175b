#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A node with eight shards that cannot reach its advertised address, as in a container: nothing listens there.

Requests go straight to the port on which the node listens.
"""
import subprocess
import sys
from pathlib import Path

import wire_cases as w
from node_process import Node
from rig import AUTHORIZER, check, eventually, finish, reserve_port
from wire_peer import Peer

SHARE_MEMBER = Path(sys.path[0]).parent / "share" / "share_member.py"
PARTITIONS = range(16)


def reaches_committed_end(topic: str, partitions: range, end: int) -> bool:
    request = {**w.list_offsets(-1, topic, partitions), "IsolationLevel": 1}
    return eventually(lambda: {each["Offset"] for each in peer.must("ListOffsets", 7, request)["Topics"][0]["Partitions"]} == {end})


def commit_in_all_shards(name: str) -> bool:
    peer.insist("CreateTopics", 7, w.create(peer, "=" + name, partitions=len(PARTITIONS)))
    peer.insist("FindCoordinator", 3, {"Key": name, "KeyType": 1})
    init = {"TransactionalId": name, "TransactionTimeoutMs": 60000}
    peer.insist("InitProducerId", 4, init)
    given = peer.must("InitProducerId", 4, init)
    producer_id, epoch = given["ProducerId"], given["ProducerEpoch"]
    batch = w.batch(attributes=0x10, pid=producer_id, epoch=epoch, sequence=0)
    for partition in PARTITIONS:
        peer.insist("Produce", 12, w.produce(peer, 12, batch, name, partition, transactional=name))
    peer.insist("EndTxn", 5, {"TransactionalId": name, "ProducerId": producer_id, "ProducerEpoch": epoch, "Committed": True})
    return reaches_committed_end(name, PARTITIONS, 2)


def reject_shared_records() -> bool:
    peer.insist("CreateTopics", 7, w.create(peer, "=dlq.jobs", configs=[("errors.deadletterqueue.group.enable", "true")]))
    subprocess.run([sys.executable, SHARE_MEMBER, node.address("PLAINTEXT"), "rejected", "dlq.jobs"], check=True)
    return reaches_committed_end("dlq.jobs", range(1), 4)


node = Node("node", {"PLAINTEXT": "PLAINTEXT"},
            {"num.shards": 8, "log.journal.bytes": 65536, "advertised.listeners": f"PLAINTEXT://127.0.0.1:{reserve_port()}"}).start()
peer = Peer(node.address("PLAINTEXT"))
check("a transaction is verified and gets its markers in all shards", commit_in_all_shards("open"))
check("a share group stores its state and writes dead letters", reject_shared_records())
node.stop()
node.settings.update({**AUTHORIZER, "super.users": "User:ANONYMOUS"})
node.start()
check("the node's calls to itself need no ACL", commit_in_all_shards("authorized"))
node.stop()
finish()
