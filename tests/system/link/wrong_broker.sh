#!/usr/bin/env bash
# The address of a source broker leads to another one. A promotion must not take that one's groups for all there are.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
