#!/usr/bin/env bash
# One user fills what all share (common/budgets.def). The others are still served, and the log and a metric name the limit.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
SKIFF_SERVER=${SKIFF_SERVER:-$skiff} run_python_test "$@"
