#!/usr/bin/env bash
# The broker with a share group's state is down, while the group's coordinator and its partition's leader run.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
export PYTHONPATH=$PYTHONPATH:$root/tests/system/link
run_python_test "$@"
