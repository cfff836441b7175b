#!/usr/bin/env bash
# One node inside another chart.
. "$(dirname "$0")/lib.sh"

mkdir -p shop/charts
echo '{apiVersion: v2, name: shop, version: 1.0.0,
  dependencies: [{name: skiff, alias: bus, version: ">=0.0.0-0", condition: bus.enabled}]}' >shop/Chart.yaml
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
echo '{apiVersion: v1, kind: Secret, metadata: {name: own}, stringData: {admin: a, AWS_ACCESS_KEY_ID: b, AWS_SECRET_ACCESS_KEY: c}}' \
  >shop/templates/secret.yaml
check "one upgrade creates a secret and gives it to the node" helm upgrade shop ./shop --namespace shop --wait --timeout 4m \
  --set bus.sasl.existingSecret=own,bus.tiered.existingSecret=own,bus.tiered.url=s3://old,bus.tiered.endpoint=http://127.0.0.1:9000
check "which takes its password" kcat -b "$bootstrap" -L -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN \
  -X sasl.username=admin -X sasl.password=a
must "it is uninstalled" uninstall shop shop
same "and leaves nothing" configmap/kube-root-ca.crt "$(kubectl get all,pvc,pdb,configmap --namespace shop -o name)"
