#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""`skiff verify` goes on checking transactions after the committed offset of its pipeline has gone back."""

import signal

from cluster import Cluster
from rig import check, eventually, finish
from verifier import Verifier

cluster = Cluster("node").start()
verifier = Verifier("rewound", "--bootstrap-server", cluster.address, "--partitions", "1")
verifier.await_records()
pipeline = verifier.topic + "-pipeline"
verifier.process.send_signal(signal.SIGSTOP)
# This fences the pipeline's producer, so that no transaction overwrites the offset, and the pipeline looks for it.
cluster.peers[0].insist("InitProducerId", 1, {"TransactionalId": pipeline, "TransactionTimeoutMs": 60000})
cluster.commit(pipeline, verifier.topic + "-in", 1)
verifier.process.send_signal(signal.SIGCONT)
verifier.await_line("commit_rewind: ")
verifier.await_records()
check("the pipeline goes on, and its duplicates are found", eventually(lambda: "duplicated: " in verifier.log()), verifier.log())
finish()
