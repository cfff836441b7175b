#!/usr/bin/env bash
# `skiff check-log` on the files of a node that runs, has crashed and has stopped, and on copies with one fault each.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "it is about Skiff's files"
command -v kcat >/dev/null || skip_all "kcat is not installed"

data=$work/cluster/0/data copy=$work/copy
first=$copy/events-0/00000000000000000000
says() { matches "$1" "$2" "$("$skiff" check-log "${@:3}" 2>&1; echo "status $?")"; } # NAME REGEX ARGUMENT...
fresh() { rm -rf "$copy" && cp -r "$data" "$copy" && segments=("$copy"/events-0/*.log); }
flip() { # FILE POSITION: the lowest bit
  printf "\\$(printf %o $(($(od -An -tu1 -j "$2" -N1 "$1") ^ 1)))" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}
sums() { find "$copy" -type f -exec cksum {} + | sort; }

start_cluster 1 --set log.journal.bytes=1048576
must "a topic" "$tools/admin" "$bootstrap" create events 1 1 segment.bytes=1048576
seq -f '%01000g' 3500 | kcat -b "$bootstrap" -P -t events -X batch.num.messages=10 -X enable.idempotence=true

# ---- a node that has not stopped ----
says "a running node is told" "^unsettled: $data: a running node.*segments 4.*damage 0, index 0.*status 3" "$data"
says "nothing is written beside it" "nothing is rebuilt.*a running node.*status 1" "$data" --rebuild-indexes
says "nor in one of its partitions" "nothing is rebuilt.*a running node.*status 1" "$data/events-0/" --rebuild-indexes
must "the node is killed" cluster kill 0
fresh && head -c 100 "$first.log" >>"${segments[3]}" && rm "$first.index"
says "after a crash a torn end is no damage" "has crashed.*skiff.journal.*unsettled: ${segments[3]}, .*offset 3500.*damage 0" "$copy"
says "and nothing is rebuilt" "nothing is rebuilt.*skiff.journal.*status 1" "$copy" --rebuild-indexes
check "not even a missing index" test ! -e "$first.index"
must "it starts" cluster restart 0 --wait
must "and stops" cluster stop
says "a stopped node is sound" "^partitions 1, segments 4, .*status 0" "$data"
check "dump-log takes all files of a partition" shows '"type":"epoch".*"leaderEpoch":0,"startOffset":0' "$skiff" dump-log --json --files "$data"/events-0/*

# ---- segments ----
fresh
read -r offset position < <("$skiff" dump-log --files "$first.log" | sed -n '8s/^baseOffset: \([0-9]*\) .* position: \([0-9]*\) .*/\1 \2/p')
while read -r field at text; do
  fresh && flip "$first.log" $((position + at))
  says "a bit of the $field" "^damage: $first.log, position $position, offset $offset: .*$text.*damage 1, index 0.*status 1" "$copy"
done <<'FIELDS'
offset  0   cannot be in this segment
offset  5   compaction does not explain
length  8   longer than the rest
length  11  CRC is wrong; good batches go on
epoch   15  leader epoch 1, but
magic   16  no batch of format 2
records 500 CRC is wrong; good batches go on
FIELDS
says "as JSON" "^.\"type\":\"damage\",\"file\":\"$first.log\",\"position\":$position,\"offset\":$offset,.*\"summary\".*\"damage\":1," "$copy" --json
flip "$first.log" 900000 && before=$(sums)
says "a second fault is found, too" "damage 2, .*status 1" "$copy" --rebuild-indexes
same "and damage is left as it is" "$before" "$(sums)"
fresh && rm "${segments[1]}"
says "a missing segment" "^damage: ${segments[2]}, position 0.*gap.*damage 1," "$copy"
fresh && rm "${segments[3]}"
says "a missing last segment" "below offset 3500 had been flushed.*damage 1," "$copy/events-0"
fresh && rm -r "$copy/events-0"
says "a missing partition" "^damage: $copy/events-0: it is missing.*below offset 3500.*damage 1,.*status 1" "$copy"
fresh && printf '0\n2\nevents 0 3500\nevents~deleted~dJz5obQdTUmCRT8oa07yGQ 0 3500\n' >"$copy/recovery-point-offset-checkpoint"
says "but not the second name of one that is being deleted" "damage 0,.*status 0" "$copy"
fresh && truncate -s -7 "${segments[3]}"
says "half a batch" "^damage: ${segments[3]}.*damage 1," "$copy"
for file in 00000000000000003500.snapshot leader-epoch-checkpoint partition.metadata; do
  fresh && flip "$copy/events-0/$file" 2
  says "a bit of $file" "^damage: $copy/events-0/$file.*damage 1," "$copy"
done
fresh && touch "$first.log.swap" && rm "$first.index"
says "an unfinished swap" "swap of segments is unfinished.*status 3" "$copy"
says "is left alone" "swap of segments is unfinished.*status 1" "$copy" --rebuild-indexes

# ---- indexes ----
while read -r suffix harm argument; do
  # shellcheck disable=SC2086
  fresh && $harm "$first.$suffix" $argument
  says ".$suffix after $harm $argument" "^index: $first.$suffix.*damage 0, index 1.*status 1" "$copy"
  says "is rebuilt" "^rebuilt: $first.$suffix.*status 0" "$copy" --rebuild-indexes
  check "as the node wrote it" diff -r "$data" "$copy"
done <<'HARMS'
index     rm
index     flip 16
index     flip 23
index     truncate -s -3
index     truncate -s +80
timeindex flip 7
timeindex flip 9
timeindex truncate -s -12
HARMS
fresh && truncate -s +2400 "${segments[3]%log}"{index,timeindex}
says "zeros behind the indexes of the open segment are Kafka's way" "status 0" "$copy"

# ---- a compacted log ----
echo log.cleaner.backoff.ms=100 >>"$work/cluster/0/server.properties"
must "the node starts again" cluster start --wait
must "a compacted topic" "$tools/admin" "$bootstrap" create table 1 1 segment.bytes=1048576 cleanup.policy=compact
seq 2500 | awk '{ printf "%d:%01000d\n", $1 % 100 ? $1 % 7 : $1, $1 }' | kcat -b "$bootstrap" -P -K: -t table -X batch.num.messages=10
is_compacted() { (($(stat -c %s "$data/table-0/00000000000000000000.log") < 500000)); }
must "is compacted" await 60 is_compacted
must "the node stops again" cluster stop
says "its gaps are sound" "^partitions 1.*status 0" "$data/table-0"
rm "$data"/table-0/compacted-*
says "but only with the mark of compaction" "compaction does not explain.*status 1" "$data/table-0"

# ---- other input ----
mkdir "$work/logs"
says "a directory without logs" "no partitions and no segments.*status 1" "$work/logs"
must "logs with all kinds of batches" "$tools/write-log" "$work/logs"
says "are sound" "^partitions 3.*status 0" "$work/logs"
says "a file" "Not a directory; name an entry of log.dirs.*status 1" "$first.log"
says "no directory" "name a log directory.*status 2" --json
