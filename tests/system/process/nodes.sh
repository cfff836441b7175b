#!/usr/bin/env bash
# `skiff server --nodes` and --print-json: see nodes.py.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$(find_free_ports 3)"
