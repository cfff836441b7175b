#!/usr/bin/env bash
# Apache Kafka recovers a partition that a killed node of ours has left, with index files that end in the middle of the open segment,
# and the padding of a direct write.
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
. "$root/tests/compat/kafka-env.sh"
. "$root/tests/system/log/saved.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"
command -v kcat >/dev/null || skip_all "kcat is not installed"

start_cluster 1 --set replica.high.watermark.checkpoint.interval.ms=100
save_and_kill
truncate -s %4096 "$data"/saved-0/*.log
mv "$data" "$work/ours"
must "Kafka starts" run_as "$root/tests/compat/kafka-node.sh"
must "it has a topic of that name" eval '"$tools/admin" "$bootstrap" create saved 1 1 && produce 1 1'
cluster stop 0
cp "$data/saved-0/partition.metadata" "$work/ours/saved-0"
rm -r "$data/saved-0" "$data/.kafka_cleanshutdown"
cp -r "$work/ours/saved-0" "$work"/ours/*-offset-checkpoint "$data"
must "it starts on our files" run_as "$root/tests/compat/kafka-node.sh"
must "takes more records" produce 3051 3100
check "and has all" has_all 3100
((failures == 0))
