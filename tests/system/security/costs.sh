#!/usr/bin/env bash
# No request ends a node, takes it beyond its memory, or holds its loop: every list of every API, on a node with much state.
#   costs.sh [--all] [API...]    --all: every version whose lists differ, both listeners, and more sizes
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
SKIFF_SERVER=${SKIFF_SERVER:-$skiff} run_python_test "$@"
