#!/usr/bin/env bash
# Nodes with several shards (docs/operate/production.md). While transactions run,
# a cluster gets shards node by node, loses each node, and gives the shards up again. In the end everything is counted.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "only Skiff has shards"
command -v kcat >/dev/null || skip_all "kcat is missing"
export ASAN_OPTIONS=detect_leaks=1:abort_on_error=0 UBSAN_OPTIONS=print_stacktrace=1
. "$root/tests/system/transactions/bank.sh"

want_shards() { sed -i '/^num.shards=/d' "$work/cluster/$1/server.properties" && echo "num.shards=$2" >>"$work/cluster/$1/server.properties"; }
page_of() { "$tools/scrape" "$(http_of "$1")" /metrics; }
has_shards() { shows "^skiff_broker_shards $2\$" page_of "$1"; } # NODE COUNT
is_back() { await 60 is_in_sync "$(address_of "$1")" && await 20 has_shards "$1" "$2" && both_commit; } # NODE COUNT
restart_with() { # NODE COUNT
  want_shards "$1" "$2"
  must "node $1 stops" cluster stop "$1"
  must "node $1 starts with num.shards=$2" cluster restart "$1" --wait
  must "it has them, is in sync, and both clients commit" is_back "$1" "$2"
}
count_lags() { for node in 0 1 2; do page_of $node; done | grep -c '^skiff_group_lag{.*topic="ledger"'; }
has_all_lags() { (($(count_lags) == 3)); }
complaints() { matching -hE -A40 '(ERROR|WARNING): (Address|Leak|Thread)Sanitizer|runtime error:' "$work"/cluster/*/log | head -80; }

start_cluster 3 --set transaction.state.log.num.partitions=3 --set offsets.topic.num.partitions=3 --set admin.http.listener=127.0.0.1:0
create_topics
launch bank only
launch copy only
must "both commit" both_commit
restart_with 0 3
restart_with 1 2
restart_with 2 8
check "a node counts the partitions of all its shards" shows '^skiff_replicas 12$' page_of 2
check "lags are there for the partitions of all shards" await 20 has_all_lags
check "the doctor reads the cluster" shows 'controller' "$skiff" doctor --bootstrap-server "$bootstrap"

for node in 0 1; do
  shards=$((3 - node))
  want_shards $node 1
  must "node $node is killed" cluster kill $node
  must "both commit without it" both_commit
  must "node $node is started again" cluster restart $node
  must "it keeps its $shards shards" is_back $node $shards
  check "and says why" shows "num.shards is 1, but this node continues with $shards, because .* was not stopped cleanly" node_log $node
done
restart_with 0 1
stop_and_count
kill "${pid[copy]}"
must "all end" cluster stop

data_of() { sed -n 's/^log.dirs=//p' "$work/cluster/$1/server.properties"; }
prints_nothing "a node with one shard again has no folders of others" find "$(data_of 0)" -name 'shard*'
check "check-log reads the folders of all shards" shows "^partitions $(find "$(data_of 2)" -name partition.metadata | wc -l)," "$skiff" check-log "$(data_of 2)"
prints_nothing "no sanitizer found a fault or a leak" complaints
