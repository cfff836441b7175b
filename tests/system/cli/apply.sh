#!/usr/bin/env bash
# skiff export, plan and apply, on a secured node.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
