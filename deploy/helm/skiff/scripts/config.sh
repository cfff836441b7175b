# shellcheck shell=bash
# Sourced by nodes and hooks: completes the configs with what only a pod knows, such as its id and the passwords.
set -euo pipefail
shopt -s inherit_errexit
# shellcheck source=/dev/null
. /etc/skiff/chart/values.sh

fail() { echo "$*" >&2; exit 1; }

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
jaas_password() { read_password "/etc/skiff/sasl/$1" "$1" | sed 's/[\\"]/\\&/g; s/\$/\\044/g; s/.*/"&"/'; } # USER

print_jaas() { # ACCEPTED-USER...
  local user options
  options="username=\"${SUPER_USERS[0]}\" password=$(jaas_password "${SUPER_USERS[0]}")"
  for user; do options+=" user_$user=$(jaas_password "$user")"; done
  property sasl.jaas.config "org.apache.kafka.common.security.plain.PlainLoginModule required $options;"
}

protocol_at() { # STAGES: the security protocol, if TLS and SASL count only at these stages
  [[ ! $SASL =~ $1 ]] || printf SASL_
  if [[ $TLS =~ $1 ]]; then echo SSL; else echo PLAINTEXT; fi
}

print_client_config() {
  local protocol
  protocol=$(protocol_at 'use|required')
  property bootstrap.servers "$NAME.$DOMAIN:9092,$NAME-0.$DOMAIN:9092" # the second one works while no pod is ready
  property security.protocol "$protocol"
  if [[ $protocol == *SSL ]]; then grep -E '^ssl\.(key|trust)store\.location=' /etc/skiff/chart/shared.properties; fi
  if [[ $protocol == SASL* ]]; then
    property sasl.mechanism PLAIN
    print_jaas
  fi
}

external_address() { # ID
  local host=${EXTERNAL_HOST:-$HOST_IP} port=9094
  [[ $host != *:* ]] || host="[$host]"
  [[ $EXTERNAL_TYPE != NodePort ]] || port=$((FIRST_NODE_PORT + $1))
  echo "${host//'{id}'/$1}:$port"
}

print_server_config() { # ID
  local host=$NAME-$1.$DOMAIN roles=broker protocol
  local listeners="CLIENT://:9092,BROKER://:9091" advertised="CLIENT://$host:9092,BROKER://$host:9091"
  (($1 >= VOTERS)) || roles+=,controller listeners+=,CONTROLLER://:9093 advertised+=,CONTROLLER://$host:9093
  [[ -z $EXTERNAL_TYPE ]] || listeners+=,EXTERNAL://:9094 advertised+=,EXTERNAL://$(external_address "$1")
  protocol=$(protocol_at 'accept|use|required')
  cat /etc/skiff/chart/shared.properties
  property node.id "$1"
  property process.roles "$roles"
  property listeners "$listeners"
  property advertised.listeners "$advertised"
  property listener.security.protocol.map "BROKER:$protocol,CLIENT:$protocol,CONTROLLER:$protocol,EXTERNAL:$protocol"
  ((${#RACKS[@]} == 0)) || property broker.rack "${RACKS[$1 % ${#RACKS[@]}]}"
  [[ -z $RACK_LABEL ]] || property broker.rack "${RACK:?this pod has no label $RACK_LABEL: correct racks.podLabel, or use racks.names}"
  [[ $SASL == none ]] || print_jaas "${SUPER_USERS[@]}"
}

write_configs() { # ID
  local key
  for key in tls.key tls.crt ca.crt; do
    [[ $TLS == none || -s /etc/skiff/tls/$key ]] || fail "the secret that tls.existingSecret names is missing, or has no key $key"
  done
  print_client_config >"$SKIFF_COMMAND_CONFIG"
  print_server_config "$1" >/run/skiff/server.properties
}
