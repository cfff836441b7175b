#!/usr/bin/env bash
# From commit af3dc46a, which has skiff.version 7: an upgrade, the way back and the upgrade again. Then the level is raised.
export RELEASED_COMMIT=af3dc46a
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"

start_old_cluster 3 3 0
start_clients --rate 500
swap_to new 0 1
matches "the level is not raised while node 2 is old" "Upgrade these nodes first: 2.status 1" "$(answer_of features upgrade)"
swap_to new 2
swap_to old 0 1 2
swap_to new 2 1 0
same "no level has risen so far" "7 9 -" "$(levels)"
matches "one command raises it" "skiff.version is raised from 7 to 9.*status 0" "$(answer_of features upgrade)"
must "producer and group go on" clients_go_on
finish_clients
