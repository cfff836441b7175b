#!/usr/bin/env bash
# A link with a reader's rights at a secured source; ACLs, quotas and the rate; who may steer a link.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
