#!/usr/bin/env bash
# From the release 0.2.0 that has skiff.version 8: an upgrade, the way back and the upgrade again.
export RELEASED_COMMIT=f6ffa4a2
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"

start_old_cluster 3 3 0
start_clients --rate 500
swap_to new 0 1 2
swap_to old 0 1 2
swap_to new 2 1 0
matches "the level is still that of the release" '^8 ' "$(levels)"
matches "one command raises it" "skiff.version is raised from 8 to 9.*status 0" "$(answer_of features upgrade)"
finish_clients
