#!/usr/bin/env bash
# A move from three running brokers of Apache Kafka (KAFKA_RELEASE; 2.x has ZooKeeper), with killed leaders on both sides, and the way back.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
# shellcheck source=tests/compat/kafka-env.sh
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"
missing=$(KAFKA_RELEASE='' "$root/tests/compat/clients/set_up.sh" kafka-streams) || skip_all "$missing"
export KAFKA_NODE_OPTS="-XX:TieredStopAtLevel=1 -Xms64M -Xmx400M"
SKIFF_SERVER=$skiff run_python_test "$root" "$kafka_version"
