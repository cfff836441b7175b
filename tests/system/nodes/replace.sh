#!/usr/bin/env bash
# Hosts in three racks are replaced under a verified producer: a dead broker by one with a new id, a disk under a throttle, and at last two
# voters. Node 0 is only a controller. Racks: a has broker 1; b has 2, later 5; c has 3, later 4.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

configure_roles 6 3 1
racks=(a a b c c b)
for i in "${!racks[@]}"; do configure_node "$i" "broker.rack=${racks[i]}" balancer.enable=false min.insync.replicas=2; done
spans_racks() { ! replicas_of "$1" | tr 12345 abccb | grep -E '([abc]).*\1'; }

must "four nodes start" start_nodes 0 1 2 3
check "the controller is listed with its version" listed "n[0]['roles'] == ['controller'] and n[0]['version'] == n[1]['version'] != None"
must "a topic with two replicas" make_topic pairs 6 2 500
must "and one with a single replica" make_topic single 3 1 100
sums=$(checksum_of pairs && checksum_of single)
client_start "$bootstrap" stream --rate 200 --lines 1000
must "records stream" ask await-acks

check "a successor that does not run is refused" fails_with 1 "no broker 4 runs" node replace 3 4 --yes
must "broker 4 starts" start_nodes 4
check "the last broker of a rack is not drained" fails_with 1 "fewer racks: add a broker in rack a" node drain 1
check "unless that is allowed" node drain 1 --allow-fewer-racks --dry-run

check "a directory that the broker lacks cannot be cordoned" fails_with 1 "is not among" ask_node 4 set 4 cordoned.log.dirs=/elsewhere
must "its own one can" ask_node 4 set 4 "cordoned.log.dirs=$work/cluster/4/data"
check "the list says so" await 30 is_state 4 cordoned
check "it is no successor then" fails_with 1 "drained or cordoned" node replace 3 4 --yes
check "and gets no replica of a new topic" fails_with 1 "cordoned" admin create wide 1 4
must "the cordon is lifted" ask_node 4 set 4 cordoned.log.dirs=

must "broker 3 dies" cluster kill 3
must "and is down" await 60 is_state 3 down
check "it is not removed with the only copy of a partition" fails_with 1 "single-. has no leader.*Nothing was changed" node remove 3 --yes
must "it comes back" start_nodes 3
check "a slow drain outlasts --timeout" fails_with 1 "not done after 5 s" node drain 3 --throttle 1K --timeout 5
must "and is undone" shows "no longer drained" node undrain 3
check "which cancels its moves" await 60 has_factor pairs 2
check "and leaves the replicas where they were" lacks 4 replicas_of pairs
for p in 0 1 2; do must "single-$p moves to broker 2" ask_node 1 reassign single $p 2; done
must "and they arrive" await 60 has_replicas single $'2\n2\n2'

must "broker 3 dies for good" cluster kill 3
before=$(replicas_of pairs)
must "and is replaced by broker 4" shows "Node 3 is removed" node replace 3 4 --yes
check "which takes its very places" has_replicas pairs "${before//3/4}"
check "the cluster is whole" await 60 listed "list(n) == [0, 1, 2, 4] and cluster['under_replicated_partitions'] == 0"

must "broker 4 dies" cluster kill 4
rm -rf "$work/cluster/4/data"
must "and is down" await 60 is_state 4 down
check "a refill waits for it" fails_with 1 "Waiting for node 4" node replace 4 --throttle 4K --timeout 5
must "it starts with an empty disk" start_nodes 4
check "and is refilled under the throttle" fails_with 1 "left: .*not done" node replace 4 --throttle 4K --timeout 5
must "or under a higher one" shows "Node 4 is complete" node replace 4 --throttle 100M

open=$work/cluster/5/data closed=$work/cluster/5/closed
sed -i "s|^log.dirs=.*|log.dirs=$open,$closed|" "$work/cluster/5/server.properties"
configure_node 5 "cordoned.log.dirs=$closed"
must "broker 5 starts, with one of two directories cordoned" start_nodes 5
must "node 0 stops" cluster stop 0
must "and is down" await 60 is_state 0 down
check "a voter that the majority needs is not removed" fails_with 1 "only 1 of 2 voters would run" node remove 2 --yes
must "node 0 is back" start_nodes 0
check "a dry run warns before one of three voters goes" shows "Without node 2 the quorum has 2 voters" node remove 2 --dry-run
matches "voter 2 is removed while it runs" "The quorum has 2 voter.*Disable the service of node 2.*is removed" "$(node remove 2 --yes)"
check "with its vote" listed "[(i, x['voter']) for i, x in n.items()] == [(0, True), (1, True), (4, False), (5, False)]"
check "its replicas are in the open directory" shows single-0 ls "$open"
check "and none in the cordoned one" lacks "single|pairs|stream" ls "$closed"
for topic in pairs stream; do check "no rack has two replicas of a partition of $topic" spans_racks $topic; done
must "the controller without a broker is removed, too" node remove 0 --yes
check "the last voter is not" fails_with 1 "the only voter" node remove 1 --yes
same "the records at rest are what they were" "$sums" "$(checksum_of pairs && checksum_of single)"
check "of the stream nothing is lost, doubled or reordered" client_finish
