#!/usr/bin/env bash
# The address of a source broker leads to another broker or cluster. A promotion must not take its groups for the right ones.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
