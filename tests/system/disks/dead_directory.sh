#!/usr/bin/env bash
# One of a node's two log directories fails, and the node goes on with the other: its partitions have other leaders, and the producer, which
# is idempotent, doubles nothing.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the fault is planted in Skiff"
skiff=$root/tests/system/disks/faulty_node.sh

must "three nodes are configured" cluster configure --nodes 3 --port 0 --set default.replication.factor=3 --set min.insync.replicas=2
for i in 0 1 2; do sed -i "s|^log.dirs=\\(.*\\)|log.dirs=\\1,\\1-second|" "$work/cluster/$i/server.properties"; done
must "they start" cluster start --wait --timeout 60
bootstrap=$(cluster bootstrap)

client_start "$bootstrap" dead-directory --rate 2000 --lines 20000
must "records stream" ask await-acks
must "all replicas are in sync" ask await-isr 3
for node in 0 1 2; do
  ask mark
  printf 'fdatasync 5 /data-second/' >"$work/cluster/$node/fault"
  check "node $node says that a directory is offline" await 20 shows 'data-second is offline' node_log "$node"
  check "every partition takes records" ask await-acks 5000
  ask gaps
  must "the node is there" "$probe" ready 3 ${bootstrap//,/ }
  rm "$work/cluster/$node/fault"
  must "with a sound disk it starts again" cluster restart "$node"
  must "and is back in sync" ask await-isr 3
done
check "nothing is lost, doubled or reordered" client_finish
