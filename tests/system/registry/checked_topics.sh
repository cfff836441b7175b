#!/usr/bin/env bash
# Topics with schema.check on three nodes, of which one serves the registry, with kcat as the producer.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
