#!/usr/bin/env bash
# Three verifiers at once on one broker. Two have their topics tampered with. The third hunts mutants.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

start_quick_cluster 1
start_verify sound --bootstrap-server "$bootstrap" --duration 2s
start_verify trimmed --bootstrap-server "$bootstrap" --json --partitions 1
start_verify foreign --bootstrap-server "$bootstrap"
ends_with sound 0 'OK: no anomaly'
check "its topics are gone" lacks sound on_cluster topics --list
check "its groups are gone" lacks sound on_cluster consumer-groups --list

await_running trimmed
must "the tail readers are past the first records" await 60 has_reached trimmed records_copied_total 100
echo '{"version":1,"partitions":[{"topic":"'"$(input_of trimmed)"'","partition":0,"offset":5}]}' >"$work/offsets.json"
must "five of them are deleted" on_cluster delete-records --offset-json-file "$work/offsets.json"
signal_verify trimmed TERM

await_running foreign
must "another program writes a record" on_cluster console-producer --topic "$(input_of foreign)" <<<hello
check "the metrics show it" await 60 has_reached foreign 'anomalies_total{kind="corrupt"}' 1
signal_verify foreign INT

ends_with trimmed 1 '"verdict":"failed","incomplete":null.*"lost":5,"duplicated":0'
ends_with foreign 1 'lost 0, duplicated 0, reordered 0, corrupt 1,.*FAILED'
check "topics with anomalies are kept" input_of trimmed
