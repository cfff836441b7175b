#!/usr/bin/env bash
# A released node finds a log that today's node has moved to another directory, or was still moving at its clean stop.
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"

first=$work/cluster/0/data second=$work/second
become() { cluster stop 0 && start_as 0 "$1" && await 60 is_partition_led 0 back 0; } # old|new
produce() { seq "$1" "$2" | kcat -q -b "$bootstrap" -P -t back -p 0 -X acks=all; }
has_records() { cmp <(seq "$1") <(timeout 60 kcat -q -b "$bootstrap" -C -e -t back -p 0 -X fetch.wait.max.ms=10); }
move_to() { # DIRECTORY OPTION...
  echo "{\"partitions\":[{\"topic\":\"back\",\"partition\":0,\"replicas\":[0],\"log_dirs\":[\"$1\"]}]}" >"$work/plan.json"
  "$tools/skiff" reassign-partitions --bootstrap-server "$bootstrap" --reassignment-json-file "$work/plan.json" --execute "${@:2}"
}

start_cluster 1
must "a topic with records" eval '"$tools/admin" "$bootstrap" create back 1 1 && produce 1 1000'
sed -i "s|^log.dirs=.*|log.dirs=$first,$second|" "$work/cluster/0/server.properties"
must "the node becomes new, with a second directory" become new
must "the log moves" eval 'move_to "$second" && await 60 lacks back-0 ls "$first" && produce 1001 2000'
must "and begins to move back, slowly" move_to "$first" --replica-alter-log-dirs-throttle 10
must "the node becomes old" become old
check "it has all records, and takes more" eval 'produce 2001 3000 && has_records 3000'

must "the second directory cannot be used" eval 'cluster stop 0 && mv "$second" "$work/away" && touch "$second"'
start_as 0 new >/dev/null 2>&1
check "at the old skiff.version today's node does not start without it" await 60 shows 'needs skiff.version 4' node_log 0
rm "$second" && mv "$work/away" "$second"
must "with it, it does" become new
check "and has all records" has_records 3000
