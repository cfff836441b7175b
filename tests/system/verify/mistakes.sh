#!/usr/bin/env bash
# What cannot be checked is reported as neither fine nor lost.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

refused() { # STATUS REGEX OPTION...
  echo "# ${*:3}"
  start_verify refused --bootstrap-server "$bootstrap" "${@:3}"
  ends_with refused "$1" "$2"
}

start_quick_cluster 1 --set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
  --set allow.everyone.if.no.acl.found=true
refused 2 'such as 30s' --duration 30
refused 2 'from 1s to 365d' --duration 9223372036854775807h
refused 2 'all or 1' --acks 0
refused 2 'belongs to no option' "$bootstrap"
refused 2 'KEY=VALUE' --topic-config retention.ms
refused 2 'compacted' --topic-config cleanup.policy=compact
refused 2 'chaos' --chaos
refused 2 'chaos' --seed 1
refused 2 'absent' --command-config "$work/absent"
refused 3 'COULD NOT CHECK: create topics: .*eplication factor' --replication-factor 3
refused 3 'COULD NOT CHECK: create topics: .*retention.sm' --topic-config retention.sm=1
refused 3 'COULD NOT CHECK: .*too large' --topic-config max.message.bytes=100
check "a taken port" grep 'cannot listen' <("$verifier" verify --bootstrap-server "$bootstrap" --metrics "$bootstrap")

for resource in group transactional-id topic; do
  check "no topic is left" lacks '^(no-|refused)' on_cluster topics --list
  must "deny the $resource" on_cluster acls --add --deny-principal 'User:*' "--$resource" "no-$resource" --resource-pattern-type prefixed
  start_verify "no-$resource" --bootstrap-server "$bootstrap"
  ends_with "no-$resource" 3 'COULD NOT CHECK.*needs ACLs'
done

start_verify patient --bootstrap-server "$bootstrap" --timeout 15s
start_verify impatient --bootstrap-server "$bootstrap"
await_running patient
await_running impatient
cluster kill 0
check "the metrics show the outage" await 60 has_reached patient 'pause_seconds{stage="produce"}' 1
signal_verify patient INT
signal_verify impatient INT
await_line impatient 'reading everything again'
signal_verify impatient INT
refused 3 'COULD NOT CHECK: no connection' --timeout 1s
ends_with impatient 3 'lost 0.*interrupted.*could not be deleted'
ends_with patient 3 'lost 0.*the producers made no progress.*could not be deleted'
