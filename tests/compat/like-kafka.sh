#!/usr/bin/env bash
# like-kafka.sh server --config FILE: a node of Skiff that has Kafka's defaults where FILE names no value.
# It is the SKIFF_SERVER for comparisons with Kafka, and for Kafka's own suites. LIKE_KAFKA_PROGRAM names another build.
set -eu
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
overrides=()
while IFS= read -r line; do
  [[ $line == '#'* ]] || grep -q "^${line%%=*}=" "$3" || overrides+=(--override "$line")
done <"$root/deploy/package/config/kafka-defaults.properties"
# deploy/local-cluster.sh knows its nodes by their last argument.
exec "${LIKE_KAFKA_PROGRAM:-$root/build/release/skiff}" "$1" "${overrides[@]}" "${@:2}"
