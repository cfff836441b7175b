#!/usr/bin/env bash
# Commands that must not give a sure answer that is wrong: after a long prompt, with times, with client files, and about schemas.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
require_features pseudo-terminals
export PYTHONPATH=$PYTHONPATH:$root/tests/system/faults
run_python_test "$@"
