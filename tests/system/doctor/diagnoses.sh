#!/usr/bin/env bash
# health, doctor, node list and the dashboard name the cause, and say what they have not checked.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
python3 -B "$test_folder/$scenario.py" "$work" "$skiff" "$tools/skiff"
