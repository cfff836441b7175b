#!/usr/bin/env bash
# The rate at which `skiff consume` searches records, beside that at which it only decodes and prints them.
#
#   [ROUNDS=3] tests/bench/filters.sh [RECORDS [FORMAT]...]
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../support/rig.sh"
python3 "$root/tests/bench/filters.py" "$work" "$skiff" "$tools/skiff" "$@"
