#!/usr/bin/env bash
# The questions of rights.sh go to Apache Kafka, too. The answers must be the same.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"
scenario=rights run_python_test "$root/tests/compat/kafka-node.sh"
