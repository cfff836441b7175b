#!/usr/bin/env bash
# The console's logins, sessions and rights on a secured node, and the console of a node without a config.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
