#!/usr/bin/env bash
# The pipeline goes on after the offsets topic has had no leader. Node 1 has only that topic, so its return changes none of the
# producer's connections, and librdkafka would not look for the coordinator again by itself.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

pause='pause_seconds{stage="pipeline"}'
offsets_are() { shows "$1" on_cluster topics --describe --topic __consumer_offsets; } # REGEX

start_cluster 1 --set group.initial.rebalance.delay.ms=0 --set offsets.topic.num.partitions=1 --set transaction.state.log.num.partitions=1
start_verify canary --bootstrap-server "$bootstrap" --rate 10
await_running canary
must "node 1 joins" cluster add --wait

signal_verify canary STOP
echo '{"version":1,"partitions":[{"topic":"__consumer_offsets","partition":0,"replicas":[1]}]}' >"$work/move.json"
check "the offsets are reassigned" on_cluster reassign-partitions --execute --reassignment-json-file "$work/move.json"
check "node 1 has their only replica" await 60 offsets_are 'Leader: 1\s+Replicas: 1\s'
check "node 1 is killed" cluster kill 1
check "the offsets have no leader" await 60 offsets_are 'Leader: none'
signal_verify canary CONT
must "the outage outlasts librdkafka's retries" await 60 has_reached canary "$pause" $(($(metric canary "$pause") + 5))

copied=$(metric canary records_copied_total)
must "node 1 is started again" cluster restart 1
must "the pipeline goes on" await 90 has_reached canary records_copied_total $((copied + 1))
signal_verify canary TERM
ends_with canary 0 'OK: no anomaly'
