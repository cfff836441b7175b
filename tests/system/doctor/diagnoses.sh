#!/usr/bin/env bash
# health, doctor, node list and the dashboard name the cause, and say what they have not checked.
# shellcheck source=tests/security/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../security/lib.sh"
PYTHONPATH=$root/tests/compat:$root/tests/security python3 -B "$root/tests/integration/$scenario.py" "$work" "$skiff" "$tools/skiff"
