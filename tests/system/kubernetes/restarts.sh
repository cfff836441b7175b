#!/usr/bin/env bash
# Three nodes under `skiff verify`: an upgrade, new addresses, a restart with a large backlog, eviction, and a deleted volume.
. "$(dirname "$0")/lib.sh"

watch_isr() { # ASKED-NODE
  local line
  while sleep 0.1; do line=$("$probe" topic "kafka-skiff-$1.$domain:9092" backlog) && echo "${line#*isr=}"; done 2>/dev/null
}
evict() { # ID
  jq -n --arg name "kafka-skiff-$1" '{apiVersion: "policy/v1", kind: "Eviction", metadata: {$name}}' |
    kubectl create --raw "/api/v1/namespaces/default/pods/kafka-skiff-$1/eviction" -f -
}
is_pending() { [[ $(pod_field "$1" .status.phase) == Pending ]]; }

must "the manual's commands install the chart, and read a record" shows '^hello$' manual 'helm install'
same "three nodes vote" "0 1 2" "$(nodes 'select(.voter).id')"
check "a pod has no token for the API" in_pod test ! -e /var/run/secrets/kubernetes.io
check "the namespace enforces the policy" refuses 'violates PodSecurity' kubectl run plain --image skiff
must "a topic" tool topic apply backlog
start_verify

before=$(containers)
check "a bad setting stops an upgrade" refuses 'num.partitions' deploy --set 'config.num\.partitions=many'
check "an upgrade without a change passes" deploy --reset-values
same "neither has restarted a pod" "$before" "$(containers)"

for id in 0 1; do watch_isr "$id" >"isr-$id" & done
must "the manual's values are rolled out" deploy -f <(page_block docs/operate/kubernetes.md 'topics:')
for id in 0 1 2; do
  check "node $id has the new setting" shows ' log.retention.hours=72 ' tool configs --describe --broker "$id" --all
done
check "and the topic is there" shows 'PartitionCount: 6.ReplicationFactor: 3.*retention.ms=604800000' tool topics --describe --topic orders

for id in 2 1 0; do
  address=$(pod_field "$id" .status.podIP)
  resolved=$(getent hosts "kafka-skiff-$id.$domain")
  must "pod $id is deleted" kubectl delete pod "kafka-skiff-$id"
  must "and comes back" await 90 is_ready "$id"
  check "with a new address" test "$(pod_field "$id" .status.podIP)" != "$address"
  must "to a healthy cluster" await 60 is_healthy 3
  matches "the name that the others use is not the pod's, so no DNS cache holds them up" '^10\.96\.0\.' "$resolved"
  check "and the node still has that name" shows "^kafka-skiff-$id\.$domain:9092 " tool broker-api-versions
done

kubectl cordon node >/dev/null
must "a pod is evicted" await 30 evict 2
must "and finds no machine" await 60 is_pending 2
check "a second eviction is refused" refuses 'disruption budget' evict 1
must "300 MB are written meanwhile" tool producer-perf-test --topic backlog --num-records 30000 --record-size 10000 --throughput -1
must "the pod will need 15 s for them" tool configs --alter --broker-defaults --add-config follower.replication.throttled.rate=20000000
must "as a throttled follower" tool topic apply backlog 'follower.replication.throttled.replicas=*'
must "a rolling restart begins" kubectl rollout restart statefulset kafka-skiff
kubectl uncordon node >/dev/null
check "the pod serves clients" await 90 "$probe" ready 3 "kafka-skiff-2.$domain:9092"
check "but is not in sync yet" refuses 503 http "$(pod_field 2 .status.podIP):9644/ready?in-sync"
must "the restart ends" kubectl rollout status statefulset kafka-skiff --timeout 4m
must "the throttle is lifted" tool configs --alter --broker-defaults --delete-config follower.replication.throttled.rate

must "the manual's command deletes a volume" manual 'kubectl delete'
must "the pod comes back" await 120 is_ready 1
check "on another one" shows Released kubectl get pv
check "with the backlog" nodes_are true 'select(.id == 1).bytes > 3e8'
check "and its vote" tool node replace 1 --timeout 60

same "the ISR had two or three members all the time" "2 3" "$(awk '{ print split($1, ids, ",") }' isr-? | sort -u | xargs)"
finish_verify
