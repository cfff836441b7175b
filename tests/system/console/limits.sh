#!/usr/bin/env bash
# No visitor or user of the console shuts the others out, also behind a proxy.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
