#!/usr/bin/env bash
# Faults on request, seen by raw requests: each effect and action, shards, a cluster, bad input and access.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
