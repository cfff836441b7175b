#!/usr/bin/env bash
# An upgrade from the released chart, and then upgrades while one of three pods is down.
. "$(dirname "$0")/lib.sh"

kcat_as() { # USER ARGUMENT...
  kcat -b "$bootstrap" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 -X "sasl.username=$1" -X sasl.password=secret \
    -X message.timeout.ms=20000 "${@:2}"
}
writes() { echo hello | kcat_as "$1" -P -t "$1"; } # USER
entries() {                                        # ABSENT-USER NEW-NAME: values that revoke one user, and add another with its topic
  echo "{users: [{name: $1, absent: true}, {name: $2, existingSecret: passwords}], topics: [{name: $2}],
    acls: [{principal: 'User:$2', topic: $2, operations: [Write]}]}"
}
typo=(--set-json 'topics=[{"name": "a", "config": {"retension.ms": 1}}]')

unpack_released_chart || skip_all "$no_history"
must "the passwords" put_secret passwords --from-literal={admin,password}=secret
must "the released chart is installed" helm install kafka ./released --wait --timeout 4m -f <(entries nobody ann) \
  --set image.tag=latest,image.pullPolicy=Never,sasl.existingSecret=passwords,global.storageClass=fast
must "a user writes" writes ann
must "its values are upgraded in place, and get more" deploy --reuse-values --set commonLabels.team=data,serviceAccount.create=true
check "the record is there" shows '^hello$' in_pod skiff consume ann --exit-at-end
check "helm test passes" helm test kafka

check "a typo in a topic stops an upgrade" refuses 'config name: retension.ms' deploy --reuse-values "${typo[@]}"
check "and an install" refuses 'config name: retension.ms' helm install other "$chart" --set replicas=1 "${typo[@]}"
same "whose hook does not try again" "1 PodFailurePolicy" \
  "$(kubectl get job other-skiff-apply -o 'jsonpath={.status.failed} {.status.conditions[0].reason}')"
must "that release is removed" helm uninstall other

must "a pod is down" keep_down 0
check "helm test fails" refuses degraded helm test kafka
check "an upgrade passes" deploy --reuse-values --wait=hookOnly -f <(entries ann bob)
check "the user is revoked" refuses 'Authentication failed' kcat_as ann -L -m 3
check "and a new one writes to a new topic" writes bob
check "an upgrade that waits for the pod times out" refuses 'not ready' deploy --reuse-values --timeout 30s -f <(entries bob eve)
check "but has revoked, too" refuses 'Authentication failed' kcat_as bob -L -m 3
check "and has made the user and the topic" writes eve
check "with three replicas" shows 'ReplicationFactor: 3' kubectl exec kafka-skiff-1 -- skiff topics --describe --topic eve
