#!/usr/bin/env bash
# A cluster that release 0.1.0 founded is not balanced until the operator says so, and that release can still replay all that drains and the
# balancer have written.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
. "$root/tests/system/released/lib.sh"
build_released e05a83b || skip_all "$why_not"

swap_to() { # PROGRAM NODE...
  local i
  sed -i "s|^server=.*|server=$1|" "$work/cluster/cluster"
  for i in "${@:2}"; do cluster stop "$i" && start_nodes "$i" && await 60 shows "under-replicated: 0" node list || return; done
}

skiff=$released
configure_roles 4 3 0
must "three nodes of the release start" start_nodes 0 1 2
must "a topic with records" make_topic bulk 8 3 200
bulk=$(checksum_of bulk)
client_start "$bootstrap" stream --rate 200 --lines 1000
must "records stream" ask await-acks
must "a fourth one joins" start_nodes 3

must "two nodes are upgraded" swap_to "$program" 0 1
check "the list tells the versions apart" listed "[x['version'] == '0.1.0' for x in n.values()] == [False, False, True, True]"
check "a drain is refused" fails_with 1 "node 2 runs release 0.1.0" node drain 0
must "the others are upgraded" swap_to "$program" 2 3
must "the balancer has no delay" ask_node 0 set all balancer.delay.ms=0
stays_empty() { ! await 3 shows 3 replicas_of bulk; }
check "but it is off" stays_empty
must "until it is switched on" ask_node 0 set all balancer.enable=true
must "then broker 3 gets its share" await 120 logged "broker 3 has its share"
check "of the replicas" listed "n[3]['replicas'] >= 7"

check "a slow drain begins" fails_with 1 "left: .*not done" node drain 3 --throttle 1K --timeout 5
must "all nodes go back to the release in the middle of it" swap_to "$released" 0 1 2 3
check "which ends the moves that were under way" await 60 has_factor bulk 3
same "the records at rest are what they were" "$bulk" "$(checksum_of bulk)"
check "of the stream nothing is lost, doubled or reordered" client_finish
