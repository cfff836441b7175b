#!/usr/bin/env bash
# Compacted topics keep their offsets in a backup, and their map, even if the cleaner overtakes the copy.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
. "$root/tests/system/compaction/keyed.sh"

compact() { admin alter "$1" cleanup.policy=compact "${eagerly[@]}" "${@:2}"; }
clean_to() { records_of "$2" | "$1" >"$work/$2" && compact "${@:2}" && await_slowly serves "$2" "$work/$2"; } # FILTER TOPIC [SETTING...]
contents() { for topic in "$@"; do offset_of "$topic" -2 && offset_of "$topic" -1 && read_all "$topic" -J | sed 's/"broker":[0-9]*,//' | sort; done; }

new_cluster 1 --set log.cleaner.backoff.ms=50
must "a topic with tombstones, in all codecs" eval 'admin create table 1 1 && fill_keyed table 20000 && clean_to newest_of_keys table'
must "one with log append times that ends in a gap" eval 'admin create stamped 1 1 message.timestamp.type=LogAppendTime &&
  fill_keyed stamped && send_keyed stamped <<<k0: && clean_to live_records stamped delete.retention.ms=0'
must "one with empty batches" python3 -B "$root/tests/system/compaction/shapes.py" "$bootstrap" holes holes
must "which starts inside a thinned batch" eval 'admin alter holes cleanup.policy=delete && raw trim holes 22'
contents table stamped holes >"$work/before"
must "they are saved" backup "$work/saved"
matches "records are counted, not offsets" "saved table: partitions 1, records $(wc -l <"$work/table")," "$(<"$work/output")"

# The backup has the first key when it is stopped, and not yet the last. Then the first is deleted and the last replaced.
admin create raced 1 1 delete.retention.ms=0
{ echo first:old && seq -f "%g:$(printf %01000d 0)" 8000 && echo last:old; } | send_keyed raced
raw throttle 200000
"$program" backup "$work/overtaken" --topic raced --bootstrap-server "$bootstrap" >"$work/said" 2>&1 &
job=$!
background+=("$job")
must "a slow backup has begun" await 60 test -s "$work/overtaken/records/raced/0"
kill -STOP $job
printf '%s\n' first: last:new | send_keyed raced
check "the cleaner overtakes it" clean_to live_records raced delete.retention.ms=0
raw throttle 0
kill -CONT $job
check "it ends well" wait $job || cat "$work/said"

cluster clean
new_cluster 3 --set log.cleaner.enable=false
must "it is restored" restore "$work/overtaken"
check "with the new value, and without the deleted key" serves raced "$work/raced"

# A follower stands still, so the leader dies with many batches that another follower has, but that are not acknowledged.
raw throttle 100000
"$program" restore "$work/saved" --replication-factor 3 --bootstrap-server "$bootstrap" >"$work/said" 2>&1 &
job=$!
background+=("$job")
stored_by() { cat "$work/cluster/$1"/data/table-0/*.log | wc -c; }
is_ahead() { (($(stored_by "$1") > $(stored_by "$2"))); }
must "the other restore is under way" await 60 eval '(($(stored_by 0) > 0))'
kill -STOP $job
leader=$(leader_of 0 table 0) slow=$(((leader + 1) % 3))
raw throttle 0
cluster pause $slow
kill -CONT $job
await 5 is_ahead $(((leader + 2) % 3)) $slow
cluster kill "$leader"
cluster resume $slow
cluster restart "$leader" --wait
check "it outlives a leader" wait $job || cat "$work/said"
check "starts, ends, offsets, times, keys, values and headers are the same" cmp "$work/before" <(contents table stamped holes)

# What a restore reports as done must be on the disks.
cluster clean
new_cluster 1
must "a topic is restored with flush.policy=os" restore "$work/overtaken" --replication-factor 1 --topic raced --config flush.policy=os
check "it flushes while it is filled" grep -q 'created 1 topic: raced .* flush.policy=node' "$work/cluster/0/log"
check "and has that policy afterwards" await 30 shows 'flush.policy.*\bos\b' "$skiff" topic config raced -b "$bootstrap"
