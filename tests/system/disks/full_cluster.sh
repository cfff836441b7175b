#!/usr/bin/env bash
# Three nodes on small volumes that fill together, metadata log included: producers are told why and wait without losing or doubling a
# record, everybody reads, topics can be deleted, old records go, the nodes start again, also without a single free byte, and then records
# are taken as before.
. "$(dirname "${BASH_SOURCE[0]}")/volumes.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "it is about Skiff's disks"
command -v kcat >/dev/null || skip_all "kcat is not installed"

admin() { "$tools/admin" "$bootstrap" "$@"; }
records() { seq "$1" "$2" | sed "s/\$/ $(printf '%*s' "$3" '' | tr ' ' x)/"; } # FROM TO SIZE
# What clients do by default, but for the times: a request that is not answered within 2 s may have been carried out.
produce() { # TOPIC FROM TO SIZE
  records "$2" "$3" "$4" | kcat -E -b "$bootstrap" -P -t "$1" -X enable.idempotence=true -X request.timeout.ms=2000 -X message.timeout.ms=60000
}
numbers() { kcat -q -b "$bootstrap" -C -e -t "$1" -o beginning -f '%s\n' | cut -d' ' -f1 | sort -n; }
has_all() { # TOPIC LAST: each once
  numbers "$1" >"$work/numbers"
  diff <(seq 1 "$2") "$work/numbers" | head -n 20
  cmp <(seq 1 "$2") "$work/numbers"
}
is_full() { [[ $(node_log "$1" | grep -E 'is full and takes no records|has space again' | tail -n 1) == *"is full"* ]]; } # NODE
count_full() { local i n=0; for i in 0 1 2; do ! is_full "$i" || n=$((n + 1)); done; echo "$n"; }
# When two are, nobody takes records, and the third may keep its last bytes.
are_full() { (($(count_full) >= 2)); }
have_space() { (($(count_full) == 0)); }
are_up() { "$probe" ready 3 ${bootstrap//,/ }; }

must "three nodes are configured" cluster configure --nodes 3 --port 0 --set default.replication.factor=3 --set min.insync.replicas=2 \
  --set offsets.topic.num.partitions=1 --set log.retention.check.interval.ms=1000
for i in 0 1 2; do must "a volume of 64 MiB for node $i" give_volume "$i" 64m; done
must "they start" cluster start --wait --timeout 60
bootstrap=$(cluster bootstrap)

must "a topic that takes most of the space" admin create filler 3 3
must "and one that matters" admin create orders 6 3
must "the first is filled" produce filler 1 4000 10000

produce orders 1 20000 1000 >"$work/producer" 2>&1 &
producer=$!
background+=("$producer")
must "the volumes are full" await 60 are_full
sleep 5 # longer than a request may take
check "the producer waits" kill -0 "$producer"
check "all nodes are up" are_up
check "what was acknowledged can be read" has_all filler 4000
leader=$(leader_of 0 filler 0)
said=$("$tools/produce-once" "$(address_of "$leader")" filler 0)
own="log directory $TEST_VOLUMES/$leader/data is full, .* of 64.0 MiB are free" others="1 of 3 replicas are in sync, .* are full: [012], [012]"
matches "the answer is NOT_ENOUGH_REPLICAS, with the node, the numbers and the way out" "^19 Node $leader .*($own|$others).*Delete topics" "$said"

for i in 0 1 2; do must "node $i is killed" cluster kill "$i"; done
for i in 0 1 2; do
  fill_volume "$i"
  same "the volume of node $i has no free byte" 0 "$(df --output=avail "$TEST_VOLUMES/$i" | tail -n 1 | tr -d ' ')"
done
must "the nodes start again" cluster start --wait --timeout 60
check "the producer still waits" kill -0 "$producer"
must "a topic can be deleted" admin delete filler
check "there is space again" await 30 have_space
check "the producer ends well" wait "$producer"
check "each of its records is there, once" has_all orders 20000

must "a topic that keeps too much" admin create kept 3 3 segment.bytes=2097152 retention.bytes=-1
produce kept 1 6000 10000 >"$work/second-producer" 2>&1 &
producer=$!
background+=("$producer")
must "the volumes are full again" await 60 are_full
must "it is told to keep less" admin alter kept segment.bytes=2097152 retention.bytes=4194304
check "the rest is taken" wait "$producer"
check "the other topic lost nothing" has_all orders 20000
check "all nodes are up at the end" are_up
((failures == 0))
