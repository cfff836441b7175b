#!/usr/bin/env bash
# A start after kill -9 tells its progress, and one log whose disk hangs does not hold up the others.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the fault is planted in Skiff"
command -v kcat >/dev/null || skip_all "kcat is not installed"
skiff=$root/tests/system/disks/faulty_node.sh

metrics() { "$tools/scrape" "$(http_of 0)" /metrics; }
# The hanging flush ends after more than the time between two lines of progress.
release_disk() { printf 'fdatasync -1100 /slow-0/' >"$work/fault" && mv "$work/fault" "$work/cluster/0/fault"; }

# Nothing is flushed, so recovery has to do that.
start_cluster 1 --set log.flush.policy=os --set admin.http.listener=127.0.0.1:0
must "a topic" "$tools/admin" "$bootstrap" create slow 5 1
for partition in 0 1 2 3 4; do seq 100 | kcat -b "$bootstrap" -P -t slow -p "$partition"; done
cluster kill 0
printf 'fdatasync -1 /slow-0/' >"$work/cluster/0/fault"
cluster restart 0
must "the metrics show one log left" await 30 shows '^skiff_recovery_remaining_logs 1$' metrics
check "and the bytes of the others" shows "^skiff_recovery_read_bytes_total $(cat "$work"/cluster/0/data/slow-[1-4]/*.log | wc -c)$" metrics
release_disk
check "the log tells the progress" await 30 shows '4 of 5 logs are recovered' node_log 0
check "and the end" await 30 shows 'opened 5 logs in [0-9]+ ms with 2 threads' node_log 0
: >"$work/cluster/0/fault"
must "the node serves" await 30 "$probe" ready 1 "$bootstrap"
same "all records" 500 "$(kcat -q -b "$bootstrap" -C -e -t slow -X fetch.wait.max.ms=10 | wc -l)"
((failures == 0))
