#!/usr/bin/env bash
# Large batches pass by the page cache. A node is killed while its segment ends in padding, and recovers that.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/system/log/saved.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "direct writes are Skiff's"
command -v kcat >/dev/null || skip_all "kcat is not installed"
require_features direct-io

segment=$data/saved-0/00000000000000000000.log
count=0
produce_large() { # ACKS
  numbered $((count + 1)) $((count + 3000)) |
    kcat -q -b "$bootstrap" -P -t saved -p 0 -X "acks=$1" -X batch.num.messages=100 -X linger.ms=1000 -X max.in.flight=1 &&
    count=$((count + 3000))
}
restart_node() { cluster stop 0 && run_as "$skiff"; }
is_padded() { (($(stat -c %s "$segment") % 4096 == 0)); }
is_exact() { lacks 'invalid bytes' "$skiff" dump-log --files "$segment"; }
set_checkpoint_ms() { echo "replica.high.watermark.checkpoint.interval.ms=$1" >>"$work/cluster/0/server.properties"; }

start_cluster 1 --set log.journal.bytes=0 --set replica.high.watermark.checkpoint.interval.ms=600000
must "a topic" "$tools/admin" "$bootstrap" create saved 1 1
must "3 MB are acknowledged" produce_large all
check "a consumer gets them" has_all "$count"
must "the node starts again, and forgets that consumer" restart_node
must "3 MB more" produce_large all
cluster kill 0
check "the segment ends in padding" is_padded
matches "check-log finds only the unclean stop" 'damage 0.* unsettled 1$' "$("$skiff" check-log "$data" 2>&1)"
check "dump-log reads it" "$skiff" dump-log --files "$segment"
must "the node starts" run_as "$skiff"
check "and has every record" has_all "$count"
check "it does not warn of padding" lacks 'what a crash left' node_log 0
must "it starts again" restart_node
must "records with acks=1 follow direct writes" eval 'produce_large all && is_padded && produce_large 1'
check "they go through the page cache" is_exact
set_checkpoint_ms 100
must "with frequent checkpoints" eval 'restart_node && produce_large all'
check "an idle segment loses its padding" await 60 is_exact
check "every record is there" has_all "$count"
((failures == 0))
