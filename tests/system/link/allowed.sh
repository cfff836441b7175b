#!/usr/bin/env bash
# Which files and addresses a link may use, and what the audit log says of them.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
