#!/usr/bin/env bash
# A producer dies in a transaction, and the coordinators lose their state. The leader finds the hanging transaction, names it and aborts
# it. A transaction that is merely slow stays open meanwhile, and commits.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
command -v kcat >/dev/null || skip_all "kcat is not installed"
command -v curl >/dev/null || skip_all "curl is not installed"

records() { kcat -q -b "$bootstrap" -C -e -t "$1" -X "isolation.level=read_$2" -X fetch.wait.max.ms=20; } # TOPIC ISOLATION
has_records() { [[ -n $(records "$@") ]]; }
all_logs() { for node in 0 1 2; do node_log "$node"; done; }
total() { # METRIC
  local node address
  for node in 0 1 2; do
    address=$(http_of "$node")
    curl -s "http://${address:?node $node serves no HTTP}/metrics"
  done | awk -v name="$1" '$1 == name { n += $2 } END { print n }'
}
# kcat commits when its input ends, which is descriptor 8. Sets `producer`.
open_transaction() { # TOPIC
  must "topic $1" "$tools/admin" "$bootstrap" create "$1" 1 3
  mkfifo "$work/$1"
  kcat -q -b "$bootstrap" -P -t "$1" -X "transactional.id=$1" -X transaction.timeout.ms=600000 <"$work/$1" 2>"$work/$1.log" &
  producer=$!
  exec 8>"$work/$1"
  seq 2000 >&8
  must "a transaction is open in $1" await 60 has_records "$1" uncommitted
}

start_cluster 3 --set admin.http.listener=127.0.0.1:0 --set transaction.state.log.num.partitions=6 --set transaction.hanging.grace.ms=2000 \
  --set delete.internal.topic.enable=true
open_transaction lost
{ kill -9 "$producer" && wait "$producer"; } 2>/dev/null
exec 8>&-
must "a plain record follows it" kcat -q -b "$bootstrap" -P -t lost <<<behind
must "the coordinators lose their state" "$tools/admin" "$bootstrap" delete __transaction_state
prints_nothing "consumers wait for the transaction" records lost committed

open_transaction slow
check "the leader names it" await 60 shows "lost-0: the transaction of producer [0-9]+ at offset 0, .* hangs.* --start-offset 0" all_logs
check "the leader aborts it" await 60 shows "lost-0: aborted the hanging transaction" all_logs
same "consumers go on, without its records" behind "$(records lost committed)"
same "the abort is counted" 1 "$(total skiff_transactions_hanging_aborted_total)"
same "nothing hangs any more" 0 "$(total skiff_transactions_hanging)"
check "the slow transaction is not named" lacks "slow-0: .*transaction" all_logs
exec 8>&-
wait "$producer"
same "it commits" 0 $?
must "its records arrive" await 60 has_records slow committed
same "all of them" 2000 "$(records slow committed | wc -l)"
