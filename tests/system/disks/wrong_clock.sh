#!/usr/bin/env bash
# Three nodes start while their clocks are 30 days behind, the clocks are put right, and retention looks every second: with a retention of a
# week no record goes. Nor does one when the clocks jump 30 days ahead.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the fault is planted in Skiff"
command -v kcat >/dev/null || skip_all "kcat is not installed"
skiff=$root/tests/system/disks/faulty_node.sh

set_clocks() { local i; for i in 0 1 2; do printf '%s' "$1" >"$work/cluster/$i/clock"; done; } # SECONDS-AHEAD
numbers() { kcat -q -b "$bootstrap" -C -e -t kept -o beginning -f '%s\n' | cut -d' ' -f1 | sort -n; }
has_all() { cmp <(seq 1 20000) <(numbers); }
month=$((30 * 24 * 3600))
# Retention has looked at each node when what is kept for a millisecond has gone.
is_empty() { is_silent kcat -q -b "$bootstrap" -C -e -t brief -o beginning; }
await_retention() {
  for i in 0 1 2; do echo "now" | kcat -E -b "$bootstrap" -P -t brief -p "$i"; done
  must "$1" await 20 is_empty
}

must "three nodes are configured" cluster configure --nodes 3 --port 0 --set default.replication.factor=3 --set min.insync.replicas=2 \
  --set log.retention.check.interval.ms=1000 --set log.segment.bytes=1048576
must "they start" cluster start --wait --timeout 60
bootstrap=$(cluster bootstrap)
must "a topic" "$tools/admin" "$bootstrap" create kept 3 3
must "and one that keeps nothing" "$tools/admin" "$bootstrap" create brief 3 3 retention.ms=1
seq 1 20000 | sed "s/\$/ $(printf '%*s' 1000 '' | tr ' ' x)/" | kcat -E -b "$bootstrap" -P -t kept
must "all records are there" has_all
must "the nodes stop" cluster stop
set_clocks "-$month"
must "and start with clocks that are behind" cluster start --wait --timeout 60
set_clocks 0
await_retention "retention has looked, with the right time"
check "no record is gone" has_all
set_clocks "$month"
await_retention "and after a jump ahead"
check "nor now" has_all
check "every node is there" "$probe" ready 3 ${bootstrap//,/ }
