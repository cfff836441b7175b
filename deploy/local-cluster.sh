#!/usr/bin/env bash
# A cluster of nodes on this machine, for trying things out and for tests.
#
#   deploy/local-cluster.sh start [--nodes 3] [--dir DIR] [--port 9092] [--registry 8081] [--http 9644] [--set key=value]... [--wait]
#   deploy/local-cluster.sh configure [as start]     writes the nodes' configs and starts nothing
#   deploy/local-cluster.sh add [--wait]      starts one more node, a broker that is no controller
#   deploy/local-cluster.sh stop [N]          SIGTERM, and SIGKILL after 20 s
#   deploy/local-cluster.sh kill N            SIGKILL
#   deploy/local-cluster.sh restart N [--wait]
#   deploy/local-cluster.sh pause N | resume N    SIGSTOP, SIGCONT
#   deploy/local-cluster.sh status [--json]
#   deploy/local-cluster.sh bootstrap         the addresses for clients, host:port,...
#   deploy/local-cluster.sh registry          the URLs of the schema registry, http://host:port,...
#   deploy/local-cluster.sh logs N [-f]
#   deploy/local-cluster.sh clean             stop the nodes and remove DIR, but for what was there before
#
# Node I (0, 1, ...) takes clients on PORT+I and controllers on PORT+100+I, and keeps server.properties, pid, log and
# data/ in DIR/I; --port 0 looks for free ports. `start` and `restart` return at once; --wait returns when clients can produce (--timeout SECONDS, 60).
# With --registry PORT, node I serves the schema registry on PORT+I; 0 puts it 200 above the node's port for clients.
# With --http PORT, node I serves the dashboard and the metrics on PORT+I.
# Where DIR has a cluster already, `start` starts it as it was, and its options replace only what they name.
# The nodes share the cores of one machine, so each has one shard, unless --set num.shards=N says otherwise.
# DIR is $SKIFF_CLUSTER_DIR or build/local-cluster. --server PROGRAM (or $SKIFF_SERVER) runs another program than
# build/release/skiff, as `PROGRAM server --config FILE`; the cluster remembers it, its port and its number of nodes.
set -euo pipefail

home=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
dir=${SKIFF_CLUSTER_DIR:-$home/build/local-cluster}
server=${SKIFF_SERVER:-$home/build/release/skiff}
probe=${SKIFF_PROBE:-$home/build/release/probe}
nodes=3 port=9092 wait=0 timeout=60 json=0 follow=0 command= node=
registry= # none
http_port= # none
shared= # DIR had other files before the cluster came
settings=()
declare -A given=() # the options that change a cluster
. "$home/deploy/free-ports.sh"

die() { echo "local-cluster: $*" >&2; exit 1; }
usage() { sed -n '4,15p' "${BASH_SOURCE[0]}" | sed 's/^# \{0,3\}//' >&2; exit 2; }
is_number() { [[ $1 =~ ^[0-9]+$ ]]; }

parse_arguments() {
  while (($#)); do
    case $1 in
      --nodes | --dir | --port | --registry | --http | --set | --server | --timeout)
        [[ -n ${2-} ]] || die "$1 needs a value"
        [[ $1 =~ ^--(dir|timeout)$ ]] || given[$1]=1
        case $1 in
          --nodes) nodes=$2 ;;
          --dir) dir=$2 ;;
          --port) port=$2 ;;
          --registry) registry=$2 ;;
          --http) http_port=$2 ;;
          --set) settings+=("$2") ;;
          --server) server=$2 ;;
          --timeout) timeout=$2 ;;
        esac
        shift
        ;;
      --wait) wait=1 ;;
      --json) json=1 ;;
      -f) follow=1 ;;
      [0-9]*) [[ -z $node ]] || usage; node=$1 ;;
      [a-z]*) [[ -z $command ]] || usage; command=$1 ;;
      *) usage ;;
    esac
    shift
  done
  [[ -n $command ]] || usage
  check_arguments
}

check_arguments() {
  local setting
  is_number "$nodes" && ((nodes >= 1 && nodes <= 99)) || die "--nodes $nodes: give a number from 1 to 99"
  is_number "$port" && ((port + 100 + nodes <= 65536)) || die "--port $port: give 0 (any) or a port up to $((65436 - nodes))"
  [[ -z $registry ]] || { is_number "$registry" && (((registry ? registry : port + 200) + nodes <= 65536)); } ||
    die "--registry $registry: give 0 (beside --port) or a port up to $((65536 - nodes))"
  [[ -z $http_port ]] || { is_number "$http_port" && ((http_port > 0 && http_port + nodes <= 65536)); } ||
    die "--http $http_port: give a port from 1 to $((65536 - nodes))"
  is_number "$timeout" || die "--timeout $timeout: give seconds"
  [[ -z $node ]] || is_number "$node" || die "$node is not a node number"
  [[ -z $node || $command =~ ^(stop|kill|restart|pause|resume|logs)$ ]] || die "$command takes no node; --nodes sets their number"
  for setting in ${settings[@]+"${settings[@]}"}; do [[ $setting == ?*=* ]] || die "--set $setting: give key=value"; done
  [[ $command != add || ${#given[@]} == 0 ]] || die "add takes no ${!given[*]}: the new node gets the settings of node 0"
  [[ $dir == /* ]] || dir=$PWD/$dir
  [[ $dir != *,* ]] || die "--dir $dir: a comma would separate log directories: choose another name"
  [[ $server == */* && $server != /* ]] && server=$PWD/$server
  return 0
}

# What `start` was told, for the later commands.
remember_cluster() {
  if [[ -e $dir/cluster ]]; then
    ! grep -q '^shared=' "$dir/cluster" || shared=1
  elif [[ -n $(ls -A "$dir" 2>/dev/null) ]]; then
    shared=1
  fi
  mkdir -p "$dir" || die "give --dir a folder that you may write to, or set SKIFF_CLUSTER_DIR"
  printf '%s\n' "nodes=$nodes" "port=$port" "server=$server" ${shared:+"shared=$shared"} ${registry:+"registry=$registry"} \
    ${http_port:+"http=$http_port"} >"$dir/cluster"
}
recall_cluster() {
  local key value
  [[ -r $dir/cluster ]] || die "no cluster in $dir: start one with '$0 start --dir $dir'"
  while IFS='=' read -r key value; do
    case $key in nodes) nodes=$value ;; port) port=$value ;; server) server=$value ;; shared) shared=$value ;; registry) registry=$value ;; esac
    [[ $key != http ]] || http_port=$value
  done <"$dir/cluster"
}
need_node() {
  [[ -n $node ]] || die "$command needs the number of a node"
  ((node < nodes)) || die "there is no node $node in $dir: it has nodes 0 to $((nodes - 1))"
}

client_address() { echo "127.0.0.1:$((port + $1))"; }
controller_address() { echo "127.0.0.1:$((port + 100 + $1))"; }
registry_address() { echo "127.0.0.1:$(((registry ? registry : port + 200) + $1))"; }

write_config() { # NODE
  local i voters=
  for ((i = 0; i < nodes; i++)); do voters+="${voters:+,}$i@$(controller_address "$i")"; done
  mkdir -p "$dir/$1"
  {
    echo "node.id=$1"
    echo "process.roles=broker,controller"
    echo "controller.quorum.voters=$voters"
    echo "listeners=PLAINTEXT://$(client_address "$1"),CONTROLLER://$(controller_address "$1")"
    echo "advertised.listeners=PLAINTEXT://$(client_address "$1")"
    echo "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
    echo "inter.broker.listener.name=PLAINTEXT"
    echo "controller.listener.names=CONTROLLER"
    echo "log.dirs=$dir/$1/data"
    ((${#settings[@]} == 0)) || printf '%s\n' "${settings[@]}"
  } >"$dir/$1/server.properties"
}

# R, S, T (stopped), Z (ended) ...; nothing when there is no such process.
# These functions start no process, because every wait calls them again and again.
read_state() { # PID; sets $state
  state=
  { read -r state <"/proc/$1/stat"; } 2>/dev/null || true
  state=${state##*) }
  state=${state:0:1}
}
# The first thread may have ended while another still closes the sockets.
is_alive() {
  local threads=("/proc/$1/task"/*) state
  read_state "$1"
  [[ $state == [^ZX] ]] || ((${#threads[@]} > 1))
}

# Whether a process is the node: its last argument is the node's config. A process that is just ending has none.
is_node() { # PID NODE
  local arguments
  { mapfile -d '' arguments <"/proc/$1/cmdline"; } 2>/dev/null || return 1
  [[ ${#arguments[@]} == 0 || ${arguments[-1]} == "$dir/$2/server.properties" ]]
}

# The pid of a node that runs, or nothing: a pid that the system gave to another process meanwhile does not count.
pid_of() { # NODE
  local pid=
  { read -r pid <"$dir/$1/pid"; } 2>/dev/null || true
  is_number "$pid" && is_alive "$pid" && is_node "$pid" "$1" && echo "$pid"
  return 0
}

# A node outlives this script: it must not hold the caller's pipes open.
close_inherited_files() {
  local fd
  for fd in /proc/self/fd/*; do
    fd=${fd##*/}
    ((fd <= 2)) || eval "exec $fd>&-"
  done
}

launch() { # NODE
  [[ -x $server ]] || die "$server does not exist: run 'make' first"
  (
    close_inherited_files
    # Clients of localhost may try ::1. The config cannot say localhost, for which Apache Kafka needs a hosts file.
    export SKIFF_LISTEN_BOTH_LOOPBACKS=1
    export SKIFF_CORES=${SKIFF_CORES:-1}
    exec setsid "$server" server --config "$dir/$1/server.properties" </dev/null >>"$dir/$1/log" 2>&1
  ) &
  echo $! >"$dir/$1/pid"
  # Until exec it is still this script.
  while is_alive $! && ! is_node $! "$1"; do sleep 0.001; done
}

await_exit() { # PID SECONDS
  local deadline=$((SECONDS + $2))
  while is_alive "$1"; do
    ((SECONDS < deadline)) || return 1
    sleep 0.02
  done
}

end_node() { # NODE: orderly, then by force
  local pid
  pid=$(pid_of "$1")
  [[ -n $pid ]] || return 0
  kill -TERM "$pid" 2>/dev/null && kill -CONT "$pid" 2>/dev/null || return 0
  await_exit "$pid" 20 && return
  echo "local-cluster: node $1 (pid $pid) did not exit within 20 s of SIGTERM; killed" >&2
  kill -KILL "$pid" && await_exit "$pid" 10
}

end_nodes() { # NODE...: all at the same time
  local i
  for i; do end_node "$i" & done
  wait
}

# Clients can produce when every node that runs, or was started just now, knows every other and a controller.
await_ready() { # STARTED...
  local i running=() addresses=() deadline=$((SECONDS + timeout))
  for ((i = 0; i < nodes; i++)); do
    [[ " $* " == *" $i "* || -n $(pid_of "$i") ]] && running+=("$i") && addresses+=("$(client_address "$i")")
  done
  until "$probe" ready "${#running[@]}" "${addresses[@]}" >/dev/null 2>&1; do
    for i in "${running[@]}"; do
      [[ -n $(pid_of "$i") ]] || { tail -n 5 "$dir/$i/log" >&2; die "node $i exited; its log is $dir/$i/log"; }
    done
    ((SECONDS < deadline)) || die "the nodes were not ready within $timeout s; their logs are $dir/*/log"
    sleep 0.02
  done
}

refuse_running() {
  local i
  for i in "$dir"/[0-9]*; do
    [[ -z $(pid_of "${i##*/}") ]] || die "node ${i##*/} already runs in $dir (pid $(pid_of "${i##*/}")): stop it first"
  done
}

command_configure() {
  local i
  [[ ! -r $dir/cluster ]] || refuse_running
  ((port > 0)) || port=$(find_free_ports "$nodes")
  remember_cluster
  for ((i = 0; i < nodes; i++)); do write_config "$i"; done
  set_http_listeners
}

set_http_listeners() {
  local i
  [[ -z $registry ]] || for ((i = 0; i < nodes; i++)); do set_in_config "$i" schema.registry.listener "$(registry_address "$i")"; done
  [[ -z $http_port ]] || for ((i = 0; i < nodes; i++)); do set_in_config "$i" admin.http.listener "127.0.0.1:$((http_port + i))"; done
}

refuse_shared_http_port() { # NUMBER-OF-NODES
  local setting
  for setting in ${settings[@]+"${settings[@]}"}; do
    [[ $1 -gt 1 && $setting =~ ^admin\.http\.listener=.*:([1-9][0-9]*)$ ]] || continue
    die "--set $setting would give $1 nodes one port: --http ${BASH_REMATCH[1]} gives each its own"
  done
}

has_setting() { # KEY: --set names it
  local setting
  for setting in ${settings[@]+"${settings[@]}"}; do [[ $setting != "$1="* ]] || return 0; done
  return 1
}

# The settings of a node that no line of write_config() gives.
settings_of() { # NODE
  grep -vE '^(node\.id|process\.roles|controller\.quorum\.voters|listeners|advertised\.listeners|listener\.security\.protocol\.map|inter\.broker\.listener\.name|controller\.listener\.names|log\.dirs)=' \
    "$dir/$1/server.properties" || true
}
set_in_config() { # NODE KEY VALUE
  local file=$dir/$1/server.properties
  awk -v key="$2=" 'index($0, key) != 1' "$file" >"$file.new"
  printf '%s\n' "$2=$3" >>"$file.new"
  mv "$file.new" "$file"
}
move_ports() { # OLD-PORT
  local i script=
  for ((i = 0; i < nodes; i++)); do
    script+="s/127\.0\.0\.1:$(($1 + i))\b/<client $i>/g; s/127\.0\.0\.1:$(($1 + 100 + i))\b/<controller $i>/g; "
  done
  for ((i = 0; i < nodes; i++)); do script+="s/<client $i>/$(client_address "$i")/g; s/<controller $i>/$(controller_address "$i")/g; "; done
  for ((i = 0; i < nodes; i++)); do sed -i "$script" "$dir/$i/server.properties"; done
}
resize() { # OLD-NUMBER-OF-NODES
  local i voters named=(${settings[@]+"${settings[@]}"})
  mapfile -t settings < <(settings_of 0)
  for ((i = $1; i < nodes; i++)); do write_config "$i"; done
  settings=(${named[@]+"${named[@]}"})
  voters=$(sed -n 's/^controller\.quorum\.voters=//p' "$dir/$((nodes - 1))/server.properties")
  for ((i = 0; i < nodes; i++)); do set_in_config "$i" controller.quorum.voters "$voters"; done
}

# The cluster in DIR with the changes that the options name.
change_cluster() {
  local new_nodes=$nodes new_port=$port new_server=$server new_registry=$registry new_http=$http_port old_port old_nodes i setting
  recall_cluster
  [[ -z ${given[--server]-}${SKIFF_SERVER-} ]] || server=$new_server
  old_port=$port old_nodes=$nodes registry=${new_registry:-$registry}
  ! has_setting admin.http.listener || http_port=
  http_port=${new_http:-$http_port}
  refuse_shared_http_port $((${given[--nodes]-0} ? new_nodes : nodes))
  [[ -z ${given[--nodes]-} || $new_nodes == "$nodes" || ! -e $dir/$((nodes - 1))/added ]] ||
    die "--nodes $new_nodes would make controllers of the added brokers in $dir: use 'add', or start another cluster"
  if [[ -n ${given[--port]-} && $new_port != "$port" ]]; then
    port=$new_port
    ((port > 0)) || port=$(find_free_ports $((new_nodes > nodes ? new_nodes : nodes)))
    move_ports "$old_port"
  fi
  if [[ -n ${given[--nodes]-} && $new_nodes != "$nodes" ]]; then
    nodes=$new_nodes
    resize "$old_nodes"
  fi
  for setting in ${settings[@]+"${settings[@]}"}; do
    for ((i = 0; i < nodes; i++)); do set_in_config "$i" "${setting%%=*}" "${setting#*=}"; done
  done
  set_http_listeners
  remember_cluster
}

refuse_taken_ports() { # NODE...: before any of them runs
  local i address
  for i; do
    for address in "$(client_address "$i")" "$(controller_address "$i")" ${registry:+"$(registry_address "$i")"} ${http_port:+$((http_port + i))}; do
      is_port_free "${address##*:}" || die "port ${address##*:} is in use: stop the other program, or give --port 0 for ports that are free"
    done
  done
}

command_start() {
  local i stopped=()
  if [[ ! -r $dir/cluster ]]; then
    refuse_shared_http_port "$nodes"
    command_configure
  else
    ((${#given[@]} == 0)) || refuse_running
    change_cluster
  fi
  for ((i = 0; i < nodes; i++)); do [[ -n $(pid_of "$i") ]] || stopped+=("$i"); done
  ((${#stopped[@]} > 0)) || refuse_running
  refuse_taken_ports "${stopped[@]}"
  for i in "${stopped[@]}"; do launch "$i"; done
  ((!wait)) || await_ready "${stopped[@]}"
}

command_add() {
  recall_cluster
  ((nodes < 99)) || die "the cluster in $dir has 99 nodes, which is the limit"
  node=$((nodes++))
  refuse_taken_ports "$node"
  mapfile -t settings < <(settings_of 0)
  [[ -n $http_port ]] || refuse_shared_http_port "$nodes"
  write_config "$node"
  set_in_config "$node" process.roles broker
  set_in_config "$node" listeners "PLAINTEXT://$(client_address "$node")"
  set_in_config "$node" controller.quorum.voters "$(sed -n 's/^controller\.quorum\.voters=//p' "$dir/0/server.properties" | tail -n 1)"
  touch "$dir/$node/added"
  set_http_listeners
  remember_cluster
  launch "$node"
  ((!wait)) || await_ready "$node"
}

command_stop() {
  recall_cluster
  if [[ -n $node ]]; then need_node; end_node "$node"; else end_nodes $(seq 0 $((nodes - 1))); fi
}

command_kill() {
  local pid
  recall_cluster
  need_node
  pid=$(pid_of "$node")
  [[ -n $pid ]] || die "node $node does not run"
  kill -KILL "$pid" && await_exit "$pid" 10
}

command_restart() {
  recall_cluster
  need_node
  end_node "$node"
  launch "$node"
  ((!wait)) || await_ready "$node"
}

command_signal() { # SIGNAL
  local pid
  recall_cluster
  need_node
  pid=$(pid_of "$node")
  [[ -n $pid ]] || die "node $node does not run"
  kill "-$1" "$pid"
}

json_text() { local text=${1//\\/\\\\}; echo "${text//\"/\\\"}"; }

# "leader", "follower" (of the controllers), "paused", "down", or "unknown" when the node gives no answer.
role_of() { # NODE PID
  local answer
  [[ -n $2 ]] || { echo down; return; }
  local state
  read_state "$2"
  [[ $state == T ]] && { echo paused; return; }
  answer=$("$probe" quorum "$(client_address "$1")" 2>/dev/null) || { echo unknown; return; }
  if [[ $answer == "leader=$1 "* ]]; then echo leader; else echo follower; fi
}

# Where a node that runs serves HTTP (admin.http.listener), which its log says; nothing when it does not.
http_address() { # NODE PID
  [[ -n $2 ]] && grep -q '^admin\.http\.listener=.' "$dir/$1/server.properties" || return 0
  sed -n 's/.* INFO \[admin\] HTTP on \([^ ]*:[0-9]*\): .*/\1/p' "$dir/$1/log" | tail -n 1
}

command_status() {
  local i pid role http
  recall_cluster
  ((json)) && echo '['
  for ((i = 0; i < nodes; i++)); do
    pid=$(pid_of "$i") role=$(role_of "$i" "$(pid_of "$i")")
    http=$(http_address "$i" "$pid")
    if ((json)); then
      http=${http:+\"$http\"} http=${http:-null}
      printf '  {"id": %d, "pid": %s, "client": "%s", "controller": "%s", "role": "%s", "http": %s, "log_dirs": ["%s"]}%s\n' \
        "$i" "${pid:-null}" "$(client_address "$i")" "$(controller_address "$i")" "$role" "$http" "$(json_text "$dir/$i/data")" \
        "$( ((i + 1 < nodes)) && echo ,)"
    else
      printf 'node %d  %-8s  pid %-7s  clients %s  controllers %s  %s\n' \
        "$i" "$role" "${pid:--}" "$(client_address "$i")" "$(controller_address "$i")" "$dir/$i${http:+  http $http}"
    fi
  done
  ((!json)) || echo ']'
}

command_bootstrap() {
  local i all=
  recall_cluster
  for ((i = 0; i < nodes; i++)); do all+="${all:+,}$(client_address "$i")"; done
  echo "$all"
}

command_registry() {
  local i all=
  recall_cluster
  [[ -n $registry ]] || die "the cluster in $dir has no schema registry: stop it, and start it with --registry 8081"
  for ((i = 0; i < nodes; i++)); do all+="${all:+,}http://$(registry_address "$i")"; done
  echo "$all"
}

command_logs() {
  recall_cluster
  need_node
  if ((follow)); then exec tail -n 100 -f "$dir/$node/log"; else cat "$dir/$node/log"; fi
}

command_clean() {
  local i
  [[ -r $dir/cluster ]] || return 0
  command_stop
  if [[ -z $shared ]]; then rm -rf "$dir"; return; fi
  for ((i = 0; i < nodes; i++)); do rm -rf "${dir:?}/$i"; done
  rm "$dir/cluster"
}

parse_arguments "$@"
case $command in
  configure | start | add | stop | kill | restart | status | bootstrap | registry | logs | clean) "command_$command" ;;
  pause) command_signal STOP ;;
  resume) command_signal CONT ;;
  *) usage ;;
esac
