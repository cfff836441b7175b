#!/usr/bin/env bash
# What works with Kafka's tools works with Skiff's, and every command finds the same cluster.
#   --kafka: gives the same files and arguments to Kafka's tools instead.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
if [[ ${1:-} == --kafka ]]; then
  # shellcheck source=tests/compat/kafka-env.sh
  . "$root/tests/compat/kafka-env.sh"
  missing=$(kafka_missing)
  [[ -z $missing ]] || skip_all "$missing"
  export KAFKA_TOOL=$root/tests/compat/kafka-tool.sh
fi
python3 -B "$test_folder/$scenario.py" "$work" "$skiff" "$tools/skiff"
