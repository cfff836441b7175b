#!/usr/bin/env bash
# `skiff topic move`, `elect` and `partitions`, and `skiff cluster wait`, on three nodes of which one fails.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own commands"

admin() { "$built_skiff" "$@" -b "$bootstrap" </dev/null; }
says() { matches "skiff ${*:3}" "$2.* status $1\$" "$({ admin "${@:3}" 2>&1; echo "status $?"; } | paste -sd' ')"; } # STATUS REGEX ARGUMENT...

start_cluster 3
must "a topic with one replica" admin topic create t --replica-assignment 0,1 min.insync.replicas=1
seq 1000 | "$built_skiff" console-producer --topic t -b "$bootstrap"
says 1 "cannot have 4 replicas" topic move t -r 4
says 1 "has no partition 2" topic move t -p 2 --replicas 1
says 0 "t +0 +0 +0,[12] +t +1 +1 +1,[02]" topic move t -r 2 --dry-run
check "a dry run moves nothing" shows '^t +2 +1 ' admin topic list
says 0 "in place" topic move t --replicas 0,1 --throttle 100MB
check "the throttle is lifted" lacks throttled admin topic config t
says 0 "in place" topic move t -p 0 --replicas 1,0
check "the preferred replica is elected" await 30 admin topic elect t
check "and leads" await 30 shows '^t +0 +1 +1,0 ' admin topic partitions t

must "node 1 stops" cluster stop 1
check "its partitions are listed" await 30 shows '^t +0 +0 +1,0 +0 +lacks 1' admin topic partitions --under-replicated
says 1 "under-replicated" cluster wait --timeout 0
says 0 "each partition has a leader" cluster wait --online --timeout 1m
says 1 "node 1 is down" cluster wait --up --node 1 --timeout 0
says 1 "Cluster .*leave 1 partition\(s\) of t with fewer replicas.*add --yes" topic move t -p 0 -r 1
says 1 "leave 2 partition\(s\) of t with fewer replicas.*add --yes" topic move t --replicas 0
says 0 "t +0 +1,0 +0 .*in place" topic move t -p 0 -r 1 --yes
must "node 1 starts" cluster restart 1
says 0 "in sync" cluster wait --node 1 --timeout 1m
says 0 "No partition matches" topic partitions --under-replicated

must "node 2 stops" cluster stop 2
says 1 "Unknown broker id 2" topic move t --replicas 2
must "an operator sets a throttle" admin node config 0 leader.replication.throttled.rate=5MB
says 0 "None of these partitions" topic move t --cancel
check "which stays if there is nothing to cancel" shows throttled.rate admin node config 0
must "a move has left its throttle" admin topic config t leader.replication.throttled.replicas=0:0
says 0 "None of these partitions" topic move t --cancel
check "that one is lifted" await 30 lacks throttled admin node config 0
