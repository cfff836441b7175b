#!/usr/bin/env bash
# Command line, console, metrics and doctor give the same facts: lags, transactions, few rights, a stuck link, an offline partition.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
export PYTHONPATH=$PYTHONPATH:$root/tests/system/link
run_python_test "$@"
