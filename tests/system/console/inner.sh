#!/usr/bin/env bash
# How the console reaches brokers and registries for a user, and what nobody else gains by asking in the same way.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
