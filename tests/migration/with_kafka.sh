#!/usr/bin/env bash
# Three nodes of Apache Kafka become Skiff, and Kafka again. Each time something is added, and everything is compared.
SKIFF_SERVER=$(cd "$(dirname "${BASH_SOURCE[0]}")/../compat" && pwd)/kafka-node.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"

must "three nodes are configured" cluster configure --nodes 3 --port 0 --set metadata.log.max.record.bytes.between.snapshots=8192
bootstrap=$(cluster bootstrap)
configure_extras
must "Kafka $kafka_version starts" start_as "$theirs" 3
begin_cluster first
matches "a dry run beside the running node finds only that" $'topics 5.*Refused:(\n[^\n]*(a node runs|not closed cleanly)[^\n]*)+\nskiff adopt: nothing was changed$' \
  "$("$ours" adopt --config "$(config_of 0)" --dry-run 2>&1)"
must "Kafka stops" stop_nodes 0 1 2
check "its metadata is a snapshot and a log" compgen -G "$work/cluster/0/data/__cluster_metadata-0/*.checkpoint"

hand_over adopt 0 1 2
check "Kafka does not start by mistake" eval '! timeout 200 "$theirs" server --config "$(config_of 0)"'
must "Skiff starts" start_as "$ours" 3
check_cluster Skiff first
same "no node has logged an error" "" "$(grep -h '] ERROR \[' "$work"/cluster/*/log)"
must "more is added" fill_cluster second
must "and noted" remember_cluster first second
must "Skiff stops" stop_nodes 0 1 2

hand_over export-kafka 0 1 2
must "Kafka starts again" start_as "$theirs" 3
check_cluster Kafka first second
check "it takes new topics, users and ACLs" fill_cluster third
check "no acknowledged record is lost, doubled or out of order" client_finish
