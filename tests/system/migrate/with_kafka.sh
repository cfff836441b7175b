#!/usr/bin/env bash
# Three nodes of Apache Kafka become Skiff, and Kafka again. Each time something is added, and everything is compared.
SKIFF_SERVER=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../compat" && pwd)/kafka-node.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"

must "three nodes are configured" cluster configure --nodes 3 --port 0 --set metadata.log.max.record.bytes.between.snapshots=8192
bootstrap=$(cluster bootstrap)
configure_extras
must "Kafka $kafka_version starts" start_as "$theirs" 3
must "it compacts a table" begin_table
table=$(table_content)
begin_cluster first
matches "a dry run beside the running node finds only that" $'topics 6.*Refused:(\n[^\n]*(a node runs|not closed cleanly)[^\n]*)+\nskiff adopt: nothing was changed$' \
  "$("$ours" adopt --config "$(config_of 0)" --dry-run 2>&1)"
must "Kafka stops" stop_nodes 0 1 2
check "its metadata is a snapshot and a log" compgen -G "$work/cluster/0/data/__cluster_metadata-0/*.checkpoint"
check "a segment of the table is empty" test -n "$(find "$work"/cluster/*/data*/table-0 -name '*.log' -empty)"

hand_over adopt 0 1 2
checkpoints=$(cat "$work"/cluster/0/data*/*-offset-checkpoint)
check "Kafka does not start by mistake" eval '! timeout 200 "$theirs" server --config "$(config_of 0)"'
same "and leaves the checkpoints alone" "$checkpoints" "$(cat "$work"/cluster/0/data*/*-offset-checkpoint)"
must "Skiff starts" start_as "$ours" 3
check_cluster Skiff first
for node in 0 1 2; do
  must "node $node is killed, and starts again" eval 'cluster kill $node && cluster restart $node && await 60 are_all_in_sync'
  same "the table is whole" "$table" "$(table_content)"
done
must "a broker loses its table" eval 'cluster kill 2 && rm -r "$work"/cluster/2/data*/table-0 && cluster restart 2'
check "and copies it from the others" await 60 eval 'ls "$work"/cluster/2/data*/table-0/*.log && are_all_in_sync'
must "the table is written again" write_table
check "and compacted by Skiff" await 60 is_table_compacted
table=$(table_content)
prints_nothing "no node has found damage or a wrong index" matching -hE '] (ERROR \[|WARN \[log\].*index)' "$work"/cluster/*/log
must "more is added" fill_cluster second
must "and noted" remember_cluster first second
must "Skiff stops" stop_nodes 0 1 2

hand_over export-kafka 0 1 2
must "Kafka starts again" start_as "$theirs" 3
check_cluster Kafka first second
same "the table is whole" "$table" "$(table_content)"
check "it takes new topics, users and ACLs" fill_cluster third
check "no acknowledged record is lost, doubled or out of order" client_finish
