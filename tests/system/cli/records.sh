#!/usr/bin/env bash
# skiff produce, consume and schema, on a secured node.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
