#!/usr/bin/env bash
# A backup holds what read_committed sees, at the same offsets.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

contents() { offset_of t -1 && read_all t -f '%o %s\n' -X "isolation.level=$1"; }
data=$work/cluster/0/data

new_cluster 1 --set transaction.state.log.num.partitions=1
must "transactions commit and abort" python3 -B "$root/tests/compat/partition_txn.py" "$bootstrap"
must "the node stops" cluster stop
check "check-log finds its files sound" "$program" check-log "$data"
truncate -s 34 "$data"/t-0/*.txnindex
refuses "but not an index that has lost an entry" "does not fit its seal" "$program" check-log "$data"
must "the node starts" cluster start

must "a transaction stays open" raw begin t
send t <<<behind
refuses "the backup waits for it" "the transaction at offset 11 is still open" backup "$work/early" --timeout 3
must "it is aborted" raw fence
must "then the topic is saved" shows 'is complete' backup "$work/saved"
expected=$'14\n0 one-0-0\n6 two-1-0\n12 behind'
same "a consumer sees the committed records" "$expected" "$(contents read_committed)"

# The backup has noted all ends when it creates its first file. It then waits for the open transaction.
must "another transaction stays open" raw begin t
backup "$work/busy" >"$work/said" 2>&1 &
running=$!
background+=("$running")
must "a backup has noted the end" await 30 test -e "$work/busy/records/t/0"
must "the transaction ends beyond it" raw fence
wait "$running"
same "the backup ends with a failure" 1 $?
matches "and does not call itself complete" 'is finished, but .* only a part of a transaction' "$(<"$work/said")"

cluster clean
new_cluster 1
check "whoever uses that backup is told" shows 'a transaction may be there only in part' restore "$work/busy" --verify
must "the first one is restored" shows 'Every record has its old offset\.$' restore "$work/saved"
same "with only those" "$expected" "$(contents read_uncommitted)"
