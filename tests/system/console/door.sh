#!/usr/bin/env bash
# A login at the console is never weaker than at the listener that it stands for; the console on a port of its own.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
