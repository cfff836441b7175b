#!/usr/bin/env bash
# `skiff doctor` names a shard whose loop has no idle time. Slow writes keep that loop busy, so the test needs no core for itself.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "only Skiff has shards"
doctor() { "$skiff" doctor --bootstrap-server "$bootstrap" --timeout-ms 20000 || true; }

SKIFF_FAULT=$work/fault LD_PRELOAD=$tools/disk-fault.so start_cluster 1 --set num.shards=2 --set log.flush.policy=os
must "a topic is created" "$tools/load" create "$bootstrap" hot 1 1
check "an idle node is not saturated" lacks 'is saturated' doctor
echo "pwritev -300 /hot-0/" >"$work/fault"
"$tools/load" closed "$bootstrap" hot 4 1 100 120 >/dev/null &
producer=$!
background+=("$producer")
must "records arrive" await 30 shows hot-0 find "$work/cluster/0/data" -name hot-0
if [[ -d $work/cluster/0/data/hot-0 ]]; then shard=0; else shard=1; fi
check "the doctor names the shard of the hot partition" await 60 shows "shard $shard of node 0 is saturated" doctor
check "and advises more partitions, since the other shard idles" shows 'more partitions' doctor
kill "$producer"
rm "$work/fault"
check "the finding ends with the load" await 60 lacks 'is saturated' doctor
