#!/usr/bin/env bash
# `skiff dump-log` and `skiff check-log` on files that Apache Kafka has written and compacted, while it runs and after its stop.
SKIFF_SERVER=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)/kafka-node.sh
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"

data=$work/cluster/0/data
says() { matches "$1" "$2" "$("$tools/skiff" check-log "${@:3}" 2>&1; echo "status $?")"; } # NAME REGEX ARGUMENT...

start_cluster 1 --timeout 300 --set transaction.state.log.replication.factor=1 --set transaction.state.log.min.isr=1 \
  --set transaction.state.log.num.partitions=1 --set log.cleaner.backoff.ms=500 --set log.roll.ms=600000 --set log.index.interval.bytes=300
must "a topic" "$tools/admin" "$bootstrap" create whole 1 1
must "and a compacted one" "$tools/admin" "$bootstrap" create table 1 1 cleanup.policy=compact
must "transactions are written" kafka_java "$root/tests/compat/Transactions.java" "$bootstrap" whole table
must "Kafka compacts" await 120 grep -q '^table 0' "$data/cleaner-offset-checkpoint"

mkdir "$work/open" && cp -r "$data"/{whole,table}-0 "$work/open"
options=(--print-data-log --files "$(echo "$work"/open/*/*.{log,index,timeindex,txnindex,snapshot} | tr ' ' ,)")
"$root/tests/compat/kafka-tool.sh" kafka-dump-log "${options[@]}" >"$work/theirs" 2>"$work/theirs.err"
"$tools/skiff" dump-log "${options[@]}" >"$work/ours" 2>"$work/ours.err"
check "dump-log prints what Kafka's tool prints" diff "$work"/{theirs,ours}
for part in 'count: 0 ' 'deleteHorizonMs: OptionalLong\[' 'endTxnMarker: ABORT' 'lastStableOffset: ' '^timestamp: 0 '; do
  check "with '$part'" grep -q "$part" "$work/ours"
done
prints_nothing "and remarks only on gaps" matching -v Non-consecutive "$work/ours.err"
says "check-log finds those files sound" "^partitions 2.*status 0" "$work/open"
says "it sees Kafka's lock" "a running node.*status 1" "$data" --rebuild-indexes

must "Kafka stops" cluster stop
says "its directory is sound" "^partitions 3.*status 0" "$data"
cp -r "$data/whole-0" "$work/before" && rm "$data"/whole-0/*.{index,timeindex}
says "indexes are rebuilt" "rebuilt 4.*status 0" "$data" --rebuild-indexes --index-interval-bytes 300
check "as Kafka wrote them" diff -r "$work/before" "$data/whole-0"
