#!/usr/bin/env bash
# Three nodes register schemas at once, while the leader of _schemas is killed or stands still.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_registry_test
