#!/usr/bin/env bash
# Runs the load from which packages get their profile (deploy/optimized.mk), on loopback, for about half a minute.
#
#   train.sh SERVER TOOLS      SERVER writes its counts when it exits; TOOLS is the folder of the plain build
set -euo pipefail
server=$(realpath "$1") tools=$(realpath "$2")
work=${server%/*}/training

cluster() { SKIFF_PROBE=$tools/probe "${BASH_SOURCE[0]%/*}/../local-cluster.sh" "$@" --dir "$work"; }
load() { "$tools/load" "$1" "$address" "${@:2}"; }
tool() { env -u SKIFF_COMMAND_CONFIG "$tools/skiff" "$1" --bootstrap-server "$address" "${@:2}"; }

start() { # NODES FLUSH-POLICY SHARDS
  cluster clean
  cluster start --nodes "$1" --port 0 --wait --server "$server" --set "log.flush.policy=$2" --set "num.shards=$3" \
    --set log.retention.ms=-1 --set log.cleaner.backoff.ms=20 --set group.initial.rebalance.delay.ms=0 \
    --set group.consumer.assignment.interval.ms=0 --set broker.demotion.timeout.ms=60000 # the clients follow no new leader
  replicas=$1
  address=$(cluster bootstrap | cut -d, -f1)
}

train_requests() { # ROUNDS
  load create single 1 "$replicas"
  load create wide 20 "$replicas"
  "$tools/train-client" "$address" single "$1"
  load closed wide 40 1 100 1
  load produce single -1 20
  load consume single
}

train_librdkafka() {
  local codec
  for codec in none lz4 zstd; do
    tool producer-perf-test --topic wide --num-records 20000 --record-size 200 --command-property "compression.type=$codec" \
      enable.idempotence=true batch.num.messages=20
  done
  tool consumer-perf-test --topic wide --num-records 60000
}

train_coordinators() {
  load create jobs 4 "$replicas"
  load share-fill jobs 5000
  tool configs --alter --group workers --add-config share.auto.offset.reset=earliest
  load share-rate jobs workers 8 5000 1
  load txn-rate jobs 8 1
  load txn-read jobs committed 1
  load rebalance members 20 10
  load consumers wide
  load commit-many wide 100
}

train_storage() {
  load create keyed 1 1
  load fill keyed 1 20
  load seek keyed 1 100
  load seal keyed 1
  load compact keyed
}

train_failover() {
  load create many 2000 "$replicas"
  load metadata 20
  cluster stop 2
  cluster restart 2 --wait
}

leave() {
  local status=$?
  ((status == 0)) || echo "The training for the profile has failed. The nodes' logs are in $work. PGO=off builds without it." >&2
  cluster stop
  ((status != 0)) || cluster clean
}

exec >/dev/null
trap leave EXIT
start 1 os 1
train_requests 20000
train_librdkafka
train_coordinators
train_storage
start 1 fsync 2
train_requests 1000
start 3 os 1
train_requests 10000
train_failover
start 3 fsync 1
train_requests 1000
train_librdkafka
