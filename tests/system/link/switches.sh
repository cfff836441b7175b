#!/usr/bin/env bash
# Drills and switches leave nothing behind by which a later one would lose or skip records.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
