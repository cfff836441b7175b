#!/usr/bin/env bash
# The disk fails while records are on their way from a file to a consumer. The consumer only sees a connection that breaks, so the log must
# say why.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the fault is planted in Skiff"
command -v kcat >/dev/null || skip_all "kcat is not installed"
skiff=$root/tests/system/disks/faulty_node.sh

has_said() { [[ $(node_log 0) == *"/large-0/"*"cannot be read"* ]]; }
consume() { kcat -q -E -b "$bootstrap" -C -e -t large -p 0 -o beginning -f '%s\n'; }

start_cluster 1 --set log.flush.direct.min.bytes=0 # or the records may be sent from memory
must "a topic" "$tools/admin" "$bootstrap" create large 1 1
seq -f "%01000g" 1 2000 | kcat -b "$bootstrap" -P -t large -p 0
printf 'sendfile 5 /large-0/' >"$work/cluster/0/fault"
consume >"$work/read" 2>"$work/errors" &
background+=($!)
check "what cannot be read is named" await 20 has_said
: >"$work/cluster/0/fault"
check "the consumer goes on when it can" wait "${background[0]}"
same "and has all records" 2000 "$(grep -c '^0' "$work/read")"
((failures == 0))
