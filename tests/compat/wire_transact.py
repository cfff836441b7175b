#!/usr/bin/env python3
"""Writes transactions of one record each into partition 0 of a topic, by raw requests, for the tests of what shows them.

    wire_transact.py BOOTSTRAP TOPIC ID commit|abort|open|hang...

A record's value is its word. `hang` leaves the partition out of the transaction, which needs transaction.partition.verification.enable=false.
"""
import sys
import time

sys.dont_write_bytecode = True
import wire_cases
from wire_peer import Peer, ask_any

TRANSACTIONAL = 0x10


def transact(peers, topic, name, *words):
    ask_any(peers, "FindCoordinator", 3, {"Key": name, "KeyType": 1})
    given = ask_any(peers, "InitProducerId", 4, {"TransactionalId": name, "TransactionTimeoutMs": 900000})
    pid, epoch = given["ProducerId"], given["ProducerEpoch"]
    who = {"TransactionalId": name, "ProducerId": pid, "ProducerEpoch": epoch}
    added = {"V3AndBelow" + key: value for key, value in {**who, "Topics": [{"Name": topic, "Partitions": [0]}]}.items()}
    for sequence, word in enumerate(words):
        if word != "hang":
            ask_any(peers, "AddPartitionsToTxn", 3, added)
        batch = wire_cases.batch([word.encode()], attributes=TRANSACTIONAL, timestamp=int(time.time() * 1000), pid=pid, epoch=epoch, sequence=sequence)
        ask_any(peers, "Produce", 9, wire_cases.produce(None, 9, batch, topic, transactional=name))
        if word in ("commit", "abort"):
            for _ in range(2):  # the repeated request succeeds when the marker is written
                ask_any(peers, "EndTxn", 3, {**who, "Committed": word == "commit"})


if __name__ == "__main__":
    transact([Peer(address) for address in sys.argv[1].split(",")], *sys.argv[2:])
