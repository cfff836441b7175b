#!/usr/bin/env bash
# More busy partitions than file descriptors: while they end their direct writes, when they are read after a crash, and beside many
# connections.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/system/net/crowd.sh"
command -v kcat >/dev/null || skip_all "kcat is not installed"

count_records() { timeout 60 kcat -q -b "$bootstrap" -C -e -t many -X fetch.wait.max.ms=10 -f '\n' | wc -l; }
# After a crash, records can be read once their log is flushed again.
has_records() { [[ $(count_records) == "$1" ]]; } # COUNT
has_no_padding() { [[ -z $(find "$work/cluster/0/data" -path '*/many-*/*.log' -size 4096c) ]]; }
produce_rounds() {
  local _
  for _ in {1..12}; do seq -f '%g:x' 2000 | kcat -q -b "$bootstrap" -P -t many -K : -X acks=all || return 1; done
}

ulimit -n 256
start_cluster 1 --set log.flush.direct.min.bytes=1 --set replica.high.watermark.checkpoint.interval.ms=2000
must "320 partitions" "$tools/admin" "$bootstrap" create many 320 1
must "each takes records again and again" produce_rounds
check "idle logs lose their padding" await 60 has_no_padding
same "all records can be read" 24000 "$(count_records)"
cluster kill 0
must "the node starts again" cluster restart 0 --wait
check "and all can be read again" await 60 has_records 24000
check "no directory went offline" lacks 'taking it offline' node_log 0

# Without a checkpoint, the next start must flush every log.
cluster stop 0
sed -i '/^log.flush.direct.min.bytes=/d; s/^\(replica.high.watermark.checkpoint.interval.ms\)=.*/\1=3600000/' "$work/cluster/0/server.properties"
must "the node starts with rare checkpoints" cluster restart 0 --wait
must "each partition takes more records" produce_rounds
cluster kill 0
must "the node starts after a crash before the checkpoint" cluster restart 0 --wait
check "and has all records" await 60 has_records 48000
check "still no directory went offline" lacks 'taking it offline' node_log 0

# A log with entries in the journal keeps its file open, and the connections leave fewer descriptors than the journal may have.
cluster stop 0
must "the node starts without open segments" cluster restart 0 --wait
files=("/proc/$(node_pid 0)/fd"/*)
address=$(address_of 0)
crowd_start idle idle $((208 - ${#files[@]}))
check "each partition takes records beside many connections" produce_rounds
crowd_end idle
check "all are there" await 60 has_records 72000
check "and no directory went offline beside the connections" lacks 'taking it offline' node_log 0
((failures == 0))
