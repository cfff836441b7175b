#!/usr/bin/env bash
# A cluster that Skiff has founded from controller.quorum.bootstrap.servers becomes Apache Kafka with a dynamic quorum, and Skiff again.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"

java_tool() { "$root/tests/compat/kafka-tool.sh" "org.apache.kafka.tools.$1" --bootstrap-server "$bootstrap" "${@:2}"; }
count_voters() { tool metadata-quorum describe --replication | grep -cE 'Leader|Follower'; }
# A share group takes the records that are in the topic `jobs`, and prints them.
take_jobs() { java_tool consumer.ConsoleShareConsumer --topic jobs --group queue --max-messages "$1" --timeout-ms 60000 2>/dev/null | tr '\n' ' '; }
add_jobs() { seq "$1" "$2" | kcat -b "$bootstrap" -P -t jobs; }

must "three nodes are configured" cluster configure --nodes 3 --port 0 --set share.coordinator.state.topic.num.partitions=1
bootstrap=$(cluster bootstrap)
sed -i -E '/^controller.quorum.voters=/{ s/voters/bootstrap.servers/; s/[0-9]+@//g }' "$work"/cluster/*/server.properties
configure_extras
must "Skiff starts" start_as "$ours" 3
begin_cluster first
must "a topic stays unused, so it has no folders" "$tools/admin" "$bootstrap" create unused 2 3
must "a share group begins" eval '"$tools/admin" "$bootstrap" create jobs 1 3 && add_jobs 1 3 &&
  tool configs --alter --group queue --add-config share.auto.offset.reset=earliest'
same "and takes its records" "1 2 3 " "$(take_jobs 3)"
must "more wait for it" add_jobs 4 5
must "that is noted" remember_cluster first
must "Skiff stops" stop_nodes 0 1 2

hand_over export-kafka 0 1 2
must "Kafka $kafka_version starts" start_as "$theirs" 3
check_cluster Kafka first
check "its quorum is dynamic" shows 'kraft.version.*FinalizedVersionLevel: 1' java_tool FeatureCommand describe
same "with three voters" 3 "$(count_voters)"
same "the share group goes on where it was" "4 5 " "$(take_jobs 2)"
must "more wait for it" add_jobs 6 7
must "more is added" fill_cluster second
must "and noted" remember_cluster first second
must "Kafka stops" stop_nodes 0 1 2

hand_over adopt 0 1 2
must "Skiff starts again" start_as "$ours" 3
check_cluster Skiff first second
same "with three voters" 3 "$(count_voters)"
same "the share group goes on again" "6 7 " "$(take_jobs 2)"
check "no acknowledged record is lost, doubled or out of order" client_finish
