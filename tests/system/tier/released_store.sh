#!/usr/bin/env bash
# A cluster of release af3dc46a with a tiered topic is upgraded node by node. Its store gets an owner only with skiff.version 8.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
. "$root/tests/system/released/lib.sh"
build_released af3dc46a || skip_all "$why_not"
today=$skiff

stored=0
adds_to_store() {
  send_numbered years "$stored" $((stored + 100)) && stored=$((stored + 100)) && await_slowly offset_is years earliest-local "== $stored"
}
upgrade_node() { cluster stop "$1" && sed -i "s|^server=.*|server=$today|" "$work/cluster/cluster" && come_back "$1"; }
has_owner() { compgen -G "$objects/*/owner"; }

skiff=$released
start_tiered_cluster 3 "file://$objects"
skiff=$today
must "the release has a tiered topic" admin create years 1 3 "${tiered[@]}" segment.ms=200
must "and copies it" adds_to_store
must "one node is upgraded" upgrade_node 0
for node in 0 1; do
  must "node $node leads" await_slowly lead_from "$node" years
  check "and copies" adds_to_store
done
for node in 1 2; do must "node $node is upgraded" upgrade_node "$node"; done
check "the cluster copies" adds_to_store
check "the store has no owner so far" eval '! has_owner'
check "the release can restore from it" await_slowly shows "years.*records $stored" "$released" restore --verify "file://$objects"
must "skiff.version is raised" tool features upgrade
check "the store is claimed without a command" await_slowly shows "all brokers see the same object store" tool doctor
check "and has an owner" has_owner
check "the cluster goes on copying" adds_to_store
check "all records are read" has_numbered years 0 "$stored"
must "the cluster stops" cluster stop
check "the store can be restored" shows "years.*records $stored" "$today" restore --verify "file://$objects"
