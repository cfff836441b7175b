#!/usr/bin/env bash
# The remaining values have their effects: storage, resources, racks, tiering, the registry, access from outside and monitoring.
. "$(dirname "$0")/lib.sh"

must "the Prometheus operator's resource" define_resource monitoring.coreos.com PodMonitor
must "what the values refer to" kubectl create -f - <<'END'
{apiVersion: v1, kind: Secret, metadata: {name: s3}, stringData: {AWS_ACCESS_KEY_ID: key, AWS_SECRET_ACCESS_KEY: se/cr+et}}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
END
scrape_targets() {
  kubectl get podmonitor -l release=prometheus -o json | jq -r --argjson pods "$(kubectl get pods -o json)" '
    .items[].spec as {$selector, podMetricsEndpoints: [{$port, $path}]} | $pods.items[] |
    select(.metadata.labels | contains($selector.matchLabels)) |
    "\(.status.podIP):\(.spec.containers[].ports[] | select(.name == $port).containerPort)\($path)"'
}
must "the machine is reserved" kubectl taint node node for=kafka:NoSchedule
"$root/tests/system/store/faulty_s3.py" objects --host "$KUBE_ADDRESS" --key key:se/cr+et >endpoint &
must "an S3 server runs" await 30 test -s endpoint

must "the chart is installed" deploy -f <(page_block docs/operate/kubernetes.md podTemplate:) -f - <<END
image: {repository: docker.io/library/skiff, tag: latest, pullPolicy: Never}
imagePullSecrets: [{name: registry}]
persistence: {size: 2Gi, storageClass: fast, labels: {backup: daily}}
resources: {limits: {memory: 512Mi}}
config: {remote.log.manager.task.interval.ms: 200, log.retention.check.interval.ms: 200, log.retention.bytes: 10000000000}
topics:
  - {name: history, replicationFactor: 2, config: {remote.storage.enable: true, segment.ms: 500, local.retention.bytes: 0}}
  - {name: prices, config: {cleanup.policy: [compact, delete]}}
registry: {enabled: true}
tiered: {url: "s3://skiff/kafka", endpoint: "$(<endpoint)", region: us-east-1, existingSecret: s3}
racks: {names: [a, "it's \$(b)"]}
external: {type: NodePort, firstNodePort: 31000}
dashboard: {enabled: true, hosts: [kafka.example]}
metrics: {podMonitor: {enabled: true, labels: {release: prometheus}}}
podLabels: {team: data}
podAnnotations: {owner: ann}
podSecurityContext: {runAsUser: 1000680000, fsGroup: 1000680000}
serviceAccountName: tiering
serviceAccount: {create: true}
priorityClassName: high
nodeSelector: {kubernetes.io/hostname: node}
tolerations: [{key: for, value: kafka}]
affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: room}]}}
extraEnv: [{name: AWS_EC2_METADATA_DISABLED, value: "true"}]
extraVolumes: [{name: extra, configMap: {name: kube-root-ca.crt}}]
extraVolumeMounts: [{name: extra, mountPath: /mnt/extra}]
END
same "a pod has its values" 'docker.io/library/skiff:latest Never 512Mi registry tiering 1000 node room data ann' \
  "$(kubectl get pod kafka-skiff-0 -o json | jq -r '(.spec.containers[] | .image, .imagePullPolicy, .resources.limits.memory),
    (.spec | .imagePullSecrets[].name, .serviceAccountName, .priority, .nodeSelector[], .affinity[][][].topologyKey),
    .metadata.labels.team, .metadata.annotations.owner' | xargs)"
same "and the manual's template" "12 ScheduleAnyway" \
  "$(pod_field 0 '.spec.containers[0].livenessProbe.failureThreshold} {.spec.topologySpreadConstraints[0].whenUnsatisfiable')"
same "the extra object has the address and the common label" "$bootstrap" \
  "$(kubectl get configmap -l cost-center=4711 -o 'jsonpath={..bootstrap}')"
check "its claim has the label" shows data-kafka-skiff-0 kubectl get pvc -l backup=daily
same "it runs as any user" 1000680000 "$(in_pod id -u)"
check "with the extra variable" shows '^AWS_EC2_METADATA_DISABLED=true' in_pod env
check "and volume" in_pod test -s /mnt/extra/ca.crt
check "its claim has the size and class" shows '^2Gi fast-' \
  kubectl get pvc data-kafka-skiff-0 -o 'jsonpath={.spec.resources.requests.storage} {.spec.volumeName}'
same "racks go by turns" "a it's \$(b) a" "$(nodes .rack)"
check "lists and large numbers arrive" shows 'policy=compact,delete.*retention.bytes=10000000000' tool topics --describe --topic prices
check "and a replication factor" shows 'ReplicationFactor: 2' tool topics --describe --topic history

check "the registry takes a schema" shows '"id":1' http --json '{"schema": "\"string\""}' "kafka-skiff.$domain:8081/subjects/a/versions"
check "the dashboard is served under an added name" shows history http -H 'Host: kafka.example' "kafka-skiff-dashboard.$domain:9644/topics"
same "the PodMonitor leads to each node's metrics" 3 "$(scrape_targets | xargs curl -fsS | grep -c '^skiff_under_replicated_partitions ')"

bootstrap=$KUBE_ADDRESS:31001
same "outside clients get a port for each node" "$(echo "$KUBE_ADDRESS":3100{0,1,2})" "$(nodes '"\(.host):\(.port)"')"
start_verify
must "a tiered topic gets records" send_numbers history
check "which leave the brokers" await 90 shows ':1000$' tool get-offsets --topic history --time earliest-local
check "and are read from S3" has_numbers history
finish_verify

# The test does a cloud's part: it gives each load balancer an address, under the name in its annotation.
publish() { # ID
  local address=10.96.0.$((10 + $1)) service=service/kafka-skiff-$1-external
  kubectl patch "$service" --subresource status -p "{\"status\": {\"loadBalancer\": {\"ingress\": [{\"ip\": \"$address\"}]}}}" &&
    echo "$address $(kubectl get "$service" -o 'jsonpath={.metadata.annotations.hostname}')" >>/etc/hosts
}
must "load balancers, and racks from zones" deploy --reuse-values --wait=hookOnly -f - <<'END'
external: {type: LoadBalancer, host: "kafka-{id}.example", annotations: {hostname: "kafka-{id}.example"},
  loadBalancerSourceRanges: [10.0.0.0/8]}
racks: {names: [], podLabel: topology.kubernetes.io/zone}
END
for id in 0 1 2; do must "load balancer $id has an address" publish "$id"; done
must "the pods have restarted" kubectl rollout status statefulset kafka-skiff --timeout 3m
bootstrap=kafka-0.example:9094
# A service learns of a ready pod a moment after the rollout does.
check "each node has its name and zone" await 30 nodes_are "$(echo kafka-{0,1,2}.example:9094/north)" '"\(.host):\(.port)/\(.rack)"'
check "records are read through them" has_numbers history
