#!/usr/bin/env bash
# Apache Kafka's leader is killed while it is ahead of its followers. That loses records with acks=1, and none with acks=all.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"

skiff=$root/tests/compat/kafka-node.sh
start_quick_cluster 3 --timeout 180 --set min.insync.replicas=2
start_verify acks-1 --bootstrap-server "$bootstrap" --partitions 1 --acks 1
start_verify acks-all --bootstrap-server "$bootstrap"
await_running acks-1
await_running acks-all

leader=$(leader_of 0 "$(input_of acks-1)" 0)
for i in 1 2; do cluster pause $(((leader + i) % 3)); done
must "the leader alone acknowledges records" \
  await 20 has_reached acks-1 records_acknowledged_total $(($(metric acks-1 records_acknowledged_total) + 250))
cluster kill "$leader"
for i in 1 2; do cluster resume $(((leader + i) % 3)); done

signal_verify acks-1 TERM
signal_verify acks-all TERM
ends_with acks-1 1 'lost [1-9][0-9]*, duplicated 0, reordered 0, corrupt 0, aborted_read 0, wrong_offset 0, log_rewind 1,'
ends_with acks-all 0 'OK: no anomaly'
sed 's/^/# /' "$work/acks-1" "$work/acks-all"
