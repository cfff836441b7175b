#!/usr/bin/env bash
# R-ROLLBACK on real nodes: the metadata returns from an old copy, all nodes halt, and the command that doctor names keeps the records.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/support/voters.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own commands"
command -v kcat >/dev/null || skip_all "kcat is not installed"

data_of() { echo "$work/cluster/$1/data"; }
recover() { "$skiff" recover --config "$(config_of "$1")" --yes "${@:2}"; }
doctor() { "$skiff" doctor --bootstrap-server "$(address_of "$1")"; }
write() { seq "$2" "$3" | kcat -q -b "$bootstrap" -P -t "$1" -p 0 -X enable.idempotence=true "${@:4}"; } # TOPIC FIRST LAST [OPTION]...
has_records() { [[ $(timeout 20 kcat -q -b "$bootstrap" -C -e -t "$1") == "$(seq "$2")" ]]; }
has_isr() { shows "isr=$2( |$)" "$probe" topic "$(address_of "$1")" kept; } # NODE REGEX
put_back() { rm -r "$1" && mv "$work/copy${2-}" "$1"; } # FOLDER [SUFFIX OF THE COPY]
begin_again() { # NODES CONTROLLERS [OPTION OF local-cluster.sh]...
  cluster stop && rm -r "$work/cluster"
  configure_roles "$1" "$2" 0
  bootstrap=$(cluster bootstrap)
  must "a new cluster of $1 starts" cluster start --wait "${@:3}"
}

# ---- Two old nodes outvote the intact one ----
start_cluster 3
must "a topic with three replicas" "$tools/admin" "$bootstrap" create kept 1 3
must "records" write kept 1 10
cluster pause 0 && cp -a "$(data_of 0)" "$work/copy" && cluster resume 0
cluster kill 2
must "node 2 has left the ISR" await 30 has_isr 1 '(0,1|1,0)'
must "more records" write kept 11 100
must "another topic" "$tools/admin" "$bootstrap" create later 1 2
must "with records" write later 1 5
cluster pause 1
cluster kill 0
put_back "$(data_of 0)"
for node in 0 2; do cluster restart "$node"; done
must "the old nodes elect a controller" await 30 has_raft_leader
cluster resume 1
for node in 0 1 2; do
  must "doctor at node $node names the command" await 30 fails_with 'stop node 1 and run .skiff recover' doctor "$node"
  check "so does the log of node $node" await 10 has_logged "$node" 'ERROR .*stop node 1 and run .skiff recover'
done
check "nothing is written" fails_with . write kept 101 101 -X message.timeout.ms=1000
cluster stop 1
must "the intact node is recovered" shows 'This is the original history' recover 1
cluster restart 1
for node in 0 2; do
  must "node $node ends, and says why" await 30 has_logged "$node" 'this node exits: its quorum was replaced'
  cluster restart "$node"
done
must "all replicas are in sync" await 60 has_isr 1 '.,.,.'
check "the others get their votes back" await 30 shows '"voters":\[0,1,2\]' quorum add 0 2 --json
check "records are written" write kept 101 200
check "consumers get all" has_records kept 200
check "also of the topic that the old nodes never had" await 30 has_records later 5
prints_nothing "nothing is set aside" strays

# ---- Only the metadata of a single node is put back ----
begin_again 1 1
must "a topic" "$tools/admin" "$bootstrap" create kept 1 1
cluster pause 0 && cp -a "$(data_of 0)/controller" "$work/copy" && cluster resume 0
must "a producer gets an id, and writes" write kept 1 5
cluster stop 0
put_back "$(data_of 0)/controller"
cluster restart 0
must "doctor names the command" await 30 fails_with 'stop node 0 and run .skiff recover' doctor 0
cluster stop 0
must "it says what is lost" shows 'No node that has started has the lost metadata' recover 0
must "the node starts" cluster restart 0 --wait
must "a new producer writes" write kept 6 10
check "and its records do not pass for retries" has_records kept 10

# ---- Only a broker has the lost metadata ----
begin_again 2 1
cluster pause 0 && cp -a "$(data_of 0)" "$work/copy" && cluster resume 0
must "a topic on the broker" "$tools/skiff" topics --bootstrap-server "$bootstrap" --create --topic kept --replica-assignment 1
must "with records" write kept 1 5
cluster stop 1
cluster kill 0
check "--from is refused without a rollback" fails_with 'only for a node that has halted' recover 0 --from "$(data_of 1)/controller"
put_back "$(data_of 0)"
for node in 0 1; do cluster restart "$node"; done
must "doctor asks for its copy" await 30 fails_with '--from DIR. there, with a copy of the metadata of node 1' doctor 0
cluster stop
check "a folder without metadata is refused" fails_with 'has no metadata: give a copy' recover 0 --from "$work/cluster"
cp -a "$(data_of 1)/controller" "$work/copy"
must "the controller takes the copy" shows 'This is the original history' recover 0 --from "$work/copy"
cluster restart 0
must "it serves" await 30 "$probe" ready 1 "$(address_of 0)"
must "the broker joins" cluster restart 1 --wait
check "the topic is back" await 30 has_records kept 5

# ---- The old metadata calls a replica in sync that has fallen behind since ----
begin_again 3 1 --set min.insync.replicas=1
must "a topic on both brokers" "$tools/skiff" topics --bootstrap-server "$bootstrap" --create --topic kept --replica-assignment 1:2
must "with records" write kept 1 5
for node in 0 1 2; do cluster pause "$node" && cp -a "$(data_of "$node")/controller" "$work/copy$node" && cluster resume "$node"; done
cluster stop 1
must "node 2 alone takes more" write kept 6 50
for node in 2 0; do cluster stop "$node"; done
for node in 0 1 2; do put_back "$(data_of "$node")/controller" "$node" && cluster restart "$node"; done
must "doctor names the command" await 30 fails_with 'stop node 0 and run .skiff recover' doctor 0
cluster stop
must "the controller is recovered" recover 0
for node in 0 1 2; do must "node $node starts" cluster restart "$node" --wait; done
must "both replicas are in sync" await 60 has_isr 0 '.,.'
check "the longer log has led, although the shorter one came first" has_records kept 50
prints_nothing "and nothing is set aside" strays
