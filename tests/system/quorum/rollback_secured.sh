#!/usr/bin/env bash
# Nodes that have halted after a rollback still take logins over TLS, so that doctor can name the command.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
SKIFF_SERVER=${SKIFF_SERVER:-$skiff} run_python_test "$@"
