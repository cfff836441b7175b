#!/usr/bin/env bash
# A link between two Skiff nodes: what follows, a promotion, a reversal and a failover.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
