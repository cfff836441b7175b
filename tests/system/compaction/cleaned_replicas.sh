#!/usr/bin/env bash
# Three nodes clean a topic while it is written, replicated and read, while they are killed, and while one is filled anew. A consumer's map is
# always that of the full history. One idempotent producer writes at a time, so line N of the history has offset N - 1.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

codecs=(none gzip snappy lz4 zstd) round=0
write_round() { # TOPIC
  round=$((round + 1))
  keyed_lines $round 500 1000 >"$work/$1.round"
  cat "$work/$1.round" >>"$work/$1"
  send_keyed "$1" -z "${codecs[round % 5]}" -l "$work/$1.round"
}
history_of() { awk -F: '{ print NR - 1, $1, $2 == "" ? "NULL" : $2 }' "$work/$1"; }
read_plain() { records_of "$1" -f '%o %k %s\n'; }
map_is_right() {
  read_plain busy >"$work/read" && [[ -s $work/read ]] && sort -cnu "$work/read" || return
  diff <(history_of busy | head -n $(($(tail -n 1 "$work/read" | cut -d' ' -f1) + 1)) | live_records) <(live_records <"$work/read")
}
until_told() { until [[ -e $work/enough ]]; do "$@" || return; sleep 0.1; done; }
is_in_sync() { shows '"under_replicated_partitions":0,"offline_partitions":0' tool node list --json; }
come_back() { cluster restart "$1" && await 60 "$probe" ready 3 ${bootstrap//,/ } && await_slowly is_in_sync; }
has_cleaned() { (($(cleanings_of "$1" busy) >= $2)); }
cleans_on() { await_slowly has_cleaned "$1" $(($(cleanings_of "$1" busy) + 2)); }
is_left() { diff <(history_of "$1" | "$2") <(read_plain "$1") | head; } # TOPIC FILTER
lead_from() { # NODE TOPIC
  echo "{\"version\":1,\"partitions\":[{\"topic\":\"$2\",\"partition\":0,\"replicas\":[$1,$((($1 + 1) % 3)),$((($1 + 2) % 3))]}]}" >"$work/plan"
  tool reassign-partitions --execute --reassignment-json-file "$work/plan"
  tool leader-election --election-type preferred --topic "$2" --partition 0
  [[ $(leader_of "$1" "$2" 0) == "$1" ]]
}

start_cleaning_cluster 3 --set replica.fetch.backoff.ms=100
must "a topic that keeps its tombstones" admin create busy 1 3 cleanup.policy=compact "${eagerly[@]}"
must "and one that does not" admin create purged 1 3 cleanup.policy=compact delete.retention.ms=0 "${eagerly[@]}"
echo lasting:value >"$work/purged"
must "its first batch will stay whole" send_keyed purged -l "$work/purged"
must "both have records" eval 'write_round busy && write_round purged'
check "tombstones go" await_slowly is_left purged live_records
until_told write_round busy >"$work/writer" 2>&1 &
writer=$!
until_told map_is_right >"$work/reader" 2>&1 &
reader=$!
background+=("$writer" "$reader")

victim=$(leader_of 0 busy 0) other=$(((victim + 1) % 3))
must "the leader cleans" cleans_on "$victim"
must "it is killed" cluster kill "$victim"
must "keys are deleted while it is away" write_round purged
check "the others keep these tombstones for it" await_slowly metric_is $other waiting_partitions '== 1'
must "it comes back" come_back "$victim"
must "and cleans again" cleans_on "$victim"
check "now the tombstones go" await_slowly is_left purged live_records

victim=$((($(leader_of 0 busy 0) + 1) % 3))
must "a follower is killed" cluster kill $victim
rm -r "$work/cluster/$victim/data"
must "it comes back with an empty disk, and copies the cleaned logs" come_back $victim
must "and cleans them" cleans_on $victim
touch "$work/enough"
check "the producer had no error" wait $writer || cat "$work/writer"
check "each map that was read meanwhile is that of the history" wait $reader || head "$work/reader"

for node in 0 1 2; do
  must "node $node leads" await_slowly eval "lead_from $node busy && lead_from $node purged"
  check "it has the newest record of each key, and no other" await_slowly is_left busy newest_of_keys
  check "and no deleted key is back" await_slowly is_left purged live_records
done
prints_nothing "the empty node has set nothing aside" strays
check "no node took a gap for damage" lacks 'damaged|cannot be compacted' cat "$work"/cluster/*/log
