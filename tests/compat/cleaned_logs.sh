#!/usr/bin/env bash
# Apache Kafka judges Skiff's cleaner: it leaves the same records of the same input, its DumpLogSegments finds no fault in Skiff's files, and
# its broker serves copies of them. The log with markers is written by Kafka, so that both clean the same bytes.
. "$(dirname "${BASH_SOURCE[0]}")/beside_kafka.sh"
. "$root/tests/system/compaction/keyed.sh"

topics=(table holes txn) ours=$work/cluster/0/data theirs=$work/kafka/0/data
on_kafka() { bootstrap=$kafka_bootstrap "$@"; }
on_both() { "$@" && on_kafka "$@"; }
close_segment() { admin alter "$1" segment.ms=1 && await_slowly shows '^segment.ms=1$' admin configs "$1" && send_keyed "$1" <<<end:end; }
make_holes() { python3 -B "$root/tests/system/compaction/shapes.py" "$bootstrap" holes holes kafka; }
replace_files() { find "$1" -type f ! -name partition.metadata ! -name 'journal-*' -delete && cp -n "${@:2}" "$1"; } # DIRECTORY FILE...
uncommitted=(-X isolation.level=read_uncommitted)

# A producer is killed in its transaction, which its successor aborts.
write_transactions() {
  keyed_lines 1 300 200 | send_keyed txn -X transactional.id=one -m 60 || return
  mkfifo "$work/input"
  kcat -q -b "$bootstrap" -P -p 0 -K: -t txn -X transactional.id=one -m 60 <"$work/input" &
  background+=("$!")
  { seq -f k%g:aborted 2000 && await_slowly shows aborted records_of txn "${uncommitted[@]}" >&2 && kill -KILL $!; } >"$work/input" || return
  keyed_lines 2 300 200 | send_keyed txn -X transactional.id=one -m 60 -z lz4
}

start_cluster 1 --set log.cleaner.backoff.ms=100
must "Kafka starts" kafka start 1 --set log.cleaner.backoff.ms=100 --set transaction.state.log.num.partitions=1
kafka_bootstrap=$(kafka bootstrap)
for topic in table txn; do must "topic $topic" on_both admin create $topic 1 1 segment.bytes=1048576; done
must "both get the same records, in all codecs" eval 'on_both fill_keyed table 30000 && on_both close_segment table'
must "Kafka gets committed and aborted transactions" eval 'on_kafka write_transactions && on_kafka close_segment txn'
must "Skiff gets a copy of that log" eval 'send_keyed txn <<<a:b && cluster stop 0 && replace_files "$ours/txn-0" "$theirs"/txn-0/*.log &&
  cluster restart 0 --wait'

# ---- the same input --------------------------------------------------------------------------------------------------
records_of table | newest_of_keys >"$work/table"
on_kafka records_of txn | newest_of_keys >"$work/txn"
for topic in table txn; do
  must "$topic is to be compacted" on_both admin alter $topic cleanup.policy=compact min.cleanable.dirty.ratio=0 segment.bytes=1048576
  check "Skiff leaves the newest committed record of each key" await_slowly serves $topic "$work/$topic" "${uncommitted[@]}"
done
must "both remove tombstones, and leave empty batches" on_both make_holes
records_of holes >"$work/holes"
for topic in "${topics[@]}"; do
  cut -d' ' -f1-4 "$work/$topic" >"$work/timeless"
  check "Kafka leaves the same $(wc -l <"$work/timeless") records of $topic" \
    on_kafka await_slowly serves "$topic" "$work/timeless" -f '%o %k %s (%h)\n' "${uncommitted[@]}"
  must "and has a topic for a copy" on_kafka eval "admin create copy-$topic 1 1 && send_keyed copy-$topic <<<a:b"
done
by_time() { awk 'NR % 2000 == 1 { print $5 }' "$work/table" | xargs -I{} kcat -b "$bootstrap" -Q -t "$1:0:{}" | cut -d' ' -f2-; }
found=$(by_time table)
must "both stop" eval 'cluster stop && kafka stop'

# ---- DumpLogSegments -------------------------------------------------------------------------------------------------
files=$(find "$ours"/{table,holes,txn}-? -size +0 \( -name '*.log' -o -name '0*index' \) | sort | paste -sd,)
"$root/tests/compat/kafka-tool.sh" kafka-dump-log --deep-iteration --files "$files" >"$work/dump" 2>&1
same "DumpLogSegments reads segments and indexes" 0 $?
prints_nothing "it reports only the gaps" matching -vE -e '^(Dumping|Log starting offset:|baseOffset: .* isvalid: true|\| offset: )' \
  -e '^(offset: [0-9]+ position|timestamp: [0-9]+ offset): [0-9]+$' -e '^Non-consecutive offsets in|^ +-?[0-9]+ is followed by [0-9]+$' "$work/dump"
for seen in ' count: 0 ' 'deleteHorizonMs: OptionalLong\[' 'endTxnMarker: '{COMMIT,ABORT} 'compresscodec: '{none,gzip,snappy,lz4,zstd} '^offset: ' '^timestamp: '; do
  check "it has seen '$seen'" grep -q "$seen" "$work/dump"
done

# ---- a broker on the copies ------------------------------------------------------------------------------------------
for topic in "${topics[@]}"; do replace_files "$theirs/copy-$topic-0" "$ours/$topic-0"/*; done
must "Kafka starts on Skiff's files" kafka restart 0 --wait --timeout 120
for topic in "${topics[@]}"; do check "it serves the same records of $topic" on_kafka await_slowly serves "copy-$topic" "$work/$topic"; done
same "and finds the same offsets by time" "${found:-some}" "$(on_kafka by_time copy-table)"
check "it has found nothing corrupt" lacks '[Cc]orrupt|invalid messages' cat "$work/kafka/0/log"
