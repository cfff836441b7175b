#!/usr/bin/env bash
# alone
# Thirty nodes in five racks hold 3,000 partitions with three replicas. load.py writes and reads each of them all the time, and
# `skiff verify` adds a group and transactions. Nodes are killed, a rack is drained, and each node is restarted.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "only Skiff has drains"
ulimit -n "$(ulimit -Hn)" # each client of the verifier connects to each node

# One disk is slow at the flushes of thirty nodes, and a killed process loses nothing of the page cache anyway. So the data is in memory
# if there is room.
data=$work/data
if (($(df --output=avail -m /dev/shm 2>/dev/null | tail -n 1) + 0 >= 1900)); then
  data=$(mktemp -d -p /dev/shm)
  trap '(($? == 0)) || failures=1; ((failures == 0)) || cp -r "$data" "$work/data"; rm -rf "$data"; leave' EXIT
fi
SKIFF_BUILD=${SKIFF_BUILD:-release} run_python_test "$data"
