#!/usr/bin/env bash
# Skiff's commands on Apache Kafka, where some of what they rely on is hidden or missing.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
# shellcheck source=tests/compat/kafka-env.sh
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"
export PYTHONPATH=$PYTHONPATH:$root/tests/system/link
python3 -B "$test_folder/$scenario.py" "$work" "$root/tests/compat/kafka-node.sh" "$tools/skiff"
