#!/usr/bin/env bash
# Five voters become three under a verified producer: the active controller is removed while it runs, and then a node that has died.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

start_cluster 5 --set controller.quorum.auto.join.enable=true --set offsets.topic.num.partitions=5
client_start "$bootstrap" stream --partitions 5 --rate 200 --lines 1000
must "records stream" ask await-acks
must "all five vote" await 60 listed "[x['voter'] for x in n.values()] == [True] * 5"

find_raft_leader
must "the active controller is removed" node remove "$leader" --yes
has_ended() { ! "$probe" versions "$(address_of "$1")"; }
check "and ends" await 60 has_ended "$leader"
is_refused_twice() { (($(node_log "$leader" | grep -c "refuses this broker") >= 2)); }
must "a service manager starts it again" cluster restart "$leader"
check "it is refused again" await 60 is_refused_twice
check "and has not taken its vote back" listed "$leader not in n and len(n) == 4"

dead=$(((leader + 1) % 5))
must "another voter dies" cluster kill "$dead"
must "and is removed" node remove "$dead" --yes
check "three voters have all replicas" await 60 listed "[x['voter'] for x in n.values()] == [True] * 3 and not cluster['under_replicated_partitions']"
check "of the stream nothing is lost, doubled or reordered" client_finish
