#!/usr/bin/env bash
# After kill -9 a node reads only the end of its open segment.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/system/log/saved.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "saved indexes are Skiff's"
command -v kcat >/dev/null || skip_all "kcat is not installed"

read_bytes() { node_log 0 | sed -n 's/.* and read \([0-9]*\) bytes of their batches/\1/p' | tail -n 1; }

start_cluster 1 --set log.journal.bytes=0 --set replica.high.watermark.checkpoint.interval.ms=100
save_and_kill
must "the node starts after kill -9" run_as "$skiff"
check "it has read little of its 3 MB" test "$(read_bytes)" -lt 400000
check "and has every record" has_all 3050
((failures == 0))
