#!/usr/bin/env bash
# The chart's rendered scripts without Kubernetes: one node and its hooks, in a network of their own.
if [[ ${1:-} != inside ]]; then
  . "$(dirname "$0")/../../support/lib.sh"
  unshare --mount --net true 2>/dev/null || skip_all "Kubernetes needs root"
  for program in ip jq; do command -v "$program" >/dev/null || skip_all "$program is not installed"; done
  reason=$("$root/tests/support/container_parts.sh" kubernetes) || skip_all "$reason"
  PATH=${skiff%/*}:${PARTS:-$root/build/parts}/kube/bin:$PATH KUBE_ADDRESS=127.0.0.1 unshare --mount --net "$0" inside
  exit
fi
. "$(dirname "$0")/lib.sh"
trap leave EXIT # there are no pods' logs to save
ip link set lo up
echo 127.0.0.1 localhost kafka-skiff{,-0}."$domain" >hosts
must "the services have names" mount --bind hosts /etc/hosts

render() { helm template kafka "$chart" --set replicas=1 "$@"; }

# Writes a ConfigMap's files into FOLDER/chart, with the pod's paths moved below FOLDER.
unpack() { # FOLDER CONFIG-MAP HELM-ARGUMENT...
  local data file
  mkdir -p "$1/chart" && ln -sfn ../node/chart "$1/installed"
  data=$(render "${@:3}" | kubectl patch --local -f - --type merge -p '{}' -o json |
    jq --arg name "$2" 'select(.kind == "ConfigMap" and .metadata.name == $name).data' |
    sed -E "s#/(etc|run)/skiff|/var/lib/kafka/data#$work/$1#g")
  for file in $(jq -r 'keys[]' <<<"$data"); do jq -r --arg file "$file" '.[$file]' <<<"$data" >"$1/chart/$file"; done
}

hook() { # NAME VALUES
  unpack "$1" "kafka-skiff-$1" --set-json "$2" && SKIFF_COMMAND_CONFIG=$1/client.properties timeout 60 bash "$1/chart/$1.sh"
}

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

check "a setting in extraEnv is refused" refuses 'no effect' render --set 'extraEnv[0].name=KAFKA_CFG_LOG_RETENTION_MS'
# shellcheck disable=SC2016 # a placeholder
check "variables that the node reads are not" render --set 'extraEnv[0].name=KAFKA_OPTS,extraEnv[1].name=KAFKA_KEY' \
  --set-json 'config={"ssl.key.password": "${env:KAFKA_KEY}"}'
check "the manual has the image's tag" grep -F "$(render | grep -om1 'skiff:[0-9]*\.[-0-9a-z.]*')\`" "$root/docs/operate/kubernetes.md"
