#!/usr/bin/env bash
# What somebody meets who starts a node without a config: where its data is, the line that says that it takes clients, a second node beside
# it, a terminal that is closed, a directory that Kafka's own tool has formatted.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "only Skiff starts without a config"
require_features localhost

export XDG_DATA_HOME=$work/home TMPDIR=$work/tmp
unset STATE_DIRECTORY
mkdir -p "$TMPDIR"
server_pid=
start_server() { # NAME ARGUMENTS of `skiff server`
  local name=$1
  shift
  "$skiff" server "$@" </dev/null >"$work/$name.out" 2>"$work/$name.log" &
  server_pid=$!
  background+=("$server_pid")
}
greeted() { grep -q 'data in' "$work/$1.out"; }
data_of() { sed -n 's/.* data in //p' "$work/$1.out"; }
accepts() { (exec 3<>"/dev/tcp/localhost/$1") 2>/dev/null; }
ends() { # SIGNAL PID STATUS
  local status=0
  kill "-$1" "$2" && { wait "$2" || status=$?; }
  same "$1 ends it with status $3" "$3" "$status"
}

# A node that tells clients a name which nobody knows; what it says of that comes some seconds later, see the end.
lost=$(free_port)
start_server lost --override "listeners=PLAINTEXT://127.0.0.1:$lost" --override "advertised.listeners=PLAINTEXT://no..host:$lost" --override "log.dirs=$work/lost"
lost_pid=$server_pid

# ---- the first node --------------------------------------------------------------------------------------------------
port=$(free_port)
start_server first --override "port=$port"
first=$server_pid
must "it says where it is" await 10 greeted first
check "and takes clients there when it says so" accepts "$port"
same "its data is in the user's home" "$XDG_DATA_HOME/skiff/node-0" "$(data_of first)"
must "a topic" "$tools/admin" "localhost:$port" create kept 1 1

# ---- a second one beside it ------------------------------------------------------------------------------------------
other=$(free_port)
start_server twin --override "port=$other"
wait "$server_pid"
same "a second node with the same id ends" 1 $?
matches "and says why" "another node uses $XDG_DATA_HOME/skiff/node-0: .* another node.id" "$(cat "$work/twin.log")"
start_server second --override "port=$other" --override node.id=1
must "with another id it starts" await 10 greeted second
same "in a place of its own" "$XDG_DATA_HOME/skiff/node-1" "$(data_of second)"
ends INT "$server_pid" 0
check "what it has stays" test -e "$(data_of second)/meta.properties"
start_server taken --override "port=$port" --override node.id=1
wait "$server_pid"
same "a port in use ends it" 1 $?
matches "with the reason" "^skiff: port $port is in use: .* start beside it: skiff server --override port=$((port + 100)) \(skiff, pid $first, has it\)" "$(cat "$work/taken.log")"
same "no node has used a temporary directory" 0 "$(find "$TMPDIR" -mindepth 1 -maxdepth 1 | wc -l)"

# ---- a terminal that is closed ---------------------------------------------------------------------------------------
ends HUP "$first" 0
check "it has stopped in order" test -e "$XDG_DATA_HOME/skiff/node-0/.kafka_cleanshutdown"
(trap '' HUP && exec "$skiff" server --override "port=$port" </dev/null >"$work/again.out" 2>"$work/again.log") &
again=$! background+=($!)
must "it starts again" await 10 greeted again
same "in the same place" "$XDG_DATA_HOME/skiff/node-0" "$(data_of again)"
check "with its topics" shows '^0 leader=0' "$probe" topic "localhost:$port" kept
kill -HUP "$again"
check "under nohup it goes on" "$probe" ready 1 "localhost:$port"

# ---- the first message of a new group --------------------------------------------------------------------------------
if command -v kcat >/dev/null; then
  echo hello | kcat -q -b "localhost:$port" -P -t kept
  said=$(timeout 30 kcat -q -b "localhost:$port" -G readers -c 1 -X auto.offset.reset=earliest kept)
  same "a group reads" hello "$said"
  check "without waiting for a second member" shows ' group.initial.rebalance.delay.ms=0 ' \
    "$skiff" configs --bootstrap-server "localhost:$port" --describe --broker 0 --all
  timeout 30 kcat -q -b "localhost:$port" -G $'gr\xfcn' -c 1 -X client.id=$'M\xfcller' -X auto.offset.reset=earliest kept >"$work/latin"
  "$skiff" consumer-groups --bootstrap-server "localhost:$port" --list >"$work/listed"
  check "a group named in Latin-1 is listed as UTF-8" shows '^gr.*n$' iconv -f UTF-8 -t UTF-8 "$work/listed"
else
  skip "the first message of a new group" "kcat is not installed"
fi
ends TERM "$again" 0

# ---- no home ---------------------------------------------------------------------------------------------------------
touch "$work/file"
XDG_DATA_HOME=$work/file start_server homeless --override "port=$port"
wait "$server_pid"
same "a home that cannot be written ends it" 1 $?
matches "and the log says why" "cannot use $work/file/skiff/node-0 for the data: Not a directory" "$(cat "$work/homeless.log")"
STATE_DIRECTORY=$work/state start_server service --override "port=$port"
must "a service of systemd" await 10 greeted service
same "has a place of its own" "$work/state/node-0" "$(data_of service)"
ends TERM "$server_pid" 0

# ---- after `kafka-storage.sh format -t ID --standalone` ------------------------------------------------------------------
formatted() { # NODE DIRECTORY ID: what Kafka's tool leaves there
  mkdir -p "$2/__cluster_metadata-0"
  printf '#\n#Sat Dec 19 00:07:58 UTC 2026\nnode.id=%s\ndirectory.id=s2fkJx9ySt6GOqtU1-ODrQ\nversion=1\ncluster.id=%s\n' "$1" "$3" >"$2/meta.properties"
  printf 'checkpoint' | tee "$2/bootstrap.checkpoint" >"$2/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"
}
id=lX1yKVH6QOK9nl3VOhm5qg
formatted 0 "$work/formatted" "$id"
start_server formatted --override "port=$port" --override "log.dirs=$work/formatted"
must "a formatted directory is taken" await 10 greeted formatted
check "the cluster has its id" grep -q "in cluster $id" "$work/formatted.log"
check "what Kafka's tool made stays as it is" test -e "$work/formatted/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"
ends TERM "$server_pid" 0
meta=$(<"$work/formatted/meta.properties")
echo "log.dirs=$work/formatted" >"$work/format.properties"
check "it may be formatted again" "$skiff" storage format -t "$id" -c "$work/format.properties"
same "and keeps its ids" "$meta" "$(<"$work/formatted/meta.properties")"
formatted 0 "$work/strange" AAAAAAAAQAyAAAAAAAAAAA
start_server other --override "port=$port" --override "log.dirs=$work/strange" --override "metadata.log.dir=$work/formatted"
wait "$server_pid"
same "directories of two clusters" 1 $?
matches "the reason, and the way out" 'made for another cluster.*choose other log.dirs' "$(cat "$work/other.log")"
rm -r "$work/strange"
must "three nodes" cluster configure --nodes 3 --port 0
for node in 0 1 2; do formatted "$node" "$work/cluster/$node/data" "$id"; done
for node in 0 1; do must "node $node starts" cluster restart "$node"; done
must "node 2 starts" cluster restart 2 --wait
for node in 0 1 2; do check "node $node: the cluster has the id of its directories" grep -q "in cluster $id" "$work/cluster/$node/log"; done

refused_dir() { # NAME PATTERN: `skiff server` on $work/strange
  "$skiff" server --override "port=$port" --override "log.dirs=$work/strange" </dev/null >"$work/refused" 2>&1
  same "$1: exit status" 1 $?
  matches "$1: the reason" "$2" "$(cat "$work/refused")"
  rm -r "$work/strange"
}
formatted 0 "$work/strange" my-cluster
start_server named --override "port=$port" --override "log.dirs=$work/strange"
must "an id that is no UUID is taken, as Kafka takes it" await 10 greeted named
check "the cluster has that id" grep -q "in cluster my-cluster" "$work/named.log"
ends TERM "$server_pid" 0
rm -r "$work/strange"
formatted 0 "$work/strange" "$id"
mkdir "$work/strange/orders-0"
refused_dir "the data of a Kafka broker" 'has 1 partitions of an Apache Kafka broker.*choose other log.dirs'

check "--help lists the options and where the settings are" shows 'internal config-table' "$skiff" server --help
check "a wrong option is named" eval '! "$skiff" server --prot 1 >"$work/wrong" 2>&1 && grep -q "there is no option --prot; skiff server --help" "$work/wrong"'
check "an advertised name that nobody knows is said in the log" await 30 grep -q 'clients are told to connect to no..host:[0-9]*, a name that this machine does not know' "$work/lost.log"
ends TERM "$lost_pid" 0
prints_nothing "no other node has such a line" matching "WARN.*clients are told" "$work"/{first,again,formatted}.log
