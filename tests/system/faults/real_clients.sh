#!/usr/bin/env bash
# Real clients under each fault, the same losses by a proxy in front of Apache Kafka, and Kafka Streams under a mix (SEED=N).
#
#   real_clients.sh [CLIENT | kafka]...
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
# shellcheck source=tests/compat/kafka-env.sh
. "$root/tests/compat/kafka-env.sh"
command -v kcat >/dev/null || skip_all "kcat is not installed"
(($#)) || set -- java-4 confluent-kafka franz-go sarama kafkajs kafka-streams kafka

set_up() {
  if [[ $1 != kafka ]]; then "$root/tests/compat/clients/set_up.sh" "$1"; elif kafka_missing | grep .; then return 77; fi
}
usable=()
for part; do
  reason=$(set_up "$part" 2>&1)
  case $? in
    0) usable+=("$part") ;;
    77) skip "$part" "$reason" ;;
    *) not_ok "$part: its setup" && echo "$reason" ;;
  esac
done
run_python_test "${usable[@]}"
