#!/usr/bin/env bash
# Every served API at every version, asked without the right.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test
