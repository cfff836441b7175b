#!/usr/bin/env bash
# A node with eight shards that cannot reach its advertised address, as in a container: nothing listens there.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
