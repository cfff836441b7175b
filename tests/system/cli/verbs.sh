#!/usr/bin/env bash
# The verbs of topic, group, acl, user, quota, txn, node and cluster on one secured node; prompts and progress on a terminal.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
require_features pseudo-terminals
python3 -B "$test_folder/$scenario.py" "$work" "$skiff" "$built_skiff" "$@"
