#!/usr/bin/env bash
# A link from Kafka 2.1, which has no topic ids, and whose Fetch does not say where two logs diverge.
export KAFKA_RELEASE=2.1.1 KAFKA_NODE_OPTS="-XX:TieredStopAtLevel=1 -Xms64M -Xmx400M"
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
# shellcheck source=tests/compat/kafka-env.sh
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"
SKIFF_SERVER=$skiff run_python_test "$root"
