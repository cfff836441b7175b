#!/usr/bin/env bash
# The volume of one node of three is full: the others lead and take records within moments, nothing is lost or doubled, and the node is back
# in sync when it has space.
. "$(dirname "${BASH_SOURCE[0]}")/volumes.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "it is about Skiff's disks"

must "three nodes are configured" cluster configure --nodes 3 --port 0 --set default.replication.factor=3 --set min.insync.replicas=2
for i in 0 1 2; do must "a volume of 500 MiB for node $i" give_volume "$i" 500m; done
must "they start" cluster start --wait --timeout 60
bootstrap=$(cluster bootstrap)

client_start "$bootstrap" full-node --rate 2000 --lines 20000
must "records stream" ask await-acks
must "all replicas are in sync" ask await-isr 3
for node in 0 1 2; do
  ask mark
  fill_volume "$node"
  check "with node $node full every partition takes records" ask await-acks 5000
  check "the node says so" await 10 shows 'is full and takes no records' node_log "$node"
  check "and the others go on" ask await-acks 5000
  ask gaps
  must "the node is there" "$probe" ready 3 ${bootstrap//,/ }
  relieve_volume "$node"
  must "with space it is back in sync" ask await-isr 3
done
check "nothing is lost, doubled or reordered" client_finish
