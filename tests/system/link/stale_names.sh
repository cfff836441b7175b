#!/usr/bin/env bash
# A broker's name leads to another broker for a while. When the name is right again, the cluster and its link recover without a restart.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
