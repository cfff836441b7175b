#!/usr/bin/env bash
# An upgrade, the way back and the upgrade again, with controllers (0 to 2) and brokers (3 to 5) in processes of their own. First the
# controllers are upgraded before the brokers, then after them.
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"
is_active() { shows "\"active_controller\":$1," tool node list --json; }

start_old_cluster 6 3 3
start_clients
swap_to new 0 1 2 3 4
check_refused_for 5
swap_to new 5
swap_to old 0 1 2 3 4 5
swap_to new 3 4 5
check_refused_for 0,1,2
swap_to new 0 1

must "the last old controller stops" cluster stop 2
must "a new one is active" await 60 is_active '[01]'
matches "the levels are not raised behind its back" "Controller 2 .*status 1" "$(answer_of features upgrade)"
must "it starts again" start_as 2 old
must "and follows" await 60 runs_version 2 old
check_refused_for 2
swap_to new 2
check_raised

has_ended() { ! grep -qE '^State:.[^Z]' "/proc/$(node_pid "$1")/status"; }
cluster stop 5 && start_as 5 old
check "the way back is closed: an old broker ends" await 60 has_ended 5
check "and says why" shows "skiff.version at level 9, which this broker does not support" node_log 5
swap_to new 5
finish_clients
