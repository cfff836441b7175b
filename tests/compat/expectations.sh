#!/usr/bin/env bash
# Runs expectations.py on Skiff, or with the argument `kafka` on Apache Kafka.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
command -v python3 >/dev/null || skip_all "python3 is not installed"

server=$skiff
if [[ ${1-} == kafka ]]; then
  # shellcheck source=tests/compat/kafka-env.sh
  . "$root/tests/compat/kafka-env.sh"
  missing=$(kafka_missing)
  [[ -z $missing ]] || skip_all "$missing"
  server=$root/tests/compat/kafka-node.sh
fi
python3 -B "$root/tests/compat/expectations.py" "$work" "$server" "$skiff" "$@" || failures=1
