#!/usr/bin/env bash
# TLS, SASL, users and ACLs from secrets, with odd names and passwords, and a renewed certificate under `skiff verify`.
. "$(dirname "$0")/lib.sh"

read -r password <<'END'
p"a's\s $(id) ${env:HOME} [a=b],;#&é\
END
password+=" "
user="o'brien \"\$(id)\" é"

issue_certificate() { # SERIAL
  new_key tls -CA ca.crt -CAkey ca.key -set_serial "$1" -addext basicConstraints=CA:FALSE \
    -addext "subjectAltName=DNS:*.$domain" && put_secret kafka-tls --from-file={tls.key,tls.crt,ca.crt}
}
serial_at() { openssl s_client -connect "$1" </dev/null 2>/dev/null | openssl x509 -noout -serial; }
kcat_as() { # MECHANISM USER PASSWORD ARGUMENT...
  kcat -b "$bootstrap" -X security.protocol=SASL_SSL -X ssl.ca.location=ca.crt -X message.timeout.ms=10000 \
    -X "sasl.mechanism=$1" -X "sasl.username=$2" -X "sasl.password=$3" "${@:4}"
}
writes() { echo hello | kcat_as SCRAM-SHA-512 "$1" "$2" -P -t "$3"; } # USER PASSWORD TOPIC

must "an authority" new_key ca
must "a certificate" issue_certificate 1
printf '\xef\xbb\xbf%s\r\n' "$password" >saved-on-windows
must "the super users' passwords" put_secret kafka-admin --from-file=admin=saved-on-windows --from-literal=next=second
must "the users' passwords" put_secret billing --from-literal=password=first --from-file=odd=saved-on-windows
page_block docs/operate/kubernetes.md 'acls:' >secure.yaml
must "the manual's values are installed" deploy -f secure.yaml --set registry.enabled=true,dashboard.enabled=true \
  --set 'sasl.superUsers={admin,next}' --set 'topics[0].name=orders,topics[1].name=audit,topics[2].name=audit.secret'
check "tools in a pod log in by themselves" shows '^healthy' in_pod skiff health
in_pod cat /run/skiff/client.properties | sed '/keystore/d; s,/etc/skiff/tls/,,' >client.properties
export SKIFF_COMMAND_CONFIG=client.properties
start_verify
before=$(containers)

check "helm test passes" shows 'has returned its record' helm test kafka --logs
check "the super user's password is the secret's text" kcat_as PLAIN admin "$password" -L
check "another one is refused" refuses 'Authentication failed' kcat_as PLAIN admin wrong -L -m 2
check "a user writes where an ACL allows it" writes billing first orders
check "and reads in its group" shows '^hello$' kcat_as SCRAM-SHA-256 billing first -o beginning -c 1 -G billing-1 orders
check "but not elsewhere" refuses 'authorization failed' writes billing first audit
check "the registry takes the same login" http --cacert ca.crt -u billing:first "https://kafka-skiff.$domain:8081/subjects"
check "and demands it" refuses 401 http --cacert ca.crt "https://kafka-skiff.$domain:8081/subjects"
check "the dashboard logs in" shows orders http "kafka-skiff-dashboard.$domain:9644/topics"

must "the certificate is renewed" issue_certificate 2
for address in "kafka-skiff-"{0,1,2}".$domain:"{9091,9092,9093} "kafka-skiff.$domain:8081"; do
  check "$address has the new one" await 60 shows serial=02 serial_at "$address"
done

must "a password is changed" put_secret billing --from-literal=password=changed --from-file=odd=saved-on-windows
jq -n --arg user "$user" '{
  users: [{name: "billing", existingSecret: "billing"}, {name: $user, existingSecret: "billing", key: "odd"}],
  acls: [{principal: "User:billing", topic: "orders", operations: ["Write"], absent: true},
         ({principal: "User:\($user)", operations: ["All"]} +
          ({topic: "audit", prefixed: true}, {topic: "audit.secret", deny: true}, {transactionalId: "--a b"}, {cluster: true}))]}' >odd.json
must "users and ACLs are upgraded" deploy --reuse-values -f odd.json
check "odd names and passwords stay as they are" writes "$user" "$password" audit
check "a denial wins" refuses 'authorization failed' writes "$user" "$password" audit.secret
same "each kind of ACL is stored" '--a b,audit,audit.secret,kafka-cluster' \
  "$(tool acls --list --json --principal "User:$user" | jq -rs 'map(.name) | sort | join(",")')"
check "the new password works, and an absent ACL is revoked" refuses 'authorization failed' writes billing changed orders
must "users are marked as absent" deploy --reuse-values \
  --set-json 'users=[{"name": "billing", "absent": true}, {"name": "nobody", "absent": true}]'
check "and cannot log in" refuses 'Authentication failed' kcat_as SCRAM-SHA-256 billing changed -L -m 2

check "a missing secret stops an upgrade" refuses 'admin has no password' deploy --reuse-values --set sasl.existingSecret=typo
check "so does turning TLS off at once" refuses "TLS cannot go from 'required' to 'none'" deploy --reuse-values --set tls.existingSecret=
must "a secret with another password for the nodes" put_secret other --from-literal={admin,next}=other
check "stops it, too" refuses 'restore the old password' deploy --reuse-values --set sasl.existingSecret=other
same "none of this has restarted a pod" "$before" "$(containers)"
must "the nodes change to the second super user" deploy --reuse-values --set 'sasl.superUsers={next,admin}'
finish_verify

optional=(--reuse-values --set 'config.ssl\.transition=use,config.sasl\.transition=use')
check "optional logins do not go with ACLs" refuses 'ACLs are not enforced' deploy "${optional[@]}"
must "without those, the nodes make TLS and SASL optional" deploy "${optional[@]}" --set-json 'acls=[]'
must "and stop using both" deploy --reuse-values --set 'config.ssl\.transition=accept,config.sasl\.transition=accept'
must "both are turned off" deploy --reset-values
check "a plain client reads the first record" shows '^hello$' kcat -b "$bootstrap" -C -t orders -c 1
