#!/usr/bin/env bash
# Each kind of unhealthy node is demoted, is not fenced, and leads again later. It is the active controller, or with --broker another node.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
SKIFF_SERVER=${SKIFF_SERVER:-$skiff} run_python_test "$@"
