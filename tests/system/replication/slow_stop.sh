#!/usr/bin/env bash
# A broker whose metadata lags behind the controller's stops only when it has applied the moves of its leaderships.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
SKIFF_SERVER=${SKIFF_SERVER:-$skiff} run_python_test "$@"
