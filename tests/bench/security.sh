#!/usr/bin/env bash
# What TLS and ACLs cost, beside Apache Kafka. Prints lines for the results of bench.sh.
#
#   tests/bench/security.sh [ROUNDS [MEGABYTES [SYSTEM,...]]]
. "$(dirname "${BASH_SOURCE[0]}")/../support/rig.sh"
. "$root/tests/compat/kafka-env.sh"
kafka=$root/tests/compat/kafka-node.sh
[[ -z $(kafka_missing) ]] || kafka=
python3 -B "$root/tests/bench/security.py" "$work" "$skiff" "$tools/skiff" "${1:-3}" "${2:-1000}" "${3:-skiff-fsync,skiff-os,kafka}" $kafka
