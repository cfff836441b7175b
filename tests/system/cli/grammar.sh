#!/usr/bin/env bash
# Each `skiff NOUN VERB` has the same options, help, exit statuses, suggestions and completion. Needs no cluster.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
python3 -B "$test_folder/$scenario.py" "$work" "$skiff" "$built_skiff"
