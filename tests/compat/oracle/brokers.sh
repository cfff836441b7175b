# shellcheck shell=bash disable=SC2154 # what lib.sh has
# Sourced after lib.sh.
#
# start_broker COMMAND...    starts a node with broker.properties through `start_cluster 1` or `kafka start 1`. Its second listener, 200
#                            above the first, is for the users u00 to u31.
start_broker() {
  local port listeners settings=() line
  port=$(free_port)
  listeners=PLAINTEXT://127.0.0.1:$port,USERS://127.0.0.1:$((port + 200))
  while read -r line; do settings+=(--set "$line"); done < <(grep '^[a-z]' "$root/tests/compat/oracle/broker.properties")
  "$@" --port "$port" "${settings[@]}" --set "listeners=$listeners,CONTROLLER://127.0.0.1:$((port + 100))" \
    --set "advertised.listeners=$listeners" \
    --set listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT \
    --set "listener.name.users.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required$(
      printf ' user_u%s="secret"' {00..31});"
}
