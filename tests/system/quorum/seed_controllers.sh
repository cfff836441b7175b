#!/usr/bin/env bash
# Kafka 4's own configs for a controller and a broker apart: neither names the voters, the broker has only the address of a controller.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own start"

host=$(loopback_host) controller_port=$(free_port) client_port=$(free_port)
common="controller.quorum.bootstrap.servers=$host:$controller_port
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL"
cat >"$work/controller.properties" <<CONFIG
process.roles=controller
node.id=1
listeners=CONTROLLER://:$controller_port
advertised.listeners=CONTROLLER://$host:$controller_port
log.dirs=$work/controller
$common
CONFIG
cat >"$work/broker.properties" <<CONFIG
process.roles=broker
node.id=2
listeners=PLAINTEXT://$host:$client_port
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://$host:$client_port
log.dirs=$work/broker
$common
CONFIG
start_node() { # NAME; sets `pid`
  : >"$work/$1.log" # here, not in the background: the caller must not find the lines of an earlier start
  "$skiff" server --config "$work/$1.properties" </dev/null >>"$work/$1.log" 2>&1 &
  pid=$!
  background+=("$pid")
}
start_node broker
broker=$pid
waits() { grep -q "no leader of the controllers is known .* $host:$controller_port: nothing listens there" "$work/broker.log"; }
check "the broker says that it waits" await 20 waits
start_node controller
controller=$pid
must "and joins when the controller is there" await 30 "$probe" ready 1 "$host:$client_port"
check "it takes topics" "$tools/admin" "$host:$client_port" create events 2 1
for node in "$broker" "$controller"; do
  status=0
  kill "$node" && { wait "$node" || status=$?; }
  same "it ends in order" 0 "$status"
done
start_node broker
must "it waits again" await 20 waits
kill "$pid"
check "one that waits can be stopped" wait "$pid"

# Both addresses are this machine's, and the port is the same.
for id in 1 2; do
  printf '%s\n' process.roles=controller "node.id=$id" controller.listener.names=CONTROLLER "listeners=CONTROLLER://127.0.0.$id:$controller_port" \
    "controller.quorum.bootstrap.servers=127.0.0.1:$controller_port,127.0.0.2:$controller_port" "log.dirs=$work/pair$id" >"$work/pair$id.properties"
  start_node "pair$id"
done
check "two controllers that name each other become one cluster" await 30 grep -q 'voters: 1 (.*), 2 (' "$work/pair2.log"
kill "${background[@]: -2}"
wait "${background[@]: -2}"
