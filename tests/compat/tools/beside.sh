#!/usr/bin/env bash
# Skiff's admin tools beside Apache Kafka's, on one cluster of three: the calls are in calls.txt.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
act_like_kafka
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"
for program in kcat python3; do command -v $program >/dev/null || skip_all "$program is not installed"; done

start_cluster 3 --set offsets.topic.num.partitions=2 --set group.initial.rebalance.delay.ms=0 --set auto.leader.rebalance.enable=false \
  --set transaction.state.log.num.partitions=3
controller=$(sed -n 's/^controller.quorum.voters=0@\([^,]*\).*/\1/p' "$work/cluster/0/server.properties")
export PATH=$tools:$PATH B="--bootstrap-server $bootstrap" C="--bootstrap-controller $controller" bootstrap root work skiff
must "a topic" skiff topics $B --create --topic feed --replica-assignment 0:1,1:0
kcat -q -b "$bootstrap" -G live feed >/dev/null 2>&1 &
background+=($!)
must "a group with a member" await 60 shows ' Stable +1$' skiff consumer-groups $B --describe --group live --state

# Changes a setting and so waits, as each of Skiff's tools does, until all brokers know what Kafka's tool has changed.
settle() { skiff configs $B --alter --topic feed --delete-config flush.ms >/dev/null; }
# plan FILE TOPIC REPLICAS
plan() { echo "{\"version\":1,\"partitions\":[{\"topic\":\"$2\",\"partition\":0,\"replicas\":[$3]}]}" >"$1"; }
transact() { "$root/tests/compat/wire_transact.py" "$bootstrap" ledger "$@"; }
export -f transact settle plan await shows cluster
(cd "$work" && "$root/tests/compat/tools/compare.py") || failures=1
