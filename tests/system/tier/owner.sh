#!/usr/bin/env bash
# What an operator sees and does when the object store is not the cluster's: skiff doctor, and skiff store take-over.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

answer_of() { tool "$@" 2>&1 </dev/null; echo "status $?"; }
doctor_says() { [[ $(answer_of doctor) =~ $1 ]]; }
use_store() { # NODE DIRECTORY
  cluster stop "$1" && sed -i "s|^remote.log.storage.url=.*|remote.log.storage.url=file://$2|" "$work/cluster/$1/server.properties" && come_back "$1"
}
fingerprint() { find "$objects" -type f -printf '%p %s %T@\n' | sort; }
begin_topic() {
  must "a tiered topic" admin create years 1 3 "${tiered[@]}" segment.ms=200
  must "gets records" send_numbered years 0 100
}

start_tiered_cluster 3 "file://$objects"
begin_topic
must "which leave the brokers" await_slowly offset_is years earliest-local '== 100'
check "doctor finds one store" await_slowly doctor_says "all brokers see the same object store.*status 0"
matches "there is nothing to take over" "nothing to take over.*status 0" "$(answer_of store take-over)"
matches "also as JSON" '^(\{"node":[0-2],"store":"[^"]+"\}.){3}\{"result":"unchanged"\}.status 0$' "$(answer_of store take-over --json)"

mkdir "$work/elsewhere"
must "one node gets another directory" use_store 2 "$work/elsewhere"
check "doctor names it" await_slowly doctor_says "store of node 2 lacks this cluster's owner object.*settings of the other nodes.*status 3"
check "and so does its log" shows 'ERROR \[tier\] nothing is written or deleted' node_log 2
matches "that store cannot be taken over" "do not see the same store.*status 1" "$(answer_of store take-over --yes)"
must "the node leads" await_slowly lead_from 2 years
must "and takes records" send_numbered years 100 200
check "which it fails to copy" await_slowly shows '\[tier\].*(lacks its manifest|nothing is written)' node_log 2
prints_nothing "it has written nothing" find "$work/elsewhere" -mindepth 1
must "it gets the right directory" use_store 2 "$objects"
check "and the records are copied" await_slowly offset_is years earliest-local '== 200'

cluster_id=$(basename "$objects"/*/)
must "the cluster is lost" cluster stop
before=$(fingerprint)
for node in 0 1 2; do
  rm -r "$work/cluster/$node/data"
  must "node $node is formatted with the same id" "$skiff" storage format -t "$cluster_id" -c "$work/cluster/$node/server.properties"
done
must "a second cluster starts" cluster start --wait
begin_topic
must "a group commits" eval "kcat -q -b $bootstrap -G readers -X auto.offset.reset=earliest -c 100 years >/dev/null"
for node in 0 1 2; do
  check "doctor says that node $node keeps out" await_slowly doctor_says "node $node belongs to another cluster.*skiff store take-over.*status 3"
done
matches "a takeover must be confirmed" "offsets in the store are overwritten.*not confirmed.*status 1" "$(answer_of store take-over)"
same "the store is as the first cluster left it" "$before" "$(fingerprint)"
check "and has its records" shows 'years.*records 200' "$skiff" restore --verify "file://$objects"
matches "the store is taken over" "is this cluster's now.*status 0" "$(answer_of store take-over --yes)"
check "the order is gone" lacks take.over tool configs --describe --entity-type brokers --entity-default
check "records are copied" await_slowly offset_is years earliest-local '== 100'
check "and read" has_numbered years 0 100
