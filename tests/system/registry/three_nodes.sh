#!/usr/bin/env bash
# Three nodes register schemas at once, while the leader of _schemas is killed or stands still.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test
