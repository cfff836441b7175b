# shellcheck shell=bash disable=SC2154
# From environment variables to settings. README.md in deploy/container has the rules.
shopt -s lastpipe

# Patterns for a whole name behind KAFKA_ or KAFKA_CFG_.
for_scripts='HEAP_OPTS|(KRAFT_)?CLUSTER_ID|SSL_(KEY|KEYSTORE|TRUSTSTORE)_(FILENAME|CREDENTIALS)|CERTIFICATE_PASSWORD|INITIAL_CONTROLLERS'
for_scripts+='|TLS_(TYPE|TRUSTSTORE_FILE|.*CLIENT_AUTH)|CLIENT_(USERS|PASSWORDS|LISTENER_NAME|SASL_MECHANISM)'
for_scripts+='|(INTER_BROKER|CONTROLLER|BROKER)_(USER|PASSWORD)|(NODE_ID|BROKER_ID|CONTROLLER_QUORUM_VOTERS)_COMMAND'
for_scripts+='|CREATE_TOPICS(_SEPARATOR)?'
from_kubernetes='.*SERVICE_(HOST|PORT.*)|.*PORT_[0-9]+_(TCP|UDP).*'
for_java='(.*_)?OPTS|(.*_)?(JMX|LOG4J)_.*|DEBUG|VERSION|HOME|METRIC_REPORTERS|CONFLUENT_(METRICS|SUPPORT|TELEMETRY|REPORTERS)_.*'
obsolete='ZOOKEEPER_.*|ENABLE_KRAFT|SKIP_KRAFT_STORAGE_INIT|KRAFT_VERSION|INTER_BROKER_PROTOCOL_VERSION|LOG_MESSAGE_FORMAT_VERSION'
obsolete+='|RESERVED_BROKER_MAX_ID|BROKER_ID_GENERATION_ENABLE|GROUP_(SHARE|COORDINATOR_NEW)_ENABLE|OFFSETS_COMMIT_REQUIRED_ACKS'
# Compose files often have these, although Apache Kafka's brokers know none: they are for clients, other images and Confluent Server.
foreign='SECURITY_PROTOCOL|(CLIENT_)?SASL_MECHANISMS?|SSL_ENABLED_MECHANISMS|MAX_(REQUEST_SIZE|PARTITION_FETCH_BYTES)'
foreign+='|(PRODUCER|CONSUMER|REST)_.*|FETCH_MESSAGE_MAX_BYTES|AUTO_OFFSET_RESET|BOOTSTRAP_SERVERS?|BROKERS?|GROUP_ID|TOPICS?|KRAFT_MODE'
foreign+='|(ADVERTISED_)?HOSTNAME|ALLOW_PLAINTEXT_LISTENER|(CONFLUENT_)?SCHEMA_REGISTRY_URL|CONFLUENT_.*_REPLICATION_FACTOR'
foreign+='|.*_TOPIC_REPLICAS|ADVERTISED_HOST'
# Settings of the node that those patterns match as well.
still_settings='ZOOKEEPER_CONNECT|PRODUCER_(ID_EXPIRATION|PURGATORY)_.*'
# Whole names that have an effect only in other images.
unprefixed='(JMX|JAVA|CONFLUENT_(METRICS|SUPPORT))_.*|EXTRA_ARGS|(HOSTNAME|PORT|RACK)_COMMAND|CUSTOM_INIT_SCRIPT'
# Parts of the names of settings on which users rely to keep others out, or to keep records.
about_security='ssl|tls|sasl|jaas|kerberos|gssapi|auth|acl|rbac|ldap|principal|super|secur|encrypt|password|secret|credential|cert'
about_security+='|store\.|(key|trust)store|scram|keytab|token'
about_safety='in\.?sync|min\.isr|unclean|flush|fsync|retention'

declare -A bitnami_aliases=([logs.dirs]=log.dirs [segment.bytes]=log.segment.bytes [max.message.bytes]=message.max.bytes)
other_java_options=(KAFKA_JMX_OPTS KAFKA_JVM_PERFORMANCE_OPTS EXTRA_ARGS JAVA_TOOL_OPTIONS)
passed_over=()

is_bitnami() { [[ ${!KAFKA_CFG_*}${ALLOW_PLAINTEXT_LISTENER:-} ]]; }

# NAME_FILE has the value of NAME, as with Docker's secrets.
read_file_variables() {
  local variable text
  for variable in "${!KAFKA_@}"; do
    [[ $variable =~ ^KAFKA_(CFG_)?($for_scripts|OPTS|.*_(PASSWORD|JAAS_CONFIG|MECHANISMS))_FILE$ ]] || continue
    if [[ ${!variable} ]]; then
      read_text "${!variable}" "$variable"
      [[ $variable == KAFKA_OPTS_FILE || $variable =~ ^KAFKA_($for_scripts)_FILE$ ]] || text=${text//\\/\\\\}
      export "${variable%_FILE}=$text"
    fi
    unset "$variable"
  done
}

put_variable() { # VARIABLE VALUE
  local name=${1#KAFKA_}
  name=${name#CFG_} name=${name,,}
  name=${name//_/.} name=${name//.../-} name=${name//../_}
  name=${name/.scram.sha./.scram-sha-}
  [[ $name ]] || return 0
  name=${bitnami_aliases[$name]:-$name}
  [[ $2 || ! $name =~ ^((advertised\.)?listeners|log\.dirs?|(node|broker)\.id|zookeeper\.connect)$ ]] || return 0
  put "$name" "$2" "$1"
}

take_variable() { # VARIABLE VALUE
  local ignored=${SKIFF_IGNORE_VARIABLES:-}
  if [[ $1 =~ ^KAFKA_($for_scripts|$from_kubernetes)$ || $1=$2 == *PORT=tcp://* ]] ||
    [[ " KAFKA_OPTS ${other_java_options[*]} " == *" $1 "* && $2 == *-Djava.security.* ]]; then
    return
  elif [[ ,${ignored// /}, == *,"$1",* || $1 =~ ^($unprefixed)$ ]]; then
    passed_over+=("$1")
  elif [[ ! $1 =~ ^KAFKA_(CFG_)?($still_settings)$ && $1 =~ ^KAFKA_(CFG_)?($for_java|$obsolete|$foreign)$ ]]; then
    passed_over+=("$1")
  elif [[ $1 == KAFKA_* ]]; then
    put_variable "$1" "$2"
  fi
}

# Bitnami's variables whose value is a command, which prints the setting.
run_command_variables() {
  local variable value
  for variable in BROKER_ID_COMMAND KAFKA_{BROKER_ID,NODE_ID,CONTROLLER_QUORUM_VOTERS}_COMMAND; do
    [[ ${!variable:-} ]] || continue
    value=$(bash -c "${!variable}") || refuse "$variable failed with status $?"
    [[ $value ]] || refuse "$variable printed nothing"
    put_variable "${variable%_COMMAND}" "$value"
  done
}

# Kafka's JVM gets options from several variables, but the node reads only KAFKA_OPTS.
collect_java_options() {
  local variable option ignored=${SKIFF_IGNORE_VARIABLES:-}
  for variable in "${other_java_options[@]}"; do
    [[ ,${ignored// /}, != *,"$variable",* ]] || continue
    for option in -Djava.security.{auth.login.config,krb5.conf}=; do
      [[ ${KAFKA_OPTS:-} != *"$option"* && ${!variable:-} =~ "$option"[^[:space:]]+ ]] || continue
      export KAFKA_OPTS="${KAFKA_OPTS:-} ${BASH_REMATCH[0]}"
    done
  done
}

read_variables() {
  local entry entries
  read_file_variables
  collect_java_options
  env -0 | sort -z | mapfile -d '' entries # bash has no variables for names with hyphens or dots
  for entry in "${entries[@]}"; do [[ $entry != KAFKA_CFG_* ]] || take_variable "${entry%%=*}" "${entry#*=}"; done
  for entry in "${entries[@]}"; do [[ $entry == KAFKA_CFG_* ]] || take_variable "${entry%%=*}" "${entry#*=}"; done
  run_command_variables
  ((${#passed_over[@]} == 0)) || note "these variables have no effect here: ${passed_over[*]}"
}

# KAFKA_LISTENER_NAME_SASL_SSL_… means the listener SASL_SSL, although its underscore has become a dot.
restore_listener_names() {
  local listener name rest
  for listener in $(listener_names); do
    listener=${listener,,}
    [[ $listener == *[_-]* ]] || continue
    for name in "${!variable_of[@]}"; do
      rest=${name#"listener.name.${listener//[_-]/.}."}
      [[ $rest != "$name" && $rest =~ ^(ssl|sasl|max|connections?|plain|scram-sha-...|gssapi|oauthbearer)\. ]] || continue
      put "listener.name.$listener.$rest" "${settings[$name]}" "${variable_of[$name]}"
      unset 'settings[$name]' 'variable_of[$name]'
    done
  done
}

sorted() { printf '%s\n' "$@" | sort | paste -sd' '; } # TEXT...

# Prints why an unknown setting must not be passed over, or nothing.
objection_to() { # NAME NAME_WITHOUT_LISTENER
  local similar
  similar=$(skiff internal similar-setting "$2")
  [[ $similar != *.ms || $2 == *.m? ]] || similar='' # a value in days or hours would become one in milliseconds
  if [[ $similar ]]; then
    echo "did you mean $similar?"
  elif [[ $1 =~ \.enabled?$|^(enable|use)\.|^(ssl|tls)$ && $(words_of "$1") =~ ^(FALSE|NO|OFF|0)$ ]]; then
    return # it switches off what does not exist
  elif [[ $1 =~ ^listener\.name\.(.*)\.security\.protocol$ && $(protocol_of "${BASH_REMATCH[1]^^}") == "$(words_of "$1")" ]]; then
    return # it repeats listener.security.protocol.map
  elif [[ $2 =~ $about_security || ($2 == *protocol* && $(words_of "$1") =~ SSL|SASL) ]]; then
    echo 'it bears on security'
  elif [[ $2 =~ $about_safety ]]; then
    echo 'it bears on the safety of records'
  fi
}

# Kafka ignores unknown settings, and Compose files have many. A node with data always goes on, because earlier releases have started it.
check_variables() {
  local known name setting objection ignored=() doubtful=()
  known=" $(skiff internal config-names | xargs) "
  for name in "${!variable_of[@]}"; do
    setting=$name
    if [[ $name =~ ^listener\.name\.[^.]+\.((plain|scram-sha-...|gssapi|oauthbearer)\.)?(.*) ]]; then setting=${BASH_REMATCH[3]}; fi
    [[ $known != *" $setting "* && $name != config.providers.* ]] || continue
    objection=$(objection_to "$name" "$setting")
    if [[ $objection ]]; then
      doubtful+=("${variable_of[$name]} ($objection)")
    else
      ignored+=("${variable_of[$name]}")
      unset 'settings[$name]' 'variable_of[$name]'
    fi
  done
  ((${#ignored[@]} == 0)) || note "WARNING: these variables name no setting, and are ignored: $(sorted "${ignored[@]}")"
  ((${#doubtful[@]})) || return 0
  note "there is no setting for $(sorted "${doubtful[@]}"): correct or remove each variable, or list it in SKIFF_IGNORE_VARIABLES"
  has_own_data || exit 1
}
