# shellcheck shell=bash disable=SC2154
# Keystores and truststores, where the three families of images expect them.

# Apache's and Confluent's variables name files in one folder.
take_secret_files() {
  local store variable text
  for store in KEYSTORE TRUSTSTORE KEY; do
    variable=KAFKA_SSL_${store}_FILENAME
    [[ $store == KEY || -z ${!variable:-} ]] || put_text "ssl.${store,,}.location" "/etc/kafka/secrets/${!variable}"
    variable=KAFKA_SSL_${store}_CREDENTIALS
    [[ ${!variable:-} ]] || continue
    read_text "/etc/kafka/secrets/${!variable}" "$variable"
    put_text "ssl.${store,,}.password" "$text"
  done
}

find_bitnami_file() { first_existing {/bitnami/kafka/{config,conf},/opt/bitnami/kafka/{config,conf}}/"$1"; }

take_bitnami_stores() {
  local type=${KAFKA_TLS_TYPE:-JKS} keystore truststore store text
  [[ ${type^^} =~ ^(JKS|PEM)$ ]] || refuse "KAFKA_TLS_TYPE=$type: give JKS or PEM"
  keystore=$(find_bitnami_file "certs/kafka.keystore.${type,,}")
  truststore=${KAFKA_TLS_TRUSTSTORE_FILE:-$(find_bitnami_file "certs/kafka.truststore.${type,,}")}
  [[ -z $truststore ]] || default ssl.truststore.location "$truststore"
  if [[ $keystore == *.pem ]] && ! has ssl.keystore.location; then
    read_text "$keystore" KAFKA_TLS_TYPE=PEM && default ssl.keystore.certificate.chain "$text"
    read_text "${keystore%.pem}.key" KAFKA_TLS_TYPE=PEM && default ssl.keystore.key "$text"
  elif [[ $keystore ]]; then
    default ssl.keystore.location "$keystore"
  fi
  [[ ${KAFKA_CERTIFICATE_PASSWORD:-} ]] || return 0
  for store in key keystore truststore; do default "ssl.$store.password" "$KAFKA_CERTIFICATE_PASSWORD"; done
}

# Bitnami's SSL listeners demand a certificate unless a variable says otherwise. As in Kafka, SASL_SSL needs a setting of its own.
take_client_auth() { # LISTENER
  local own=KAFKA_TLS_${1//[^A-Z0-9]/_}_CLIENT_AUTH demand=''
  if [[ $(protocol_of "$1") == SSL && $(words_of ssl.client.auth) != REQUIRED ]]; then
    demand=${KAFKA_TLS_CLIENT_AUTH:-}
    if [[ ${!KAFKA_CFG_*} ]] && ! has ssl.client.auth; then demand=${demand:-required}; fi
  elif [[ ${KAFKA_TLS_CLIENT_AUTH:-} == required && -z ${!own:-} && $(protocol_of "$1") == SASL_SSL ]]; then
    note "as in Kafka, the SASL listener $1 asks for no certificate: to change that, set $own=required"
  fi
  demand=${!own:-$demand}
  [[ -z $demand ]] || default "listener.name.${1,,}.ssl.client.auth" "$demand"
}

configure_tls() {
  local listener
  for listener in $(listener_names); do
    [[ $(protocol_of "$listener") != *SSL ]] || take_client_auth "$listener"
  done
  take_secret_files
  take_bitnami_stores
}
