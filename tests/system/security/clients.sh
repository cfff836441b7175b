#!/usr/bin/env bash
# Clients of the matrix (tests/compat/clients) log in with each mechanism, with and without TLS, and with a certificate. Each writes a
# record and reads it in a group, as a user who has only the ACLs for that; on Skiff, and on Apache Kafka with the same settings.
# The results are the rows CLIENT-logins of the matrix.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
. "$root/tests/compat/kafka-env.sh"
kafka=$root/tests/compat/kafka-node.sh
reason=$(kafka_missing)
[[ -z $reason ]] || { skip kafka "$reason"; kafka=; }
usable=()
for client in java-4 confluent-kafka kafka-python kafkajs franz-go; do
  reason=$("$root/tests/compat/clients/set_up.sh" "$client" 2>&1)
  case $? in
    0) usable+=("$client") ;;
    77) skip "$client" "$reason" ;;
    *) not_ok "$client: its setup" && echo "$reason" ;;
  esac
done
run_python_test "$kafka" "${usable[@]}"
