#!/usr/bin/env bash
# One node of Kafka 4.4 becomes Skiff and Kafka again, with what that release has brought: ACLs for subnets, and dead-letter topics.
export KAFKA_RELEASE=4.4.0
SKIFF_SERVER=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../compat" && pwd)/kafka-node.sh
# shellcheck source=tests/system/migrate/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"
replicas=1
subnet=(--deny-principal User:first --deny-host 127.8.0.0/16 --operation Read --topic first)

check_all_is_there() { # WHERE
  await 60 is_as_remembered first
  check "$1: ids, settings, quotas, users, ACLs, offsets and records are the same" is_as_remembered first
  check "$1: the group has its dead-letter topic" shows topic.name=dlq.jobs tool configs --describe --group jobs
}

must "a node is configured" cluster configure --nodes 1 --port 0 --set offsets.topic.replication.factor=1
bootstrap=$(cluster bootstrap)
configure_extras
must "Kafka $kafka_version starts" start_as "$theirs" 1
must "topics, groups, users, ACLs and quotas are made" fill_cluster first
must "and a dead-letter topic is named" tool configs --alter --group jobs --add-config errors.deadletterqueue.topic.name=dlq.jobs
must "all that is noted" remember_cluster first
must "a subnet is denied" tool acls --add "${subnet[@]}"
matches "which Skiff could not enforce" "Refused:.*127.8.0.0/16 is a subnet" "$("$ours" adopt --config "$(config_of 0)" --dry-run 2>&1)"
must "that ACL is removed" tool acls --remove --force "${subnet[@]}"
must "Kafka stops" stop_nodes 0

must "it is adopted" shows "metadata.version 33 .* becomes 30" "$ours" adopt --config "$(config_of 0)"
must "Skiff starts" start_as "$ours" 1
check_all_is_there Skiff
must "Skiff stops" stop_nodes 0

must "it is exported" "$ours" export-kafka --config "$(config_of 0)"
must "Kafka starts again" start_as "$theirs" 1
check_all_is_there Kafka
check "and goes back to its own level" tool features upgrade --feature metadata.version=33
