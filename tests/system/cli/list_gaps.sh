#!/usr/bin/env bash
# What the commands do about things that a list lacks: hidden by ACLs, on a node that is down, or created after the start.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
export PYTHONPATH=$PYTHONPATH:$root/tests/system/link
run_python_test "$@"
