#!/usr/bin/env bash
# What Helm makes of the chart without Kubernetes: the objects for some sets of values, and the values that it refuses.
. "$(dirname "$0")/chart.sh"
use_helm_alone

with_values() { render_json "$@" >objects.json; }
objects() { jq -r "$1" objects.json | paste -sd ' '; } # JQ-FILTER
settings() { jq -r '.["ConfigMap/kafka-skiff"].data["shared.properties"]' objects.json; }
nodes='.["StatefulSet/kafka-skiff"].spec'

must "the defaults render" with_values
same "they are three nodes with claims" "3 10Gi" "$(objects "$nodes | .replicas, .volumeClaimTemplates[].spec.resources.requests.storage")"
same "there is a service for clients, for each node, and for the set" "$(echo Service/kafka-skiff{,-0,-1,-2,-nodes})" \
  "$(objects 'keys[] | select(startswith("Service/"))')"
same "each selects the nodes' pods" true "$(objects "$nodes.template.metadata.labels as \$labels | [.[] | select(.kind == \"Service\") |
  .spec.selector | del(.[\"statefulset.kubernetes.io/pod-name\"]) == \$labels] | all")"
check "all three vote" shows "^controller.quorum.bootstrap.servers=(kafka-skiff-[012].$domain:9093,?){3}$" settings
three_nodes=$(objects "$nodes.template")

must "five nodes render" with_values --set replicas=5
same "their pods are those of three, so scaling restarts none" "$three_nodes" "$(objects "$nodes.template")"

must "one node without storage renders" with_values --set replicas=1,persistence.enabled=false
same "it has an empty folder and no claim" "10Gi null" \
  "$(objects "$nodes"' | (.template.spec.volumes[] | select(.name == "data").emptyDir.sizeLimit), .volumeClaimTemplates')"
check "and its writes need one replica" shows '^min.insync.replicas=1$' settings

page_block docs/operate/kubernetes.md 'acls:' >secure.yaml
must "the manual's values for TLS, users and ACLs render" with_values -f secure.yaml
same "the pods get the secrets" "kafka-admin kafka-tls" "$(objects "$nodes.template.spec.volumes[].secret.secretName // empty")"
check "ACLs are enforced" shows '^authorizer.class.name=.*StandardAuthorizer$' settings
same "the hook gets the user and the ACLs" "billing orders billing-" \
  "$(objects '.["ConfigMap/kafka-skiff-apply"].data["cluster.json"] | fromjson | .users[].name, (.acls[] | .topic // .group)')"

notes() { helm install kafka "$chart" --dry-run=client -f secure.yaml --set dashboard.enabled=true --set-json "config=$1"; } # JSON
check "a console that would refuse everybody gets a warning" shows 'WARNING: the console' notes '{"admin.http.login": "required"}'
check "which its remedy ends" lacks 'WARNING: the console' notes '{"admin.http.login": "required", "admin.http.login.without": ["tls"]}'

must "the optional parts render" with_values -f - <<'END'
config: {log.retention.bytes: 10000000000, log.cleanup.policy: [compact, delete]}
registry: {enabled: true}
tiered: {url: "s3://skiff/kafka"}
external: {type: NodePort, firstNodePort: 31000}
dashboard: {enabled: true}
metrics: {podMonitor: {enabled: true}}
END
same "each node has its port for outside clients" "31000 31001 31002" "$(objects '.[].spec.ports[]?.nodePort // empty')"
same "the registry, the dashboard and the metrics can be reached" "9092 8081 9644 /metrics" "$(objects '
  .["Service/kafka-skiff", "Service/kafka-skiff-dashboard"].spec.ports[].port,
  .["PodMonitor/kafka-skiff"].spec.podMetricsEndpoints[].path')"
for line in 'log.retention.bytes=10000000000' 'log.cleanup.policy=compact,delete' 'remote.log.storage.url=s3://skiff/kafka'; do
  check "the nodes get $line" shows "^$line$" settings
done

check "helm lint has no finding" helm lint --strict "$chart"
same "rendering twice gives the same bytes" "$(render -f secure.yaml)" "$(render -f secure.yaml)"
check "there is no role, and no service for the dashboard" lacks 'kind: .*Role|-dashboard' render
check "OpenShift chooses the group itself" lacks '"fsGroup"' render --api-versions security.openshift.io/v1
check "another cluster domain is used everywhere" lacks 'cluster\.local' render --set clusterDomain=corp,dashboard.enabled=true
check "a release name that no service can have is refused" refuses fullnameOverride helm template 1.a "$chart"
while read -r value; do
  grep -qF "\`$value" "$chart/README.md" || not_ok "README.md lacks the value $value"
done < <(jq -r '.properties | del(.global) | keys[]' "$chart/values.schema.json")
while read -r values words; do
  check "$values is refused" refuses "$words" render --set "$values"
done <<'END'
replicaCount=3 replicaCount
replicas=0 replicas
replicas=2 use 1, or at least 3
persistence.enabled=false needs replicas=1
persistence.size=10GB size
config.listeners=a the chart sets listeners
config.log\.dirs=/tmp the chart sets log.dirs
config.num.partitions=3 config/num
config.default\.replication\.factor=4 above replicas=3
topics[0].name=a/b topics/0/name
topics[0].name=a,topics[0].replicationFactor=4 above replicas=3
users[0].name=a,users[0].existingSecret=a need sasl.existingSecret
acls[0].principal=ann,acls[0].topic=a,acls[0].operations={Read} principal
tiered.region=eu needs tiered.url
racks.podLabel=a,racks.names={a} not both
external.host=a needs external.type
external.type=LoadBalancer,external.host=a its own name
END

check "a setting in extraEnv is refused" refuses 'no effect' render --set 'extraEnv[0].name=KAFKA_CFG_LOG_RETENTION_MS'
# shellcheck disable=SC2016 # a placeholder
check "variables that the node reads are not" render --set 'extraEnv[0].name=KAFKA_OPTS,extraEnv[1].name=KAFKA_KEY' \
  --set-json 'config={"ssl.key.password": "${env:KAFKA_KEY}"}'
check "the manual has the image's tag" grep -F "$(render | grep -om1 'skiff:[0-9]*\.[-0-9a-z.]*')\`" "$root/docs/operate/kubernetes.md"

# shellcheck disable=SC2016 # Markdown
any_version=$(grep -oP '`\K"[^"]+"(?=` for any)' "$chart/README.md")
mkdir -p "$work/parent/charts" && cp -r "$chart" "$work/parent/charts"
echo "{apiVersion: v2, name: parent, version: 1.0.0, dependencies: [{name: skiff, alias: bus, version: $any_version}]}" \
  >"$work/parent/Chart.yaml"
check "as a subchart with the README's range of versions, it gets its values" \
  shows 'name: "events"' helm template shop "$work/parent" --set bus.fullnameOverride=events
