#!/usr/bin/env bash
# An upgrade, the way back and the upgrade again, with controllers (0 to 2) and brokers (3 to 5) in processes of their own. First the
# controllers are upgraded before the brokers, then after them.
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"
is_active() { shows "\"active_controller\":$1," tool node list --json; }

start_old_cluster 6 3 3
start_clients
swap_to new 0 1 2 3 4
swap_to new 5
swap_to old 0 1 2 3 4 5
swap_to new 3 4 5
swap_to new 0 1

must "the last old controller stops" cluster stop 2
must "a new one is active" await 60 is_active '[01]'
must "it starts again" start_as 2 old
must "and follows" await 60 runs_version 2 old
swap_to new 2
finish_clients
