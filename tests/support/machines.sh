# Sourced in place of lib.sh: machines of their own, as network namespaces on a bridge. The scenario starts over in a new namespace, so the
# host's network is not touched. A machine that is cut off gets no sign of it: its link stays up and nothing passes.
[[ ${CUT_OFF_INSIDE:-} ]] || {
  . "$(dirname "${BASH_SOURCE[0]}")/features.sh"
  require_features network-namespaces
  CUT_OFF_INSIDE=1 exec unshare --net "$0" "$@"
}
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
command -v kcat >/dev/null || skip_all "kcat is missing"

subnet=10.99.0
voters=0@$subnet.1:9093,1@$subnet.2:9093,2@$subnet.3:9093
brokers() { # those but node $1
  local i list=
  for i in 0 1 2; do [[ $i == "${1:-}" ]] || list+=,$subnet.$((i + 1)):9092; done
  echo "${list#,}"
}

reason=$(ip link add bridge0 type bridge 2>&1 && ip link set bridge0 up && ip addr add $subnet.254/24 dev bridge0 && ip link set lo up) ||
  skip_all "no bridge between namespaces: $reason"

holders=() servers=()
end_servers() { # also those that stand still
  ((${#servers[@]})) || return 0
  kill_children CONT "${servers[@]}"
  kill_children TERM "${servers[@]}"
  wait "${servers[@]}"
}
trap 'status=$?; end_servers; (exit $status); leave' EXIT
add_machine() { # NUMBER [LIFETIME]
  local i=$1
  unshare --net sleep "${2:-900}" &
  holders[i]=$!
  background+=($!)
  own_namespace() { [[ $(readlink "/proc/${holders[i]}/ns/net") != "$(readlink /proc/self/ns/net)" ]]; }
  await 10 own_namespace || return 1
  ip link add "port$i" type veth peer name eth0 netns "${holders[i]}" && ip link set "port$i" master bridge0 up || return 1
  nsenter --net --target "${holders[i]}" sh -c "ip link set lo up && ip addr add $subnet.$((i + 1))/24 dev eth0 && ip link set eth0 up"
}
start_machine() { # NODE [SETTING...]
  local i=$1 dir=$work/$1
  add_machine "$i" || return 1
  mkdir -p "$dir"
  cat >"$dir/server.properties" <<END
node.id=$i
process.roles=broker,controller
controller.quorum.voters=$voters
listeners=CLIENTS://$subnet.$((i + 1)):9092,CONTROLLER://$subnet.$((i + 1)):9093
listener.security.protocol.map=CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=CLIENTS
controller.listener.names=CONTROLLER
log.dirs=$dir/data
default.replication.factor=3
min.insync.replicas=2
num.partitions=3
END
  printf '%s\n' "${@:2}" >>"$dir/server.properties"
  nsenter --net --target "${holders[i]}" "$skiff" server "$dir/server.properties" >"$dir/log" 2>&1 &
  servers[i]=$!
  background+=($!)
}
cut_off() { ip link set "port$1" nomaster; }
mend() { ip link set "port$1" master bridge0; }
