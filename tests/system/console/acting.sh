#!/usr/bin/env bash
# The node checks a login once and then acts for the user: brokers, controllers and registries see that user and the visitor's address.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
