#!/usr/bin/env bash
# A user finds the three bad records among many, corrects one, and sends it again.
#
#   tests/system/cli/find_and_send.sh [RECORDS]
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
