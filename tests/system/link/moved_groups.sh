#!/usr/bin/env bash
# After __consumer_offsets has got more partitions, two brokers of Kafka list some groups. The link goes on copying their offsets.
export KAFKA_NODE_OPTS="-XX:TieredStopAtLevel=1 -Xms64M -Xmx400M"
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
# shellcheck source=tests/compat/kafka-env.sh
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"
SKIFF_SERVER=$skiff run_python_test "$root"
