#!/usr/bin/env bash
# More busy partitions than file descriptors: while they end their direct writes, and when they are read after a crash.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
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
((failures == 0))
