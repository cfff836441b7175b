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
echo 127.0.0.1 localhost kafka-skiff{,-0,-0-external}."$domain" >hosts
must "the services have names" mount --bind hosts /etc/hosts

# Writes a ConfigMap's files into FOLDER/chart, with the pod's paths moved below FOLDER.
unpack() { # FOLDER CONFIG-MAP HELM-ARGUMENT...
  local data file text
  mkdir -p "$1"/{chart,upgrade} && ln -sfn ../node/chart "$1/installed"
  sed -E "s#/var/lib/kafka/data|/(var/lib/kafka|bitnami|tmp)#$work/$1#g" "$root/deploy/container/root/etc/kafka/docker/lib/volumes.sh" \
    >"$1/volumes.sh"
  render_json --set replicas=1 "${@:3}" >objects.json
  jq -j '.["ConfigMap/kafka-skiff-upgrade"].data["access-checksum"]' objects.json >"$1/upgrade/access-checksum"
  data=$(jq --arg name "ConfigMap/$2" '.[$name].data' objects.json |
    sed -E "s#/(etc|run)/skiff|/var/lib/kafka/data|/etc/kafka/docker/lib#$work/$1#g")
  [[ $data == '{'* ]] || return 1
  jq -j 'to_entries[] | .key, "\u0000", .value, "\u0000"' <<<"$data" |
    while read -rd '' file && IFS= read -rd '' text; do echo "$text" >"$1/chart/$file"; done
}

run_hook() { SKIFF_COMMAND_CONFIG=$1/client.properties timeout 60 bash "$1/chart/$1.sh"; } # NAME
hook() { unpack "$1" "kafka-skiff-$1" --set-json "$2" && run_hook "$1"; }                 # NAME VALUES

# Without --foreground, timeout passes a signal on twice, and the node does not shut down cleanly.
start_pod() { # FOLDER
  POD_NAME=kafka-skiff-0 SKIFF_COMMAND_CONFIG=$1/client.properties exec timeout --foreground 300 bash "$1/chart/node.sh"
}
is_final() { # REGEX COMMAND...: it says so, and exits with the status after which a job does not try again
  local text
  text=$("${@:2}" 2>&1)
  [[ $? == 2 && $text =~ $1 ]] || unexpected "$text"
}

unpack claim kafka-skiff --set adopt=true --set-json 'config={"log.retention.ms": -1}'
check "an adoption does not start on an empty claim" refuses 'has no data of Kafka' start_pod claim
# adoption.sh has data of a real Kafka. This is a controller's folder: it has no partitions, so the node itself would not refuse it.
unpack claim kafka-skiff
mkdir -p claim/data/__cluster_metadata-0
printf '%s\n' version=1 node.id=0 cluster.id=4L6g3nShT-eMCtK--X86sw >claim/data/meta.properties
check "a node does not start beside Kafka's data" refuses "data-kafka-skiff-0 has Kafka's data" start_pod claim
check "and writes nothing there" test ! -e claim/skiff -a ! -e claim/data/controller
save() { unpack claim kafka-skiff --set adopt=true --set-json "config=$1" && POD_NAME=kafka-skiff-0 bash claim/chart/adopt.sh save; } # JSON
check "an adoption stops at a setting that would be ignored" refuses 'correct config' save '{"log.retention.hours": 1, "retention.ms": -1}'
check "and otherwise goes on to the claim" refuses 'has no directory.id' save '{"log.retention.ms": -1}'

unpack lake kafka-skiff --set tables.catalog=https://catalog.example --set tables.existingSecret=lake
mkdir lake/tables && printf 'a\\b\r\n' >lake/tables/client-secret
table_settings() { bash -c '. lake/chart/config.sh && print_server_config 0 | grep -E "^iceberg.catalog"' | paste -sd ' '; }
same "the secret of tables becomes settings" 'iceberg.catalog.uri=https://catalog.example iceberg.catalog.client.secret=a\\b' "$(table_settings)"

unpack node kafka-skiff
printf '%s\n' authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS \
  >>node/chart/shared.properties
mkdir -p node/skiff/controller && cp -r claim/data node
start_pod node >node.log 2>&1 &
background=($!)
must "the node runs" await 60 is_healthy 1
check "one that had started beside Kafka's data before goes on, with a warning" grep 'WARNING: .*serves only .*/node/skiff' node.log
check "the chart's test passes" shows 'has returned its record' hook test 'replicas=1'

for name in prepare apply; do
  check "$name takes a broker's setting" hook "$name" 'config={"log.retention.ms": -1}'
  check "but not a topic's" is_final 'no setting retention.ms' hook "$name" 'config={"retention.ms": -1}'
  check "nor a typo in a topic" is_final 'name: retension.ms' hook "$name" 'topics=[{"name": "a", "config": {"retension.ms": 1}}]'
done
check "a topic that needs the nodes' next config does not stop the upgrade" hook prepare \
  '{"tiered": {"url": "file://'"$work"'/tier"}, "topics": [{"name": "a", "config": {"remote.storage.enable": true}}]}'
check "nor does one that needs their warehouse" hook prepare \
  '{"tables": {"warehouse": "file://'"$work"'/lake"}, "topics": [{"name": "a", "config": {"iceberg.mode": "append"}}]}'
creating='"extraObjects": [{"kind": "Secret", "metadata": {"name": "a"}}]'
new_secrets='"sasl": {"existingSecret": "a"}, "tls": {"existingSecret": "a"}'
check "a missing secret stops an upgrade" refuses 'admin has no password' hook prepare "{$new_secrets}"
check "unless the upgrade may create it" hook prepare "{$new_secrets, $creating}"
check "the config is checked without it" is_final 'no setting retention.ms' hook prepare \
  '{"config": {"retention.ms": -1}, '"$new_secrets, $creating}"
check "a pod keeps its node id" refuses 'begin nodeIds with 0' hook prepare 'nodeIds=[100]'
check "a config provider is no unknown setting" hook prepare \
  'config={"config.providers": "env", "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider"}'

first='topics=[{"name": "a-b"}, {"name": "a.b", "partitions": 2, "config": {"retention.ms": -1}}]'
check "topics are created" hook apply "$first"
check "one grows, with a short retention" hook apply 'topics=[{"name": "a.b", "partitions": 4, "config": {"retention.ms": 1000}}]'
check "a rollback passes" hook apply "$first"
check "and restores the retention" shows 'PartitionCount: 4.*retention.ms=-1' tool topics --describe
check "a quota is set" hook apply 'quotas=[{"clientId": "batch", "config": {"producer_byte_rate": 10485760}}]'
check "and the cluster has it" shows 'producer_byte_rate: 10M' tool export --only quotas

# The chart takes users only together with SASL, so the test writes the removals.
revokes() { # HOOK VALUES
  unpack "$1" "kafka-skiff-$1" --set-json "$2" && echo "remove_user -ann" >"$1/chart/removals.sh" &&
    tool configs --alter --user=-ann --add-config 'SCRAM-SHA-256=[password=a]' || return
  run_hook "$1"
  is_silent tool user list --json
}
must "a user has a quota, which is no password" tool configs --alter --user=-ann --add-config producer_byte_rate=1000
check "a bad config does not keep the user in" revokes prepare 'config={"num.partitions": "many"}'
check "nor does a missing secret" revokes prepare \
  '{"external": {"type": "NodePort", "host": "a"}, "listeners": {"external": {"tls": {"existingSecret": "typo"}}}}'
check "nor does a bad topic" revokes apply 'topics=[{"name": "c", "config": {"retension.ms": 1}}]'
check "good values revoke, too" revokes apply 'topics=[]'
check "a user that is gone is no failure" run_hook apply

# This node has no logins, so only the files with the access come from secured values.
mkdir -p {prepare,apply}/users && echo secret | tee {prepare,apply}/users/0 >/dev/null
older='{"sasl": {"existingSecret": "a"}, "users": [{"name": "bob", "existingSecret": "a"}],
  "quotas": [{"clientId": "batch", "config": {"producer_byte_rate": 1024}}],
  "acls": [{"principal": "User:bob", "topic": "allowed", "operations": ["Read"]},
           {"principal": "User:bob", "topic": "denied", "operations": ["Read"], "deny": true},
           {"principal": "User:bob", "topic": "allowed-later", "operations": ["Read"], "absent": true},
           {"principal": "User:bob", "topic": "denied-later", "operations": ["Read"], "deny": true, "absent": true}]}'
on_event() { # HOOK HELM-EVENT: runs the older revision's job for that event
  unpack "$1" "kafka-skiff-$1" --set-json "$older" && cp "$1"/chart/{*.json,removals.sh} "$1" &&
    unpack "$1" "kafka-skiff-$1" && cp "$1"/{*.json,removals.sh} "$1/chart" || return
  [[ $(jq '.["ConfigMap/kafka-skiff-upgrade"].metadata.annotations["helm.sh/hook"]' objects.json) == *"$2"* ]] || rm "$1"/upgrade/*
  run_hook "$1"
}
access() { { tool user list --json && tool acls --list --json; } | jq -r '.user // .name' | sort | xargs; }
must "a later revision allows something" tool acls --add --allow-principal User:bob --operation Read --topic allowed-later
must "and denies something" tool acls --add --deny-principal User:bob --operation Read --topic denied-later
check "a rollback begins" on_event prepare pre-rollback
check "and ends" on_event apply post-rollback
unpack failed kafka-skiff-apply --set-json "$older" --set 'users[0].absent=true' && cp failed/upgrade/* apply/upgrade
check "also beside what a failed upgrade has left" run_hook apply
same "it has only taken rights away" "denied denied-later" "$(access)"
check "and has restored the quota" shows 'producer_byte_rate: 1K' tool export --only quotas
check "the same values pass as an upgrade" on_event apply post-upgrade
same "which grants" "allowed bob denied" "$(access)"

stop_pod() { kill "${background[0]}" && wait "${background[0]}"; }
must "the topic of the chart's test is purged" tool topic purge --yes "$(grep -om1 'helm-test-[0-9]*' node.log | head -n 1)"
must "the node stops" stop_pod
must "its data becomes Kafka's, with that user and those ACLs" skiff export-kafka --config node/server.properties
rm -r claim/data && mv node/skiff claim/data && rm -r node
check "an adoption does not open such a cluster to everybody" refuses 'let everybody in' save '{"log.retention.ms": -1}'
check "unless the values say so" save '{"log.retention.ms": -1, "authorizer.class.name": ""}'
# adoption.sh leaves out a real broker.
mkdir larger && cat >larger/skiff <<END && chmod +x larger/skiff
#!/usr/bin/env bash
"$skiff" "\$@" | sed 's/brokers with replicas: 0$/& 100 101/'
END
save_larger() { PATH=$work/larger:$PATH POD_NAME=kafka-skiff-0 bash claim/chart/adopt.sh save "$@"; }
check "nor does it leave a broker's replicas behind" refuses 'no pod: 100 101[.]' save_larger
check "each lost broker must be named" refuses 'no pod: 100[.]' save_larger --lost 101
check "and then it goes on" save_larger --lost 100 101

logins='sasl={"existingSecret": "a", "superUsers": ["admin", "app"]}'
mkdir sasl && echo old | tee sasl/{admin,app} >/dev/null
for name in node prepare apply test; do mkdir -p "$name" && ln -s ../sasl "$name"; done
unpack node kafka-skiff --set-json "$logins" --set listeners.client.protocol=PLAINTEXT
start_pod node >node.log 2>&1 &
background=($!)
must "a node has two super users, and clients without a login" await 60 skiff health -c node/client.properties
check "the upgrade that demands one reaches it" lacks 'does not respond' hook prepare "$logins"
must "the node stops for that upgrade" stop_pod
unpack node kafka-skiff --set-json "$logins"
start_pod node >node.log 2>&1 &
background=($!)
must "which ends" hook apply "$logins"
with_third_user() { hook prepare '{"sasl": {"existingSecret": "a", "superUsers": ["admin", "app", "third"]}, '"$creating}"; }
check "an upgrade may bring the password of a third" with_third_user
rm sasl/app
check "but one that the node already uses must be there" refuses 'app has no password' with_third_user
echo new >sasl/app
check "the chart's test finds a password that the node has not read" refuses 'old password of app' hook test "$logins"
run_hook apply >apply.log 2>&1 &
background+=($!)
check "an upgrade asks for a restart" await 40 grep 'kubectl rollout restart' apply.log
must "the node stops again" stop_pod
start_pod node >node.log 2>&1 &
background[0]=$!
check "and the upgrade ends after it" wait "${background[1]}"

outside='{"sasl": {"existingSecret": "a"}, "tls": {"existingSecret": "a", "subject": "CN=tls"}, "external": {"type": "LoadBalancer",
  "host": "localhost"}, "listeners": {"nodes": {"protocol": "SSL"}, "client": {"protocol": "SSL"},
  "external": {"tls": {"existingSecret": "b"}}}}'
mkdir tls external-tls && ln -s ../{,external-}tls node && ln -s ../{,external-}tls test
must "a certificate for the nodes" new_key tls -addext "subjectAltName=DNS:*.$domain"
cp tls.crt tls/ca.crt && mv tls.{key,crt} tls
must "another authority" new_key public
must "its certificate for clients outside" new_key tls -CA public.crt -CAkey public.key -subj /CN=localhost
mv tls.{key,crt} external-tls
must "the node stops for them" stop_pod
unpack node kafka-skiff --set-json "$outside"
start_pod node >node.log 2>&1 &
background=($!)
must "only clients outside have passwords" await 60 hook test "$outside"
echo new >sasl/admin
check "an old one is found there, too" refuses 'old password of admin' run_hook test
check "the node stops at the end" stop_pod
