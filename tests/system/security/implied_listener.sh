#!/usr/bin/env bash
# The controller listener of a config that names none has the security of the listener for brokers, and its cluster survives a full stop.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
