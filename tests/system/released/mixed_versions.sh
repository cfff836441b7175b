#!/usr/bin/env bash
# An upgrade, the way back and the upgrade again, on three nodes that are both broker and controller.
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"
raw() { python3 "$root/tests/system/backup/ask.py" "$bootstrap" "$@"; }
kept() { kcat -q -b "$bootstrap" -C -e -X fetch.wait.max.ms=10 -t kept -f '%o:%s\n' | xargs; }
save_kept() {
  "$tools/admin" "$bootstrap" create kept 1 3 && seq 5 | kcat -b "$bootstrap" -P -X enable.idempotence=true -t kept && raw trim kept 3 &&
    tool backup "$work/backup" --topic kept && "$tools/admin" "$bootstrap" delete kept
}
command -v python3 >/dev/null || skip_all "python3 is not installed"

start_old_cluster 3 3 0
start_clients --set linger.ms=25 # a request every 5 ms for a minute would make this the most expensive script of make check
must "today's program makes a backup of the old cluster" save_kept
swap_to new 0 1
check_refused_for 2
matches "a restore that needs today's brokers is refused" "broker 2 cannot restore.*Nothing was restored" "$(answer_of restore "$work/backup")"
swap_to new 2
check "now it works" tool restore "$work/backup"
swap_to old 0 1 2
same "the old nodes serve the restored topic" "3:4 4:5" "$(kept)"
swap_to new 2 1 0
check_raised
finish_clients
