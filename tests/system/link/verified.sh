#!/usr/bin/env bash
# `skiff verify` moves between two clusters of three nodes: by a promotion, a reversal and a failover.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
