#!/usr/bin/env bash
# Transactions at one partition. partition_txn.transcript has the answers and the .txnindex of Apache Kafka 4.3.1; with
# SKIFF_SERVER=$PWD/tests/compat/kafka-node.sh this test checks that.
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
act_like_kafka
command -v python3 >/dev/null || skip_all "python3 is not installed"

start_cluster 1 --timeout 300 --set transaction.state.log.replication.factor=1 --set transaction.state.log.min.isr=1 \
  --set transaction.state.log.num.partitions=1
python3 -B "$root/tests/compat/partition_txn.py" "$bootstrap" >"$work/said" 2>&1
must "the node stops" cluster stop
od -An -v -w34 -tx1 "$work"/cluster/0/data/t-0/*.txnindex >>"$work/said"
check "the answers and the index are Kafka's" diff "$root/tests/compat/partition_txn.transcript" "$work/said"
