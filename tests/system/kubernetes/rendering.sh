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
prints_nothing "and the cluster chooses how many replicas its writes need" sed -n '/^min.insync.replicas=/p' <<<"$(settings)"

# Helm removes a value that is null, as is a key whose lines are all commented out.
jq '.required as $required | .properties | with_entries(select(.key | IN($required[], "global", "enabled") | not) | .value = null)' \
  "$chart/values.schema.json" >empty.json
check "all optional values may be empty" render -f empty.json
check "also beside a login, the console and clients outside" render -f empty.json \
  -f <(echo '{sasl: {existingSecret: a}, dashboard: {enabled: true, hosts: null}, external: {type: NodePort, annotations: null}}')

page_block docs/operate/kubernetes.md 'acls:' >secure.yaml
must "the manual's values for TLS, users and ACLs render" with_values -f secure.yaml
same "the pods get the secrets" "kafka-admin kafka-tls" "$(objects "$nodes.template.spec.volumes[].secret.secretName // empty")"
check "ACLs are enforced" shows '^authorizer.class.name=.*StandardAuthorizer$' settings
same "the hook gets the user and the ACLs" "billing orders billing-" \
  "$(objects '.["ConfigMap/kafka-skiff-apply"].data["access.json"] | fromjson | .users[].name, (.acls[] | .topic // .group)')"

last_job() { render_json -f secure.yaml "$@" | jq -c '.["Job/kafka-skiff-apply"].spec.template'; }
same "its job changes with what it applies, so kubectl apply cannot take it for done" 3 \
  "$({ last_job && last_job && last_job --set 'acls[0].absent=true' && last_job --set 'topics[0].name=a'; } | sort -u | wc -l)"
notes() { helm install kafka "$chart" --dry-run=client -f secure.yaml --set dashboard.enabled=true --set-json "config=$1"; } # JSON
check "a console that would refuse everybody gets a warning" shows 'WARNING: the console' notes '{"admin.http.login": "required"}'
check "which its remedy ends" lacks 'WARNING: the console' notes '{"admin.http.login": "required", "admin.http.login.without": ["tls"]}'
check "an adoption without logins gets a warning" shows "WARNING: Bitnami's chart demands logins" \
  helm install kafka "$chart" --dry-run=client --set 'adopt=true,config.log\.retention\.ms=-1'
check "values that have lost their logins say so" shows 'Clients need no login' helm install kafka "$chart" --dry-run=client --set replicas=1
check "and others do not" lacks 'Clients need no login' notes '{}'
check "they say how a user is revoked" shows 'only take out of the values stays' notes '{}'
check "a pod without a volume says what that costs" shows 'all records are lost' \
  helm install kafka "$chart" --dry-run=client --set replicas=1,persistence.enabled=false
check "a revocation says what would undo it" shows 'WARNING: revoked access comes back' \
  helm install kafka "$chart" --dry-run=client -f secure.yaml --set 'users[0].absent=true'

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

must "entries that are both present and absent render" with_values -f secure.yaml -f - <<'END'
users: [{name: ann, existingSecret: a}, {name: bob, existingSecret: a}, {name: ann, absent: true}]
acls:
  - {principal: "User:bob", topic: a, operations: [Read, Write], deny: false}
  - {principal: "User:bob", topic: a, operations: [Write], absent: true}
END
same "what is revoked is not granted again" "bob Read" \
  "$(objects '.["ConfigMap/kafka-skiff-apply"].data["access.json"] | fromjson | .users[].name, .acls[].operations[]')"

page_block docs/operate/kubernetes.md networkPolicy: >outside.yaml
must "the manual's values for each listener render" with_values -f outside.yaml --set registry.enabled=true
check "the nodes log in, though the clients inside do not" \
  shows '^listener.security.protocol.map=BROKER:SASL_PLAINTEXT,CLIENT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,EXTERNAL:SASL_SSL$' settings
same "the policy opens all ports only to the release" "all kafka 9092 8081 shop 9094 anybody 9644 anybody" \
  "$(objects '.["NetworkPolicy/kafka-skiff"].spec.ingress[] | (.ports[]?.port // "all"),
    (.from[0] | .podSelector.matchLabels["app.kubernetes.io/instance"] // .namespaceSelector.matchLabels.team // "anybody")')"
outside_notes() { helm install kafka "$chart" --dry-run=client -f outside.yaml "$@" | sed -n '/^NOTES:/,$p'; }
check "they get no warning" lacks WARNING outside_notes
check "an open listener behind a load balancer does" shows 'client asks for no login' outside_notes --set service.type=LoadBalancer
check "and so does one whose clients may do nothing" shows 'are User:ANONYMOUS' outside_notes --set-json 'extraSuperUsers=[]'
check "and a transition, which lets anybody in" shows 'no ACL is enforced' \
  outside_notes --set-json 'config={"sasl.transition": "use"}'
must "a revoked super user renders" \
  with_values -f outside.yaml --set 'sasl.superUsers={admin,ann,bob},users[0].name=ann,users[0].absent=true'
check "it is no super user any more" shows '^super.users=User:admin;User:bob;' settings
check "and has no password in the nodes" shows "SUPER_USERS=\( 'admin' 'bob' \)" objects '.["ConfigMap/kafka-skiff"].data["values.sh"]'
check "a cluster without any security may get certificates and passwords in the same stages" render --set-json \
  'config={"sasl.transition": "accept", "ssl.transition": "accept"}' \
  --set sasl.existingSecret=a,tls.existingSecret=a,listeners.client.clientAuth=required
check "the tools need no client certificate where the nodes have a password" shows 'TOOL_SERVERS=.*:9091$' \
  render -f secure.yaml --set listeners.client.clientAuth=required
check "an issuer may add to the subject" render --set-json 'tls={"issuerRef": {"name": "a"}, "subject": "CN=kafka-skiff.default,O=Shop"}'

must "a site's values render" with_values -f - <<'END'
global: {imageRegistry: mirror.example, imagePullSecrets: [a, {name: b}], defaultStorageClass: slow, storageClass: fast,
  compatibility: {openshift: {adaptSecurityContext: force}}}
imagePullSecrets: [{name: b}]
commonLabels: {team: data, app.kubernetes.io/name: other}
commonAnnotations: {owner: ann}
nameOverride: kafka
fullnameOverride: kafka-skiff
persistence: {annotations: {backup: daily}}
serviceAccount: {create: true, annotations: {role: tiering}}
service: {name: kafka, type: LoadBalancer, loadBalancerClass: lb, loadBalancerSourceRanges: [10.0.0.0/8], annotations: {a: b}}
tls: {issuerRef: {name: ca}, hosts: [10.0.0.1]}
networkPolicy: {enabled: true}
metrics: {podMonitor: {enabled: true}}
podTemplate:
  metadata: {labels: {app.kubernetes.io/component: other}}
  spec:
    containers:
      - {name: proxy, image: proxy}
      - {name: skiff, env: [{name: TZ, value: UTC}], livenessProbe: {httpGet: null, tcpSocket: {port: 9644}}}
hookPodTemplate: {spec: {runtimeClassName: safe}}
extraObjects:
  - {apiVersion: v1, kind: Secret, metadata: {name: text}, stringData: {a: "{{ $labels }}"}}
  - "{kind: Secret, metadata: {name: one}}\n---\n{kind: Secret, metadata: {name: {{ .Release.Name }} }}"
END
pods='(.[] | .spec.template // select(.kind == "Pod"))'
same "all objects and pods have the common label and annotation" "data ann" \
  "$(objects "[.[], $pods | .metadata | [.labels.team, .annotations.owner]] | unique[][]")"
# shellcheck disable=SC2016 # a variable of jq
same "no value changes what selects the nodes" "kafka node true" "$(objects "$nodes"' | .selector.matchLabels as $selector |
  .template.metadata.labels | .["app.kubernetes.io/name", "app.kubernetes.io/component"], contains($selector)')"
same "all pods obey the global values" "mirror.example/skiff b a null" "$(objects "[$pods.spec |
  [(.containers[0].image | split(\":\")[0]), .imagePullSecrets[].name, .securityContext.fsGroup]] | unique[][]")"
same "the claims have only their own metadata" '{"name":"data","annotations":{"backup":"daily"}} fast' \
  "$(objects "$nodes.volumeClaimTemplates[] | (.metadata | tojson), .spec.storageClassName")"
same "the template adds to the containers" "skiff proxy HOST_IP TZ failureThreshold tcpSocket timeoutSeconds" \
  "$(objects "$nodes.template.spec.containers | .[].name, (.[0] | .env[-2:][].name, (.livenessProbe | keys[]))")"
same "each hook has its template, and an account that exists by then" "kafka-skiff safe kafka-skiff-prepare safe pre-upgrade,pre-rollback" \
  "$(objects '(.["Job/kafka-skiff-apply", "Job/kafka-skiff-prepare"].spec.template.spec | .serviceAccountName, .runtimeClassName),
    .["ServiceAccount/kafka-skiff-prepare"].metadata.annotations["helm.sh/hook"]')"
same "the account and the bootstrap service have their values" "tiering b LoadBalancer lb 10.0.0.0/8" \
  "$(objects '.["ServiceAccount/kafka-skiff"].metadata.annotations.role,
    (.["Service/kafka"] | .metadata.annotations.a, (.spec | .type, .loadBalancerClass, .loadBalancerSourceRanges[]))')"
same "the certificate names it and each pod" "$(echo kafka{,.default,.default.svc,."$domain"} kafka-skiff-{0,1,2}."$domain" 10.0.0.1)" \
  "$(objects '.["Certificate/kafka-skiff-tls"].spec | .dnsNames[], .ipAddresses[]')"
# shellcheck disable=SC2016 # Prometheus's template
same "only extra objects that are strings are templates" 'kafka one text {{ $labels }}' \
  "$(objects '[.[] | select(.kind == "Secret")] | sort_by(.metadata.name)[] | .metadata.name, .stringData.a // empty')"
check "a repository keeps its own registry" lacks mirror render --set global.imageRegistry=mirror,image.repository=own.example/skiff

check "helm lint has no finding" helm lint --strict "$chart"
same "rendering twice gives the same bytes" "$(render -f secure.yaml)" "$(render -f secure.yaml)"
check "there is no role, and no service for the dashboard" lacks 'kind: .*Role|-dashboard' render
check "OpenShift chooses the group itself" lacks '"fsGroup"' render --api-versions security.openshift.io/v1
check "another cluster domain is used everywhere" lacks 'cluster\.local' render --set clusterDomain=corp,dashboard.enabled=true
check "a release name that no service can have is refused" refuses fullnameOverride helm template 1.a "$chart"
while read -r value; do
  grep -qF "\`$value" "$chart/README.md" || not_ok "README.md lacks the value $value"
done < <(jq -r '.properties | keys[]' "$chart/values.schema.json")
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
tables.region=eu need tables.warehouse
racks.podLabel=a,racks.names={a} not both
acls[0].principal=User:a,acls[0].topic=a,acls[0].operations={Read} need logins
listeners.client.protocol=SSL needs a certificate
listeners.client.protocol=SASL_PLAINTEXT needs sasl.existingSecret
listeners.client.clientAuth=required would have no effect
listeners.external.tls.existingSecret=a needs external.type
listeners.external.tls.issuerRef.name=a,external.type=NodePort would name no host
listeners.nodes.protocol=PLAINTEXT,sasl.existingSecret=a full control
listeners.client.clientAuth=required,tls.existingSecret=a set tls.subject
listeners.client.clientAuth=required,tls.existingSecret=a,sasl.existingSecret=a,config.sasl\.transition=accept turn off the ACLs
sasl.existingSecret=a,users[0].name=admin,users[0].absent=true the nodes log in with it
tls.existingSecret=a,tls.issuerRef.name=a not both
tls.issuerRef.name=a,tls.subject=CN=kafka asks cert-manager for CN=kafka-skiff.default
tls.issuerRef.name=a,external.type=NodePort set external.host or tls.hosts
networkPolicy.httpFrom[0].ipBlock.cidr=10.0.0.0/8 restrict nothing
service.loadBalancerClass=a need service.type=LoadBalancer
extraObjects[0]=text is not a Kubernetes object
adopt=true log.retention.hours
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
