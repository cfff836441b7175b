#!/usr/bin/env bash
# sequences.sh [--slow-flush] [OPTIONS of `oracle.py compare`]: Skiff and Kafka respond alike to random sequences, and a planted difference
# is found. With --slow-flush, each flush of Skiff takes 15 ms, so a request can meet records that are acknowledged but not flushed.
# shellcheck disable=SC2154,SC2034 # what lib.sh has
. "$(dirname "${BASH_SOURCE[0]}")/../beside_kafka.sh"
here=$root/tests/compat/oracle
. "$here/brokers.sh"
command -v python3 >/dev/null || skip_all "python3 is not installed"

# The sequences create thousands of topics, whose flushes would take most of the time on a disk.
data=$(mktemp -d -p /dev/shm 2>/dev/null || mktemp -d -p "$work")
trap 'status=$?; kafka kill 0; cluster kill 0; rm -rf "$data"; (exit "$status"); leave' EXIT
export KAFKA_NODE_OPTS="-XX:TieredStopAtLevel=1 -XX:-UseG1GC -XX:+UseSerialGC"
must "Apache Kafka starts" start_broker kafka start 1 --set "log.dirs=$data/kafka"
preload=
if [[ ${1:-} == --slow-flush ]]; then
  shift
  preload=$tools/disk-fault.so
  echo "fdatasync -15 $data/skiff/" >"$work/fault"
fi
SKIFF_FAULT=$work/fault LD_PRELOAD=$preload start_broker start_cluster 1 --set "log.dirs=$data/skiff"
kafka_address=$(kafka bootstrap)

check "regressions.txt has Kafka's responses" "$here/oracle.py" replay "$kafka_address" "$here/regressions.txt"
"$here/oracle.py" compare "$kafka_address" "$bootstrap" "$@" || failures=1

must "Skiff stops" cluster stop
must "Skiff starts without verifying transactions" cluster start --wait --set transaction.partition.verification.enable=false
"$here/oracle.py" compare "$kafka_address" "$bootstrap" --count 100 >"$work/planted"
same "this planted difference fails the run" 1 $?
awk '/^not ok/ { is_first = /- Produce/ && !seen++ } is_first && /^[<>]/' "$work/planted" >"$work/transcript"
matches "its sequence shrinks to at most six requests" '^[1-6]$' "$(grep -c '^>' "$work/transcript")"
check "Kafka replays it" "$here/oracle.py" replay "$kafka_address" "$work/transcript"
matches "Skiff does not" 'response [0-9] is' "$("$here/oracle.py" replay "$bootstrap" "$work/transcript")"
