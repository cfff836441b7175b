#!/usr/bin/env bash
# J-BACK: a released node ignores the journal. It keeps its claim to its records after a clean stop of today's node, but not after a crash.
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"

become() { start_as "$@" && await 60 runs_version "$@" && await 60 is_whole; } # NODE old|new
stop_and_become() { cluster stop "$1" && become "$@"; }
produce() { seq "$1" "$2" | kcat -q -b "$bootstrap" -P -t back -p 0 -X acks=all; }
segment_of() { echo "$work/cluster/$1/data/back-0/00000000000000000000.log"; }
doubts() { cat "$work"/cluster/[01]/log | grep -c 'broker 2 may have lost records'; }
# Node 2 is no controller, so the one that judges its claim is always today's, which says what it decides.
start_old_cluster 3 2 0
must "a topic" "$tools/admin" "$bootstrap" create back 1 3
for node in 0 1 2; do must "node $node becomes new" stop_and_become "$node" new; done

must "records are acknowledged" eval 'produce 1 1 && produce 2 100'
must "node 2 stops cleanly and becomes old" stop_and_become 2 old
must "and new" stop_and_become 2 new
must "more are acknowledged" eval 'produce 101 101 && produce 102 200'
must "it is killed, and starts as new" eval 'cluster kill 2 && become 2 new'
same "so far it has kept its claim" 0 "$(doubts)"

must "more are acknowledged" eval 'produce 201 201 && produce 202 300'
must "it is killed" cluster kill 2
truncate -s -500 "$(segment_of 2)"
must "its file has lost the newest records; it starts as old" become 2 old
same "now it proves nothing" 1 "$(doubts)"
check "and is refilled" cmp "$(segment_of 0)" "$(segment_of 2)"
must "it is killed, and starts as new beside its outdated journal" eval 'cluster kill 2 && become 2 new'
check "the replicas are equal" cmp "$(segment_of 0)" "$(segment_of 2)"
check "every record is there" cmp <(seq 300) <(kcat -q -b "$bootstrap" -C -e -t back -p 0 -X fetch.wait.max.ms=10)
