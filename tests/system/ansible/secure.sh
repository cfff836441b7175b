#!/usr/bin/env bash
# A running plaintext cluster gets TLS, SASL and ACLs by the role's variables, under load.
# shellcheck disable=SC2034,SC2154,SC2317 # variables of the libraries; steps are called by name
[[ ${HOSTS:-} ]] || exec "$(dirname "$0")/hosts.sh" run 3 "$0" "$@"
. "$(dirname "$0")/playbooks.sh"
bootstrap=$HOSTS_NET.1:9092,$HOSTS_NET.2:9092,$HOSTS_NET.3:9092
password='a "node" \ secret'

new_key() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$1" -keyout "$work/$1.key" -out "$work/$1.crt" "${@:2}"; }
as_node() { on 1 "SKIFF_COMMAND_CONFIG=/etc/skiff/client.properties skiff $* --bootstrap-server $bootstrap"; }
take_step() { # TLS-AND-SASL ACLS
  set_variable skiff_tls "$1"
  set_variable skiff_sasl "$1"
  set_variable skiff_acls "$2"
}

install_open() {
  local n
  copy_example_inventory
  play "a plaintext cluster is installed" site.yml
  new_key ca 2>/dev/null
  for n in 1 2 3; do new_key "host$n" -CA "$work/ca.crt" -CAkey "$work/ca.key" -addext "subjectAltName=IP:$HOSTS_NET.$n" 2>/dev/null; done
  set_variable skiff_tls_key "\"{{ lookup('file', '$work/' ~ inventory_hostname ~ '.key') }}\""
  set_variable skiff_tls_certificate "\"{{ lookup('file', '$work/' ~ inventory_hostname ~ '.crt') }}\""
  set_variable skiff_tls_authority "\"{{ lookup('file', '$work/ca.crt') }}\""
  set_variable skiff_node_password "'$password'"
  client_start "$bootstrap" open --rate 100 --lines 1000 2>"$work/producer.log"
  must "a verified producer begins" ask await-acks
}

accept_and_use() {
  count_starts_from_now
  take_step required none
  refused "a step that is left out stops the run" "does not answer" site.yml -e skiff_wait_seconds=1
  prints_nothing "before any restart" starts 1 2 3
  take_step accept none
  play "TLS and SASL are accepted" site.yml --diff
  check "--diff shows no secret" lacks 'PRIVATE KEY|secret' cat "$work/played"
  take_step use none
  play "the nodes use them" site.yml
  must "the plaintext producer has lost nothing" client_finish
  must "a user is added" as_node "configs --alter --user app --add-config 'SCRAM-SHA-512=[password=x]'"
  client_start "$bootstrap" secured --rate 100 --lines 1000 --set security.protocol=SASL_SSL --set "ssl.ca.location=$work/ca.crt" \
    --set sasl.mechanism=SCRAM-SHA-512 --set sasl.username=app --set sasl.password=x 2>"$work/producer.log"
  must "and its producer begins" ask await-acks
}

require() {
  take_step required open
  cat >"$work/cluster.yaml" <<'END'
users:
  - {name: app, mechanisms: SCRAM-SHA-512}
  - {name: other, passwordFile: other}
acls:
  - {principal: "User:app", topic: secured, operations: [Read, Write, Create]}
  - {principal: "User:app", group: "*", operations: Read}
END
  set_variable skiff_cluster_file "$work/cluster.yaml"
  set_variable skiff_passwords "{other: another secret}"
  play "they are required, and the file's users and ACLs are written" site.yml
  check "the cluster has them" shows 'name: other' as_node export
  take_step required required
  play "ACLs are required" site.yml
  must "the user's producer has lost nothing" client_finish
  check "a stranger is refused" fails "$tools/skiff" topics --list --bootstrap-server "$bootstrap"
  unchanged "a second run" site.yml
  check "the dashboard still reaches the cluster" shows secured on 1 "python3 -c 'import urllib.request as u; print(u.urlopen(\"http://127.0.0.1:9644/topics\").read())'"
  check "the journal has no secret" lacks 'PRIVATE KEY|user_node|another secret' on 1 journalctl
}

(($#)) || set -- install_open accept_and_use require
run_steps "$@"
