#!/usr/bin/env bash
# The options that choose what a link copies, and what it deletes.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
