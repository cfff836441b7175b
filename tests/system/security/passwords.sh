#!/usr/bin/env bash
# Config providers, JAAS files, and what must not reach logs, files of others and terminals.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
