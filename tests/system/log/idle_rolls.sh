#!/usr/bin/env bash
# Retention, DeleteRecords, compaction and tiering close the segments of more idle partitions at once than there are file descriptors.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
command -v prlimit >/dev/null || skip_all "prlimit is not installed"
export PYTHONPATH=$PYTHONPATH:$root/tests/system/link
run_python_test "$@"
