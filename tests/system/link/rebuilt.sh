#!/usr/bin/env bash
# The source is rebuilt with a new cluster id, or deletes a topic. What the link leaves behind keeps its records.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
