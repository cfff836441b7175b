#!/usr/bin/env bash
# alone
# Rendering, values that are refused, and one node inside another chart.
. "$(dirname "$0")/lib.sh"

render() { helm template kafka "$chart" "$@"; }

check "helm lint has no finding" helm lint --strict "$chart"
page_block docs/operate/kubernetes.md 'acls:' >secure.yaml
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

mkdir -p shop/charts
echo '{apiVersion: v2, name: shop, version: 1.0.0, dependencies: [{name: skiff, alias: bus, version: "*", condition: bus.enabled}]}' \
  >shop/Chart.yaml
cat >shop/values.yaml <<'END'
global: {owner: ann}
bus: {enabled: true, fullnameOverride: events, replicas: 1, persistence: {enabled: false}, topics: [{name: orders, partitions: 2}]}
END
install -D /dev/stdin shop/templates/app.yaml <<'END'
apiVersion: v1
kind: ConfigMap
metadata: {name: app}
data:
  brokers: {{ include "skiff.bootstrapServers" .Subcharts.bus }}
END
must "the chart is packaged" helm package "$chart" --destination shop/charts
must "a parent chart is installed, without --wait" helm install shop ./shop --namespace shop --create-namespace
bootstrap=$(kubectl get configmap app --namespace shop -o 'jsonpath={.data.brokers}')
same "it knows the address" events.shop.svc.cluster.local:9092 "$bootstrap"
check "and has its topic" await 30 shows 'PartitionCount: 2.ReplicationFactor: 1' tool topics --describe --topic orders
start_verify
finish_verify
must "it is uninstalled" uninstall shop shop
same "and leaves nothing" configmap/kube-root-ca.crt "$(kubectl get all,pvc,pdb,configmap --namespace shop -o name)"
