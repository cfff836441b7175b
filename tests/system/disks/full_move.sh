#!/usr/bin/env bash
# A replica moves away from a volume that has no free byte, and not to one that is too small for it.
. "$(dirname "${BASH_SOURCE[0]}")/volumes.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "it is about Skiff's disks"
command -v kcat >/dev/null || skip_all "kcat is not installed"

small=$TEST_VOLUMES/0/data large=$work/large
records() { seq -f '%010000g' "$@"; }
produce() { records "$@" | timeout 60 kcat -q -b "$bootstrap" -P -t t -X enable.idempotence=true; }
move_to() {
  echo "{\"partitions\":[{\"topic\":\"t\",\"partition\":0,\"replicas\":[0],\"log_dirs\":[\"$1\"]}]}" >"$work/plan.json"
  "$skiff" reassign-partitions --bootstrap-server "$bootstrap" --reassignment-json-file "$work/plan.json" --execute
}

must "a node is configured" cluster configure --nodes 1 --port 0 --set "metadata.log.dir=$work/metadata" --set log.segment.bytes=1048576
must "a volume of 32 MiB" give_volume 0 32m
sed -i "s|^log.dirs=.*|&,$large|" "$work/cluster/0/server.properties"
must "it starts" cluster start --wait --timeout 60
bootstrap=$(cluster bootstrap)
must "20 MB lie on the volume" eval '"$tools/admin" "$bootstrap" create t 1 1 && produce 1 2000 && ls "$small/t-0"'
fill_volume 0
must "another program fills it" await 30 shows "$small is full" node_log 0
must "the replica moves away" eval 'move_to "$large" && await 60 lacks ^t-0 ls "$small"'
check "and takes records again" produce 2001 2500
matches "it no longer fits where it was" 'too little space' "$(move_to "$small" 2>&1)"
check "all records are there" cmp <(records 2500) <(timeout 60 kcat -q -b "$bootstrap" -C -e -t t -X fetch.wait.max.ms=10)
