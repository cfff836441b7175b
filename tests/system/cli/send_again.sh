#!/usr/bin/env bash
# skiff produce: records that are sent again, and what it points out before it writes.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
