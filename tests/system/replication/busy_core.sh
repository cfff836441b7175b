#!/usr/bin/env bash
# Three nodes take records on one core, beside ten busy processes. No leadership moves.
#
#   tests/system/replication/busy_core.sh [SECONDS]
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
SKIFF_SERVER=${SKIFF_SERVER:-$skiff} run_python_test "${1:-600}"
