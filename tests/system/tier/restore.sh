#!/usr/bin/env bash
# Three nodes and their disks are lost, and a new cluster is made from the object store alone.
# restore_s3.sh sources this file with another store, and its own versions of the three functions.
. "$(dirname "${BASH_SOURCE[0]}")/../backup/lib.sh"
. "$root/tests/system/compaction/keyed.sh"

if ! declare -F open_store >/dev/null; then
  open_store() { mkdir "$work/store" && url=file://$work/store store_settings=() store_options=(); }
  before_the_loss() { :; }
  after_the_loss() {
    local topic
    cp -r "$work/store" "$work/partial"
    topic=$(grep -l codecs "$work"/partial/*/topics/*/topic) && rm -r "${topic%/topic}/1"
    refuses "a store that lacks a whole partition" "lost all segments and the manifest of codecs-1" "$program" restore --verify "file://$work/partial"
  }
fi
tiered_cluster() {
  new_cluster 3 --set remote.log.storage.system.enable=true --set "remote.log.storage.url=$url" "${store_settings[@]}" \
    --set remote.log.manager.task.interval.ms=100 --set log.retention.check.interval.ms=100 --set log.cleaner.backoff.ms=50 \
    --set transaction.state.log.num.partitions=1 --set log.segment.delete.delay.ms=0
}
from_store() { restore "$url" "${store_options[@]}" "$@"; }
store_lists() { await_slowly shows "$1" from_store --verify "${@:2}"; } # REGULAR-EXPRESSION [OPTION...]
segments_of() { find "$work/cluster/0/data" -path "*/$1-0/*.log" -printf '%f\n' | sort | sed 's/^0*\(.*.\)\.log$/\1/'; } # their offsets
contents() { # TOPIC [OPTION...]
  echo "$1 starts at $(offset_of "$1" -2)"
  admin configs "$1"
  read_all "$@" -J | sed 's/"broker":[0-9]*,//' | LC_ALL=C sort
}
has_ends() { [[ $(for topic in codecs table ledger trimmed; do offset_of $topic -1; done | xargs) == "$1" ]]; }

# Idle segments close soon, so the store gets all records of these topics.
prompt=(remote.storage.enable=true segment.ms=200)
fill() (
  set -e
  admin create codecs 2 3 "${prompt[@]}"
  for codec in none gzip snappy lz4 zstd; do
    seq 200 | sed "s/.*/key &:record & in $codec/" | send codecs -K: -z "$codec" -H "codec=$codec" -X batch.num.messages=20
  done
  admin create table 1 3 "${prompt[@]}" cleanup.policy=compact min.compaction.lag.ms=3600000
  fill_keyed table
  admin create ledger 1 3 "${prompt[@]}" message.timestamp.type=LogAppendTime
  seq 50 | send ledger -X transactional.id=committer
  raw begin ledger
  seq 20 | send ledger -X transactional.id=committer
  raw fence
  send ledger <<<plain
  admin create trimmed 1 2 min.insync.replicas=1 "${prompt[@]}"
  seq 100 | send trimmed -X linger.ms=100
  admin create idle 2 3 remote.storage.enable=true
  admin create twin 1 3 "${prompt[@]}"
  send twin <<<old
  admin create gone 1 3 "${prompt[@]}"
  send gone <<<old
  admin create untiered 1 3
  # Most of this topic is only in the store, and its open segment only on the brokers.
  admin create large 1 3 remote.storage.enable=true segment.bytes=1048576 local.retention.bytes=1000
  seq -f "%01000g" 6500 | send large -X batch.size=100000
)

open_store
tiered_cluster
fill
same "a cluster is filled" 0 $? || exit
must "the store has the table as it was written" store_lists "checked table: partitions 1, records 3000," --topic table
must "and the topics that will be deleted" eval 'store_lists "twin: partitions 1, records 1," --topic twin && store_lists "gone: .* records 1," --topic gone'
refuses "the cluster that writes the store is no target" "restore into a cluster with a new id" from_store --topic gone

records_of table | newest_of_keys >"$work/table"
stored_end=$(segments_of large | tail -n 1)
change() (
  set -e
  admin alter table "${prompt[@]}" cleanup.policy=compact "${eagerly[@]}"
  raw trim trimmed 42
  admin delete gone
  admin delete twin
  admin create twin 1 3 "${prompt[@]}"
  printf '%s\n' new newer | send twin
  admin alter codecs "${prompt[@]}" max.message.bytes=500 compression.type=gzip
  admin partitions codecs 3
  raw commit "other group" trimmed 50 größe
  raw commit readers untiered 0 ""
  raw commit readers ledger 7 "a note"
  raw commit readers large 6500 ahead
)
change
same "it compacts, deletes and commits" 0 $? || exit
must "the table is compacted" await_slowly serves table "$work/table"
for line in "codecs: partitions 3, records 1000," "table: partitions 1, records $(wc -l <"$work/table")," "ledger: partitions 1, records 71," \
  "trimmed: partitions 1, records 58, .* groups 1" "idle: partitions 2, records 0," "twin: partitions 1, records 2," \
  "large: partitions 1, records $stored_end, .* groups 1"; do
  must "the store follows: ${line%%:*}" store_lists "checked $line" --topic "${line%%:*}"
done
must "the store follows: gone" await_slowly lacks "checked gone" from_store --verify

if [[ $url == file:* ]]; then
  described() { find "$work/store" -name topic -printf '%p %i %T@\n' | sort; }
  before=$(described)
  for offset in 6501 6502; do
    raw commit readers large $offset ahead
    must "a later commit reaches the store" store_lists "by up to $((offset - stored_end))\$" --topic large
  done
  same "topics that have not changed are not written again" "$before" "$(described)"
fi

for topic in codecs table ledger trimmed idle twin; do contents $topic; done >"$work/before"
contents large -c "$stored_end" >>"$work/before"
ends=$(for topic in codecs table ledger trimmed; do offset_of $topic -1; done | xargs)
old_id=$(from_store --verify --topic idle | sed -n 's/^The store of cluster \([^.]*\)\..*/\1/p')
before_the_loss
for node in 0 1 2; do cluster kill $node; done
must "all nodes are killed, and their disks deleted" cluster clean
after_the_loss

# ---- a new cluster, on the same store --------------------------------------------------------------------------------
tiered_cluster
refuses "records that would expire" "--let-expire.*Nothing was restored" from_store --topic ledger \
  --config retention.ms=1 --config retention.by.arrival=false
said=$(from_store --cluster-id "$old_id" --topic '[c-i]*' --topic ledger --topic 't*' 2>&1)
must "it is restored" test $? = 0
matches "with a warning about transactions" 'a transaction may be there only in part' "$said"
matches "and one about groups" 'past input whose output is missing' "$said"
same "with the tiered topics that existed" "codecs idle ledger table trimmed twin" "$(topics | xargs)"

raw throttle 500000
"$program" restore "$url" "${store_options[@]}" --cluster-id "$old_id" --topic large --bootstrap-server "$bootstrap" >"$work/said" 2>&1 &
job=$!
background+=("$job")
has_closed_segment() { (($(segments_of large | tail -n 1) > 0)); }
has_dropped_segment() { (($(segments_of large | head -n 1) > 0)); }
must "the large topic is under way" await 60 has_closed_segment
kill -STOP $job
check "it has its temporary settings" shows '^retention.ms=-1$' admin configs large
check "and the brokers already leave its records to the store" await 60 has_dropped_segment
raw throttle 0
kill -CONT $job
must "it is restored, too" wait $job
matches "with a note" "note: large: group readers had read more than the store has" "$(<"$work/said")"

for topic in codecs table ledger trimmed idle twin large; do contents $topic -X isolation.level=read_uncommitted; done >"$work/after"
check "settings and committed records are as before" cmp "$work/before" "$work/after"
check "and so are the ends" has_ends "$ends"
same "only the open segment is lost" "$stored_end" "$(offset_of large -1)"
same "groups have their offsets, at most the end" "large 0 $stored_end -1 ahead ledger 0 7 -1 a note trimmed 0 50 -1 größe" \
  "$({ raw committed readers && raw committed "other group"; } | xargs)"
same "topics have at least the default number of replicas" "3 3" "$(for topic in trimmed table; do kcat -b "$bootstrap" -L -J -t $topic | python3 -c \
  'import json, sys; print(len(json.load(sys.stdin)["topics"][0]["partitions"][0]["replicas"]))'; done | xargs)"

refuses "the store has two clusters now" "2 clusters: choose with --cluster-id" from_store --verify
new_id=$(from_store --verify 2>&1 | sed -n 's/.* among //p' | tr -d , | xargs -n 1 | grep -vxF -- "$old_id")
check "the new one has tiered the table again" store_lists "checked table: partitions 1, records $(wc -l <"$work/table")," --cluster-id "$new_id" --topic table
