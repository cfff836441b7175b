#!/usr/bin/env bash
# `skiff verify` replaces consumers that get no more records from a healthy cluster.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
