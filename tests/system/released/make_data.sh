#!/usr/bin/env bash
# Makes the data that old_data.sh opens, with the program of a released commit:
#
#   tests/system/released/make_data.sh COMMIT      writes tests/system/released/data/COMMIT.tar.gz and COMMIT.txt, what clients saw of it
#
# Three nodes hold every codec, headers, nulls, several segments, deleted records, a topic that was created again, changed settings,
# committed offsets. Node 0 is stopped in order, the others are killed. Needs kcat and Python with confluent-kafka.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
here=$root/tests/system/released
. "$here/lib.sh"

commit=${1:?a released commit}
must "the release is built" build_released "$commit"
skiff=$released
start_cluster 3 --set log.retention.ms=-1 --set offsets.retention.minutes=2147483647 --set offsets.topic.num.partitions=2 --set offsets.topic.replication.factor=3
must "clients fill it" "${PYTHON:-python3}" "$here/fill.py" "$bootstrap"
print_contents "$bootstrap" >"$golden/$commit.txt"
must "node 0 stops" cluster stop 0
for node in 1 2; do must "node $node is killed" cluster kill "$node"; done
tar -C "$work/cluster" --sparse -cf - 0/data 1/data 2/data | gzip -9n >"$golden/$commit.tar.gz"
ls -l "$golden/$commit".*
