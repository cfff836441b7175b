#!/usr/bin/env bash
# On most machines localhost means ::1 and 127.0.0.1. A listener with a name listens on every address of that name.
[[ ${LOCALHOST_INSIDE:-} ]] || {
  . "$(dirname "${BASH_SOURCE[0]}")/../../support/features.sh"
  require_features mount-namespaces ipv6
  LOCALHOST_INSIDE=1 exec unshare --net --mount "$0" "$@"
}
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own listeners"

# A copy of /etc, because a bare chroot has no hosts file to mount over. "multi on" makes glibc return all lines of a name.
mkdir "$work/etc"
cp -a /etc/{alternatives,ld.so.cache,passwd,group} "$work/etc" 2>/dev/null
echo 'hosts: files' >"$work/etc/nsswitch.conf"
echo 'multi on' >"$work/etc/host.conf"
reason=$(mount --bind "$work/etc" /etc 2>&1 && ip link set lo up 2>&1) || skip_all "no hosts file of its own: $reason"
grep -q . /proc/net/if_inet6 || skip_all "no IPv6 here"
export XDG_DATA_HOME=$work/home

set_hosts() { printf '%s\n' "$@" >/etc/hosts; } # LINE...
start_node() { # NAME ARGUMENT...: sets `node`, and `address` to what the node prints
  rm -f "$work/$1.out" # the wait below can begin before the shell has emptied the output of an earlier start
  "$skiff" server --print-bootstrap --override "log.dirs=$work/$1" "${@:2}" </dev/null >"$work/$1.out" 2>"$work/$1.log" &
  node=$! background+=($!)
  must "$1: the node starts" await 20 test -s "$work/$1.out"
  address=$(cat "$work/$1.out")
}
stop_node() { kill "$node" && wait "$node"; }
refusal() { ! timeout 20 "$skiff" server --override "log.dirs=$work/refused" "$@" </dev/null; } # ARGUMENT...
serves_clients() { await 10 "$probe" ready "${2:-1}" "$1"; } # ADDRESS [NODES]
serves_http() { await 10 shows '^status 200' "$tools/scrape" "$1" "$2"; } # ADDRESS PATH
connects() { (exec 3<>"/dev/tcp/$1/$2"); } # HOST PORT
is_closed() { ! connects "$@"; }
serves_both() { # NAME PORT HTTP-PORT
  check "$1: clients on 127.0.0.1" serves_clients "127.0.0.1:$2"
  check "$1: clients on ::1" serves_clients "[::1]:$2"
  check "$1: HTTP on 127.0.0.1" serves_http "127.0.0.1:$3" /ready
  check "$1: HTTP on ::1" serves_http "::1:$3" /ready
}
with_http=(--override admin.http.listener=localhost:9644)

# ---- one node --------------------------------------------------------------------------------------------------------
set_hosts '::1 localhost' '127.0.0.1 localhost'
start_node holder --port 0 --override admin.http.listener=127.0.0.1:9644 --override schema.registry.listener=127.0.0.1:8081
holder=$node
start_node crowded
check "a console whose usual port is busy takes another" \
  serves_http "$(sed -n 's/.*HTTP on \(.*\): the console.*/\1/p' "$work/crowded.log" | grep -v ':9644$')" /ready
check "so does a registry" serves_http "127.0.0.1:$(sed -n 's/.*8081 is in use, so the schema registry is on port \([0-9]*\).*/\1/p' "$work/crowded.log")" /subjects
same "each costs one warning" 2 "$(grep -c 'WARN.* is in use' "$work/crowded.log")"
stop_node
node=$holder stop_node
start_node alone
check "otherwise it is on 9644" serves_http 127.0.0.1:9644 /ready
check "and the registry on 8081" serves_http 127.0.0.1:8081 /subjects
check "also for clients that take ::1 for localhost" serves_http ::1:8081 /subjects
must "a schema is registered" "$skiff" schema register kept-value <(echo '"string"') --type avro
stop_node
start_node alone
check "it is there after a restart" shows kept-value "$skiff" schema list
stop_node
start_node console --override admin.http.listener=127.0.0.1:8081
check "a console that was given 8081 keeps it" serves_http 127.0.0.1:8081 /ready
stop_node
start_node without --override schema.registry.listener=
check "the registry can be turned off" is_closed 127.0.0.1 8081
stop_node
"$skiff" server --nodes 2 </dev/null >"$work/nodes.out" 2>&1 &
node=$! background+=($!)
check "the first of --nodes has the usual ports" await 60 grep -q '^node 0: .*:9644, registry .*:8081$' "$work/nodes.out"
check "the next leaves 8082 to the REST proxy" grep -qE '^node 1: .*:9645, registry .*:[0-9]{5}$' "$work/nodes.out"
stop_node
start_node default "${with_http[@]}"
serves_both default 9092 9644
check "default: clients of localhost" serves_clients localhost:9092
check "default: no other address" is_closed 127.0.0.2 9092
check "default: it stops in order" stop_node

start_node port --port 9192
same "port: clients are told 127.0.0.1" 127.0.0.1:9192 "$address"
check "port: clients on ::1" serves_clients "[::1]:9192"
stop_node

# A name with a repeated address, and with one of another machine.
set_hosts '::1 many' '127.0.0.1 many' '192.0.2.1 many' '127.0.0.2 many' '127.0.0.1 many' '::ffff:127.0.0.1 many' '::1 many'
start_node many --override process.roles=broker,controller --override node.id=1 --override num.shards=2 \
  --override listeners=PLAINTEXT://many:0,CONTROLLER://many:9093 --override controller.listener.names=CONTROLLER \
  --override controller.quorum.voters=1@127.0.0.1:9093 --override admin.http.listener=many:0 --override schema.registry.listener=many:8081
http_port=$(sed -n 's/.*\[admin\] HTTP on many:\([0-9]*\): .*/\1/p' "$work/many.log")
serves_both "many, port 0" "${address##*:}" "$http_port"
check "many: clients on a third address" serves_clients "127.0.0.2:${address##*:}"
check "many: HTTP on a third address" serves_http "127.0.0.2:$http_port" /ready
for host in 127.0.0.1 127.0.0.2 ::1; do
  check "many: the controller on $host" connects "$host" 9093
  check "many: the registry on $host" serves_http "$host:8081" /
done
stop_node

rm /etc/hosts
start_node no-hosts-file "${with_http[@]}"
serves_both no-hosts-file 9092 9644
stop_node
as_legacy=(--override zookeeper.connect=localhost:2181 --override broker.id=1)
start_node legacy "${as_legacy[@]}"
check "no-hosts-file: a new node finds that its id is taken" shows "the id 1 runs in this cluster already" \
  refusal "${as_legacy[@]}" --override listeners=PLAINTEXT://127.0.0.1:9094
stop_node
rm -rf "$work/refused"

set_hosts '::1 localhost'
start_node only-ipv6-listed "${with_http[@]}"
serves_both only-ipv6-listed 9092 9644
stop_node

# ---- a port that is taken on one address -----------------------------------------------------------------------------
set_hosts '::1 localhost' '127.0.0.1 localhost'
start_node other --override 'listeners=PLAINTEXT://[::1]:9093'
check "an address is not a name" is_closed 127.0.0.1 9093
check "taken on ::1: clients" shows "port 9093 is in use.*pid $node.*localhost also means ::1" refusal --override port=9093
check "taken on ::1: HTTP" shows "the port is in use.*pid $node.*localhost also means ::1" refusal --override admin.http.listener=localhost:9093
check "taken on ::1: the registry" shows "schema.registry.listener=localhost:9093: .*in use" refusal --override schema.registry.listener=localhost:9093
check "taken on ::1: local-cluster.sh" shows "port 9093 is in use" eval '! cluster start'
cluster clean
stop_node

# ---- local-cluster.sh ------------------------------------------------------------------------------------------------
must "a local cluster starts" cluster start --registry 8081 --wait
for i in 0 1 2; do
  check "node $i: clients on ::1" serves_clients "[::1]:$((9092 + i))" 3
  check "node $i: the controller on ::1" connects ::1 $((9192 + i))
  check "node $i: the registry on ::1" serves_http "::1:$((8081 + i))" /
done
same "bootstrap names 127.0.0.1" 127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094 "$(cluster bootstrap)"
check "the config names no localhost" lacks '//localhost' cat "$work/cluster/0/server.properties"
for i in 0 1 2; do cluster kill "$i"; done
cluster clean

# ---- IPv6 is off, and the hosts file still has ::1 -------------------------------------------------------------------
must "::1 is removed" ip address del ::1/128 dev lo
start_node no-ipv6 "${with_http[@]}"
check "no-ipv6: clients" serves_clients 127.0.0.1:9092
check "no-ipv6: HTTP" serves_http 127.0.0.1:9644 /ready
stop_node
check "no-ipv6: a local cluster starts" cluster start --nodes 1 --wait
