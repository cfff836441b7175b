#!/usr/bin/env bash
# The active controller cannot write its metadata log any more: the office goes to another node, none ends, and the node goes on by itself when
# there is space again, also when it was killed and started in between.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the fault is planted in Skiff"
skiff=$root/tests/system/disks/faulty_node.sh

fault() { printf '%s' "$2" >"$work/cluster/$1/fault"; }
lines() { node_log "$1" | grep -cF "$2"; }
has_lines() { (($(lines "$1" "$2") >= $3)); } # NODE TEXT COUNT
leads_elsewhere() { has_raft_leader && [[ $leader != "$1" ]]; }
create() { "$tools/admin" "$bootstrap" create "$1" 1 3; }

start_cluster 3
find_raft_leader
full=$leader
fault "$full" "pwritev 28 /controller/"
(create first >/dev/null 2>&1; true) # the change that finds the volume full
check "another node is the active controller" await 20 leads_elsewhere "$full"
check "topics are created there" await 20 create second
complaint="ERROR [raft] the volume of $work/cluster/$full/data/controller is full ("
check "the full node says where, and what to do" has_lines "$full" "$complaint" 1
must "it is killed" cluster kill "$full"
must "it is started again" cluster restart "$full"
check "it starts on the full volume, and says so again" await 20 has_lines "$full" "$complaint" 2
fault "$full" ""
check "with space it goes on by itself" await 20 has_lines "$full" "takes writes again" 1
check "and serves" await 20 "$probe" ready 3 "$(address_of "$full")"
for node in 0 1 2; do ((node == full || node == leader)) || must "another node is killed" cluster kill "$node"; done
check "and its vote counts" await 20 create third
