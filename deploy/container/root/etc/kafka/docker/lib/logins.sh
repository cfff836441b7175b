# shellcheck shell=bash disable=SC2154
# Bitnami's variables for SASL. Its default passwords are public, so there are none here.
plain_module='org.apache.kafka.common.security.plain.PlainLoginModule required'
scram_module='org.apache.kafka.common.security.scram.ScramLoginModule required'

jaas_option() { # NAME VALUE
  local value=${2//\\/\\\\}
  printf ' %s="%s"' "$1" "${value//\"/\\\"}"
}

jaas_login() { jaas_option username "$1" && jaas_option password "$2"; }

# The quotes protect brackets and commas. The format has no escape for a quote itself.
scram_users() { # NAME PASSWORD
  if [[ $2 == *\"* ]]; then
    note "WARNING: the password of $1 has a double quote, so it counts only for PLAIN. For SCRAM, set it with kafka-configs.sh"
  else
    printf 'SCRAM-SHA-%s=[name=%s,password="%s"],' 256 "$1" "$2" 512 "$1" "$2"
  fi
}

has_jaas() { has sasl.jaas.config "listener.name.${1,,}".{,plain.,scram-sha-{256,512}.,gssapi.,oauthbearer.}sasl.jaas.config; } # LISTENER

# Beside ZooKeeper, Bitnami's listener CONTROLLER is one like any other. If it has no login of its own, it is left so.
release_controller_listener() {
  [[ ${variable_of[controller.listener.names]-given} == '' && $(protocol_of CONTROLLER) == SASL* ]] || return 0
  [[ $(words_of zookeeper.connect) && -z $(words_of process.roles)${KAFKA_CONTROLLER_PASSWORD:-} ]] || return 0
  [[ ${KAFKA_OPTS:-} == *auth.login.config* ]] || has_jaas CONTROLLER || unset {settings,variable_of}'[controller.listener.names]'
}

put_jaas() { # LISTENER PASSWORD_VARIABLE OWN_USER OWN_PASSWORD OTHER_USERS
  local key=listener.name.${1,,} own bits
  ! has_jaas "$1" || return 0
  if [[ -z $4 ]]; then
    [[ ${KAFKA_OPTS:-} == *auth.login.config* ]] || ! is_bitnami || refuse "the listener $1 needs $2: there are no default passwords"
    return
  fi
  own=$(jaas_login "$3" "$4")
  put_text "$key.plain.sasl.jaas.config" "$plain_module$own$5$(jaas_option "user_$3" "$4");"
  for bits in 256 512; do put_text "$key.scram-sha-$bits.sasl.jaas.config" "$scram_module$own;"; done
}

# Sets `users` and `passwords`.
read_users() {
  local given=${KAFKA_CLIENT_PASSWORDS:-${KAFKA_BROKER_PASSWORD:-}}
  IFS=',; ' read -ra users <<<"${KAFKA_CLIENT_USERS:-${KAFKA_BROKER_USER:-${given:+user}}}"
  IFS=',; ' read -ra passwords <<<"${given//$'\n'/ }"
  ((${#users[@]} == ${#passwords[@]})) ||
    refuse "KAFKA_CLIENT_USERS has ${#users[@]} names and KAFKA_CLIENT_PASSWORDS ${#passwords[@]} passwords: give one for each"
}

# Sets `broker` to the name and the password with which brokers log in.
configure_logins() {
  local clients='' scram='' file listener i
  file=$(find_bitnami_file kafka_jaas.conf)
  [[ -z $file || ${KAFKA_OPTS:-} == *auth.login.config* ]] || export KAFKA_OPTS="${KAFKA_OPTS:-} -Djava.security.auth.login.config=$file"
  release_controller_listener
  read_users
  for i in "${!users[@]}"; do
    clients+=$(jaas_option "user_${users[i]}" "${passwords[i]}")
    scram+=$(scram_users "${users[i]}" "${passwords[i]}")
  done
  broker=("${users[0]:-}" "${passwords[0]:-}")
  if [[ ${KAFKA_INTER_BROKER_PASSWORD:-} ]]; then
    broker=("${KAFKA_INTER_BROKER_USER:-user}" "$KAFKA_INTER_BROKER_PASSWORD")
    [[ $scram == *"[name=${broker[0]},"* ]] || scram+=$(scram_users "${broker[@]}")
  fi
  for listener in $(listener_names); do
    [[ $(protocol_of "$listener") == SASL* ]] || continue
    if [[ ,$(words_of controller.listener.names), == *,"$listener",* ]]; then
      put_jaas "$listener" KAFKA_CONTROLLER_PASSWORD "${KAFKA_CONTROLLER_USER:-controller_user}" "${KAFKA_CONTROLLER_PASSWORD:-}" ''
      [[ -z ${KAFKA_CONTROLLER_PASSWORD:-} ]] || default "listener.name.${listener,,}.sasl.enabled.mechanisms" PLAIN
    else
      put_jaas "$listener" KAFKA_CLIENT_PASSWORDS "${broker[@]}" "$clients"
    fi
  done
  [[ -z ${broker[1]}$file${KAFKA_CONTROLLER_PASSWORD:-} ]] || default sasl.enabled.mechanisms PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
  [[ -z $scram || $(words_of sasl.enabled.mechanisms) == PLAIN ]] || default initial.scram.credentials "${scram%,}"
}

# What Bitnami's producer.properties and consumer.properties have: the first user, on the clients' listener.
print_client_settings() {
  local protocol mechanism=${KAFKA_CLIENT_SASL_MECHANISM:-} listener=${KAFKA_CLIENT_LISTENER_NAME:-CLIENT} entry=$scram_module name
  protocol=$(protocol_of "${listener^^}")
  [[ $protocol != *SSL && $protocol != SASL_* ]] || echo "security.protocol=$protocol"
  for name in "${!settings[@]}"; do [[ ! $name =~ ^ssl\.(key|truststore|endpoint) ]] || echo "$name=${settings[$name]}"; done
  [[ $protocol == SASL_* && ${users[0]:-} ]] || return 0
  mechanism=${mechanism:-$(words_of sasl.enabled.mechanisms | tr , '\n' | sort | tail -n 1)}
  [[ $mechanism != PLAIN ]] || entry=$plain_module
  entry+=$(jaas_login "${users[0]}" "${passwords[0]}")
  printf '%s\n' "sasl.mechanism=$mechanism" "sasl.jaas.config=${entry//\\/\\\\};"
}
