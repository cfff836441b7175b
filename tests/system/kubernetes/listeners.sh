#!/usr/bin/env bash
# Security for each listener, client certificates in place of passwords, and certificates that the test issues as cert-manager would.
. "$(dirname "$0")/lib.sh"

issue() { # CERTIFICATE: by the authority that has the name of its issuer
  local spec authority files=(--from-file=tls.key --from-file=tls.crt)
  spec=$(kubectl get certificate "$1" -o 'jsonpath={.spec}') || return
  authority=$(jq -r .issuerRef.name <<<"$spec")
  [[ $authority == public ]] || files+=("--from-file=ca.crt=$authority.crt")
  new_key tls -CA "$authority.crt" -CAkey "$authority.key" -addext basicConstraints=CA:FALSE \
    -subj "$(jq -r '"/CN=\(.commonName // .dnsNames[0])"' <<<"$spec")" \
    -addext "subjectAltName=$(jq -r '.dnsNames | map("DNS:" + .) | join(",")' <<<"$spec")" \
    -addext "extendedKeyUsage=$(jq -r '[.usages[] | select(endswith(" auth")) | sub(" auth"; "Auth")] | join(",")' <<<"$spec")" &&
    put_secret "$(jq -r .secretName <<<"$spec")" "${files[@]}"
}
writes() { echo hello | kcat -P -X message.timeout.ms=20000 -t "$@"; } # TOPIC KCAT-ARGUMENT...
partner=(-b kafka.example:30093 -X security.protocol=SASL_SSL -X ssl.ca.location=public.crt -X sasl.mechanism=SCRAM-SHA-512
  -X sasl.username=partner -X sasl.password=secret)
writes_as() { # CERTIFICATE TOPIC [ADDRESS]
  writes "$2" -b "${3:-$bootstrap}" -X security.protocol=SSL -X ssl.ca.location=private.crt -X "ssl.key.location=$1.key" \
    -X "ssl.certificate.location=$1.crt"
}
more=(--set 'registry.enabled=true,dashboard.enabled=true,topics[0].name=orders,topics[1].name=audit')
registry=kafka-skiff.$domain:8081

must "cert-manager's resource" define_resource cert-manager.io Certificate
for authority in public private; do must "the authority $authority" new_key "$authority"; done
must "the passwords" put_secret kafka-admin --from-literal={admin,password}=secret
echo "$KUBE_ADDRESS kafka.example" >>/etc/hosts

must "a cluster has logins" deploy --set sasl.existingSecret=kafka-admin
await 240 issue kafka-skiff-external-tls &
must "the manual's values for each listener are rolled out" deploy -f <(page_block docs/operate/kubernetes.md networkPolicy:) \
  "${more[@]}" -f - <<'END'
users: [{name: partner, existingSecret: kafka-admin}]
acls: [{principal: "User:partner", topic: orders, operations: [Write]}]
END
check "a client inside needs no login" writes audit -b "$bootstrap"
check "nor does one of the registry" shows '"id":1' http --json '{"schema": "\"string\""}' "$registry/subjects/a/versions"
check "a client outside writes where an ACL allows it" writes orders "${partner[@]}"
check "but not elsewhere" refuses 'authorization failed' writes audit "${partner[@]}"
check "and not without a login" refuses Disconnected kcat "${partner[@]}" -X security.protocol=SSL -L -m 3
check "the nodes' own port demands one, too" refuses Disconnected kcat -b "kafka-skiff-0.$domain:9091" -L -m 3
check "the dashboard has the topics" shows orders http "kafka-skiff-dashboard.$domain:9644/topics"
check "helm test passes" helm test kafka
must "one upgrade demands logins inside, too" deploy --reuse-values --set listeners.client.protocol=SASL_PLAINTEXT
check "and a client without one is refused" refuses Disconnected kcat -b "$bootstrap" -L -m 3
must "a pod is down" keep_down 0
must "a user is revoked" deploy --reuse-values --wait=hookOnly --set-json 'users=[{"name": "partner", "absent": true}]'
check "and is locked out" refuses 'Authentication failed' kcat "${partner[@]}" -L -m 3
must "the release is uninstalled" uninstall kafka default
must "with its claims" kubectl delete pvc --all

await 240 issue kafka-skiff-tls &
must "a cluster has TLS, and no logins" deploy --set tls.issuerRef.name=private
page_block docs/operate/kubernetes.md clientAuth: >certificates.yaml
must "the manual's values for client certificates are rolled out" deploy -f certificates.yaml "${more[@]}"
for name in billing other; do must "a certificate for $name" new_key "$name" -CA private.crt -CAkey private.key; done
check "its holder writes where an ACL allows it" writes_as billing orders
check "but not elsewhere" refuses 'authorization failed' writes_as billing audit
check "another certificate has no rights" refuses 'authorization failed' writes_as other orders
check "nor on the nodes' own port" refuses 'authorization failed' writes_as other orders "kafka-skiff-0.$domain:9091"
check "a client without one is refused" refuses 'certificate required' \
  kcat -b "$bootstrap" -X security.protocol=SSL -X ssl.ca.location=private.crt -L -m 3
check "the registry takes the certificate" http --cacert private.crt --cert billing.crt --key billing.key "https://$registry/subjects"
check "and demands it" refuses 'curl: \((35|52|55|56)\)' http --cacert private.crt "https://$registry/subjects"
check "the dashboard has the topics" shows orders http "kafka-skiff-dashboard.$domain:9644/topics"
check "helm test passes" helm test kafka
