#!/usr/bin/env bash
# skiff cluster connections and bundle, on a secured node with two shards.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
