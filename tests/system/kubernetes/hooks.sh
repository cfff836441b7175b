#!/usr/bin/env bash
# The chart's rendered scripts without Kubernetes: one node and its hooks, in a network of their own.
if [[ ${1:-} != inside ]]; then
  . "$(dirname "$0")/../../support/features.sh"
  require_features mount-namespaces localhost
  exec unshare --mount --net "$0" inside
fi
. "$(dirname "$0")/chart.sh"
use_helm_alone
PATH=${skiff%/*}:$PATH
ip link set lo up
echo 127.0.0.1 localhost kafka-skiff{,-0}."$domain" >hosts
must "the services have names" mount --bind hosts /etc/hosts

# Writes a ConfigMap's files into FOLDER/chart, with the pod's paths moved below FOLDER.
unpack() { # FOLDER CONFIG-MAP HELM-ARGUMENT...
  local data file
  mkdir -p "$1/chart" && ln -sfn ../node/chart "$1/installed"
  data=$(render_json --set replicas=1 "${@:3}" | jq --arg name "ConfigMap/$2" '.[$name].data' |
    sed -E "s#/(etc|run)/skiff|/var/lib/kafka/data#$work/$1#g")
  [[ $data == '{'* ]] || return 1
  for file in $(jq -r 'keys[]' <<<"$data"); do jq -r --arg file "$file" '.[$file]' <<<"$data" >"$1/chart/$file"; done
}

run_hook() { SKIFF_COMMAND_CONFIG=$1/client.properties timeout 60 bash "$1/chart/$1.sh"; } # NAME
hook() { unpack "$1" "kafka-skiff-$1" --set-json "$2" && run_hook "$1"; }                 # NAME VALUES

unpack node kafka-skiff
POD_NAME=kafka-skiff-0 SKIFF_COMMAND_CONFIG=node/client.properties bash node/chart/node.sh >node.log 2>&1 &
# shellcheck disable=SC2034 # for lib.sh
background=($!)
must "the node runs" await 60 is_healthy 1

for name in prepare apply; do
  check "$name takes a broker's setting" hook "$name" 'config={"log.retention.ms": -1}'
  check "but not a topic's" refuses 'no setting retention.ms' hook "$name" 'config={"retention.ms": -1}'
done
check "a config provider is no unknown setting" hook prepare \
  'config={"config.providers": "env", "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider"}'

first='topics=[{"name": "a-b"}, {"name": "a.b", "partitions": 2, "config": {"retention.ms": -1}}]'
check "topics are created" hook apply "$first"
check "one grows, with a short retention" hook apply 'topics=[{"name": "a.b", "partitions": 4, "config": {"retention.ms": 1000}}]'
check "a rollback passes" hook apply "$first"
check "and restores the retention" shows 'PartitionCount: 4.*retention.ms=-1' tool topics --describe
check "a quota is set" hook apply 'quotas=[{"clientId": "batch", "config": {"producer_byte_rate": 10485760}}]'
check "and the cluster has it" shows 'producer_byte_rate: 10M' tool export --only quotas
must "a user with a password" tool configs --alter --user=-ann --add-config 'SCRAM-SHA-256=[password=a]'
must "has a quota, too" tool configs --alter --user=-ann --add-config producer_byte_rate=1000
echo "remove_user -ann" >apply/chart/removals.sh # the chart takes users only together with SASL
for run in first second; do
  check "the $run run removes the user" run_hook apply
  prints_nothing "who has no password then" tool user list --json
done
