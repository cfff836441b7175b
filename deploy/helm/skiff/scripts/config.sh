# shellcheck shell=bash
# Sourced by nodes and hooks: completes the configs with what only a pod knows, such as its id and the passwords.
set -euo pipefail
shopt -s inherit_errexit
# shellcheck source=/dev/null
. /etc/skiff/chart/values.sh

log_dir=/var/lib/kafka/data/skiff # volume.sh may find another
passwords_dir=/etc/skiff/sasl

fail() { echo "$*" >&2; exit 1; }

node_id() { echo "${NODE_IDS[$1]:-$((NEXT_NODE_ID + $1 - ${#NODE_IDS[@]}))}"; } # POD-INDEX

property() { printf '%s=%s\n' "$1" "${2//\\/\\\\}"; } # NAME VALUE

# Without the byte order mark and the line end that a secret gets from a saved file.
read_password() { # FILE USER
  local password
  [[ -r $1 ]] || fail "user $2 has no password: create the secret that existingSecret names, with the key for this user"
  password=$(<"$1")
  password=${password#$'\xef\xbb\xbf'} password=${password%$'\r'}
  [[ $password && $password != *[[:cntrl:]]* ]] || fail "the password of user $2 must be one line of text: correct its secret"
  printf %s "$password"
}

# In JAAS quotes. A dollar sign is written in octal, or it could begin a config provider's placeholder.
jaas_password() { read_password "$passwords_dir/$1" "$1" | sed 's/[\\"]/\\&/g; s/\$/\\044/g; s/.*/"&"/'; } # USER

print_jaas() { # ACCEPTED-USER...
  local user options
  options="username=\"${SUPER_USERS[0]}\" password=$(jaas_password "${SUPER_USERS[0]}")"
  for user; do options+=" user_$user=$(jaas_password "$user")"; done
  property sasl.jaas.config "org.apache.kafka.common.security.plain.PlainLoginModule required $options;"
}

print_client_config() {
  local protocol=PLAINTEXT
  [[ ! $TLS =~ use|required ]] || protocol=SSL
  [[ ! $SASL =~ use|required ]] || protocol=SASL_$protocol
  property bootstrap.servers "$TOOL_SERVERS"
  property security.protocol "$protocol"
  if [[ $protocol == *SSL ]]; then grep -E '^ssl\.(key|trust)store\.location=' /etc/skiff/chart/shared.properties; fi
  if [[ $protocol == SASL* ]]; then
    property sasl.mechanism PLAIN
    print_jaas
  fi
}

external_address() { # POD-INDEX
  local host=${EXTERNAL_HOST:-$HOST_IP} port=9094
  [[ $host != *:* ]] || host="[$host]"
  [[ $EXTERNAL_TYPE != NodePort ]] || port=$((FIRST_NODE_PORT + $1))
  echo "${host//'{id}'/$1}:$port"
}

print_table_secrets() {
  local pair file secret
  for pair in AWS_ACCESS_KEY_ID=s3.access.key.id AWS_SECRET_ACCESS_KEY=s3.secret.access.key token=catalog.token \
    client-id=catalog.client.id client-secret=catalog.client.secret; do
    file=/etc/skiff/tables/${pair%=*}
    [[ -s $file ]] || continue
    secret=$(read_password "$file" "tables (key ${pair%=*})")
    property "iceberg.${pair#*=}" "$secret"
  done
}

# The image may be one of release 0.3.0, which gives a topic one replica.
replicates_by_default() { [[ $(skiff internal config-table) == *log.retention.by.arrival* ]]; }

print_server_config() { # POD-INDEX
  local host=$NAME-$1.$DOMAIN roles=broker
  local listeners="CLIENT://:9092,BROKER://:9091" advertised="CLIENT://$host:9092,BROKER://$host:9091"
  (($1 >= VOTERS)) || roles+=,controller listeners+=,CONTROLLER://:9093 advertised+=,CONTROLLER://$host:9093
  [[ -z $EXTERNAL_TYPE ]] || listeners+=,EXTERNAL://:9094 advertised+=,EXTERNAL://$(external_address "$1")
  replicates_by_default || { property default.replication.factor "$VOTERS" && property min.insync.replicas $((VOTERS > 1 ? 2 : 1)); }
  cat /etc/skiff/chart/shared.properties
  property node.id "$(node_id "$1")"
  property log.dirs "$log_dir"
  property process.roles "$roles"
  property listeners "$listeners"
  property advertised.listeners "$advertised"
  ((${#RACKS[@]} == 0)) || property broker.rack "${RACKS[$1 % ${#RACKS[@]}]}"
  [[ -z $RACK_LABEL ]] || property broker.rack "${RACK:?this pod has no label $RACK_LABEL: correct racks.podLabel, or use racks.names}"
  ((${#SUPER_USERS[@]} == 0)) || print_jaas "${SUPER_USERS[@]}"
  print_table_secrets
}

check_strictly() { skiff server --check-config "$1" --strict 2>&1; } # FILE

missing_tls_file() {
  local file
  for file in "${TLS_FILES[@]}"; do [[ -s /etc/skiff/$file ]] || { echo "$file" && return; }; done
}

write_configs() { # POD-INDEX
  local file value
  file=$(missing_tls_file) value=${file%/*}
  [[ -z $file ]] || fail "the secret for ${value/external-/listeners.external.} is missing, or has no key ${file#*/}"
  print_client_config >"$SKIFF_COMMAND_CONFIG"
  print_server_config "$1" >/run/skiff/server.properties
}
