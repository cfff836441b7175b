#!/usr/bin/env bash
# A change of settings that deletes records says how many, and asks on a terminal.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
require_features pseudo-terminals
python3 -B "$test_folder/$scenario.py" "$work" "$skiff" "$built_skiff" "$@"
