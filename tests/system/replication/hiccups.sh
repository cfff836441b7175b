#!/usr/bin/env bash
# Processes and disks hang for a while, and come back. That costs no record and no replica, and needs no operator.
# The arguments name cases of hiccups.py; without any, all run.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
command -v kcat >/dev/null || skip_all "kcat is not installed"
SKIFF_SERVER=${SKIFF_SERVER:-$skiff} run_python_test "$@"
