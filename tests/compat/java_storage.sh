#!/usr/bin/env bash
# The first steps of Kafka's quickstart, with Kafka's own tool and the lines of its server.properties: the directory that
# `kafka-storage.sh format` leaves is taken, and the cluster has the id that was given there.
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
. "$root/tests/compat/kafka-env.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "it is about Skiff's first start"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"

storage() { "$root/tests/compat/kafka-tool.sh" kafka-storage "$@" 2>&1; }
port=$(free_port) controller=$(free_port)
cat >"$work/server.properties" <<END
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:$controller
listeners=PLAINTEXT://localhost:$port,CONTROLLER://localhost:$controller
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:$port,CONTROLLER://localhost:$controller
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
log.dirs=$work/logs
END

id=$(storage random-uuid)
matches "format" 'Formatting' "$(storage format --standalone -t "$id" -c "$work/server.properties")"
for start in first second; do
  "$skiff" server --config "$work/server.properties" </dev/null >"$work/$start.out" 2>"$work/$start.log" &
  server=$! background+=($!)
  must "the $start start" await 10 "$probe" ready 1 "localhost:$port"
  check "in the cluster of that id" grep -q "in cluster $id" "$work/$start.log"
  kill "$server"
  wait "$server"
done
matches "Kafka's tool still knows the directory" "already formatted" "$(storage format --standalone -t "$id" -c "$work/server.properties")"
