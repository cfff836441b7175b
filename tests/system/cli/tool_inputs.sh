#!/usr/bin/env bash
# What works with Kafka's tools works with Skiff's, and every command finds the same cluster.
#   --kafka: gives the same files and arguments to Kafka's tools instead.
# shellcheck source=tests/security/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../security/lib.sh"
if [[ ${1:-} == --kafka ]]; then
  # shellcheck source=tests/compat/kafka-env.sh
  . "$root/tests/compat/kafka-env.sh"
  missing=$(kafka_missing)
  [[ -z $missing ]] || skip_all "$missing"
  export KAFKA_TOOL=$root/tests/compat/kafka-tool.sh
fi
PYTHONPATH=$root/tests/compat:$root/tests/security python3 -B "$root/tests/integration/$scenario.py" "$work" "$skiff" "$tools/skiff"
