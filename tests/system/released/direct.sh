#!/usr/bin/env bash
# Large batches pass by the page cache. A node is killed while its segment ends in padding, and a release and today's node recover that.
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"
. "$root/tests/system/released/saved.sh"
require_features direct-io

segment=$data/saved-0/00000000000000000000.log
count=0
produce_large() { # ACKS
  numbered $((count + 1)) $((count + 3000)) |
    kcat -q -b "$bootstrap" -P -t saved -p 0 -X "acks=$1" -X batch.num.messages=100 -X linger.ms=1000 -X max.in.flight=1 &&
    count=$((count + 3000))
}
restart_new() { cluster stop 0 && run_as "${programs[new]}"; }
is_padded() { (($(stat -c %s "$segment") % 4096 == 0)); }
is_exact() { lacks 'invalid bytes' "${programs[new]}" dump-log --files "$segment"; }
set_checkpoint_ms() { echo "replica.high.watermark.checkpoint.interval.ms=$1" >>"$work/cluster/0/server.properties"; }

configure_roles 1 1 0
echo log.journal.bytes=0 >>"$work/cluster/0/server.properties" # as in saved_index.sh
set_checkpoint_ms 600000
must "the release founds the cluster" run_as "${programs[old]}"
must "a topic" "$tools/admin" "$bootstrap" create saved 1 1
for next in old new; do
  must "$next: today's node takes over" restart_new
  must "$next: 3 MB are acknowledged" produce_large all
  check "$next: a consumer gets them" has_all "$count"
  must "$next: the node starts again, and forgets that consumer" restart_new
  must "$next: 3 MB more" produce_large all
  cluster kill 0
  check "$next: the segment ends in padding" is_padded
  matches "$next: check-log finds only the unclean stop" 'damage 0.* unsettled 1$' "$("${programs[new]}" check-log "$data" 2>&1)"
  check "$next: dump-log reads it" "${programs[new]}" dump-log --files "$segment"
  : >"$work/cluster/0/log"
  must "$next: a node starts" run_as "${programs[$next]}"
  check "$next: and has every record" has_all "$count"
done
check "today's node does not warn of padding" lacks 'what a crash left' node_log 0
must "it starts again" restart_new
must "records with acks=1 follow direct writes" eval 'produce_large all && is_padded && produce_large 1'
check "they go through the page cache" is_exact
set_checkpoint_ms 100
must "with frequent checkpoints" eval 'restart_new && produce_large all'
check "an idle segment loses its padding" await 60 is_exact
check "every record is there" has_all "$count"
((failures == 0))
