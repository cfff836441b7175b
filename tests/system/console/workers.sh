#!/usr/bin/env bash
# The console's workers have no secrets, are confined, and share a part of the node's memory limit.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
