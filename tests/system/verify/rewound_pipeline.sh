#!/usr/bin/env bash
# `skiff verify` goes on checking transactions after the committed offset of its pipeline has gone back.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
