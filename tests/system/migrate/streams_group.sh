#!/usr/bin/env bash
# The members of a streams group keep their tasks while their node becomes Apache Kafka, and Skiff again.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"

member() { python3 "$root/tests/support/streams_member.py" "$bootstrap" "$@"; }
change_to() { # COMMAND PROGRAM
  must "the node stops" stop_nodes 0
  hand_over "$1" 0
  must "it starts again after $1" start_as "$2" 1
}

must "a node is configured" cluster configure --nodes 1 --port 0 --set offsets.topic.num.partitions=1 --set offsets.topic.replication.factor=1 \
  --set group.streams.max.session.timeout.ms=900000 --set group.streams.session.timeout.ms=900000 --set group.streams.num.standby.replicas=1
bootstrap=$(cluster bootstrap)
must "Skiff starts" start_as "$ours" 1
must "there are topics" eval '"$tools/admin" "$bootstrap" create words 4 1 && "$tools/admin" "$bootstrap" create names 2 1'
# Kafka does not load tombstones that come in another order than its own.
must "a group comes and goes" eval 'member settle z && member leave z && tool consumer-groups --delete --group counting'
must "two members get their tasks" member settle a b
tasks=$(<"$work/output")

change_to export-kafka "$theirs"
same "Kafka $kafka_version knows their tasks" "$tasks" "$(member settle)"
must "and takes a third member with the same topology" member settle c
tasks=$(cut -d/ -f1 "$work/output")

change_to adopt "$ours"
same "Skiff knows the active tasks of all three" "$tasks" "$(member settle | cut -d/ -f1)"
must "and takes a fourth one" member settle d
