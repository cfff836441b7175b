#!/usr/bin/env bash
# One node with one copy of each record. Its segment file loses what only the journal had made durable: by a power cut, made by hand, and
# by flushes that fail.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the journal is Skiff's"
command -v kcat >/dev/null || skip_all "kcat is not installed"
skiff=$root/tests/system/disks/faulty_node.sh
data=$work/cluster/0/data
segment=$data/kept-0/00000000000000000000.log
count=0

produce() { seq $((count + 1)) $((count + $1)) | kcat -q -b "$bootstrap" -P -t kept -p 0 -X acks=all && count=$((count + $1)); }
has_all() { cmp <(seq "$count") <(kcat -q -b "$bootstrap" -C -e -t kept -p 0 -X fetch.wait.max.ms=10); }
# The first flush after a start commits the file, unless the disk is so slow that the file was committed ahead.
fill_journal() { produce 1 && flushed=$(stat -c %s "$segment") && produce 100; }
# A deletion is followed by checkpoints, and with them by a sweep.
cause_sweep() { "$tools/admin" "$bootstrap" create passing 1 1 && "$tools/admin" "$bootstrap" delete passing; }
has_ended() { [[ $(cluster status) == *"node 0  down"* ]]; }
writes_durably() {
  local fd
  fd=$(find "/proc/$(node_pid 0)/fd" -lname "*/skiff.journal" -printf %f)
  (($(awk '$1 == "flags:" { print $2 }' "/proc/$(node_pid 0)/fdinfo/$fd") & 010000))
}

start_cluster 1 --set replica.high.watermark.checkpoint.interval.ms=3600000
must "a topic" "$tools/admin" "$bootstrap" create kept 1 1
check "the journal is open with O_DSYNC" writes_durably
must "records are acknowledged" fill_journal
must "the node is killed" cluster kill 0
lost=$(($(stat -c %s "$segment") - flushed))
truncate -s "$flushed" "$segment"
must "the file has lost all that was not flushed; the node starts" cluster restart 0 --wait
check "it says what it took from the journal" shows "the journal had [0-9]* bytes of records, of which the logs lacked $lost\$" node_log 0
check "every record is there" has_all

must "more are acknowledged" fill_journal
if dd if="$segment" of=/dev/null iflag=direct bs=4096 count=1 2>/dev/null; then
  dd if=/dev/zero of="$segment" bs=1 seek="$flushed" count=300 conv=notrunc 2>/dev/null
  echo "fdatasync 5 kept-0/$(basename "$segment") once" >"$work/cluster/0/fault"
  must "one flush of the file fails, and loses bytes" cause_sweep
  check "the node repairs the file" await 20 shows "repaired from the journal and read back" node_log 0
  check "and goes on" produce 10
  must "it stops" cluster stop
  rm "$data/skiff.journal"
  must "after a clean stop it needs no journal" cluster restart 0 --wait
  check "every record is in the file" has_all
else
  skip "a failed flush is repaired" "this file system cannot read past the page cache; $(why_lacking direct-io)"
fi

must "still more are acknowledged" fill_journal
echo "fdatasync 5 kept-0/$(basename "$segment")" >"$work/cluster/0/fault"
cause_sweep >/dev/null 2>&1 &
background+=($!)
must "every flush of the file fails: the node ends" await 20 has_ended
rm "$work/cluster/0/fault"
truncate -s -100 "$segment"
must "with a sound disk it starts" cluster restart 0 --wait
check "and has lost nothing" has_all
