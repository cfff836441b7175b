#!/usr/bin/env bash
# The console's routes that filter, decode, export and send records again, and the one that tells a user's rights.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
