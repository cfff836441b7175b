#!/usr/bin/env bash
# /ready?in-sync, the probe for rolling restarts. A throttle stands in for a large backlog.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
