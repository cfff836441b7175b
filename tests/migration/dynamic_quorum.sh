#!/usr/bin/env bash
# A cluster that Skiff has founded from controller.quorum.bootstrap.servers becomes Apache Kafka with a dynamic quorum, and Skiff again.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"

java_tool() { "$root/tests/compat/kafka-tool.sh" "org.apache.kafka.tools.$1" --bootstrap-server "$bootstrap" "${@:2}"; }
count_voters() { tool metadata-quorum describe --replication | grep -cE 'Leader|Follower'; }
finds_share_group() { shows "record of type .* for 'queue'" eval '! "$ours" adopt --config "$(config_of 0)" --dry-run'; }

must "three nodes are configured" cluster configure --nodes 3 --port 0 --set share.coordinator.state.topic.num.partitions=1
bootstrap=$(cluster bootstrap)
sed -i -E '/^controller.quorum.voters=/{ s/voters/bootstrap.servers/; s/[0-9]+@//g }' "$work"/cluster/*/server.properties
configure_extras
must "Skiff starts" start_as "$ours" 3
begin_cluster first
must "a topic stays unused, so it has no folders" "$tools/admin" "$bootstrap" create unused 2 3
must "that is noted" remember_cluster first
must "Skiff stops" stop_nodes 0 1 2

hand_over export-kafka 0 1 2
must "Kafka $kafka_version starts" start_as "$theirs" 3
check_cluster Kafka first
check "its quorum is dynamic" shows 'kraft.version.*FinalizedVersionLevel: 1' java_tool FeatureCommand describe
same "with three voters" 3 "$(count_voters)"
must "share groups are switched on" java_tool FeatureCommand upgrade --feature share.version=1
must "one is made" java_tool consumer.ConsoleShareConsumer --topic first --group queue --timeout-ms 5000
check "it is refused" await 60 finds_share_group
must "it is deleted" await 120 shows "was successful" java_tool consumer.group.ShareGroupCommand --delete --group queue
must "more is added" fill_cluster second
must "and noted" remember_cluster first second
must "Kafka stops" stop_nodes 0 1 2

hand_over adopt 0 1 2
must "Skiff starts again" start_as "$ours" 3
check_cluster Skiff first second
same "with three voters" 3 "$(count_voters)"
check "no acknowledged record is lost, doubled or out of order" client_finish
