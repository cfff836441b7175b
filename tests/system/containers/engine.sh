# shellcheck shell=bash disable=SC2154
# Sourced first by the tests of this folder. It runs the test again beside a Docker engine of its own, which has the image `skiff`. Both
# are in namespaces that end with the test and have no route to the outside, so fixed ports are safe.
# A test that needs the network defines the function `download`, which prints the reason if it fails.
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
parts=$(realpath -m "${PARTS:-$here/../../../build/parts}")

remove_cgroup() {
  [[ ! -e $cgroup/cgroup.kill ]] || echo 1 >"$cgroup/cgroup.kill"
  for _ in {1..100}; do if find "$cgroup" -depth -type d -delete 2>/dev/null; then break; else sleep 0.1; fi; done
}

run_in_namespaces() {
  local reason unified
  unified=$(findmnt -n -t cgroup2 -o TARGET | head -n 1)
  cgroup=$unified/skiff-engine-$$
  if [[ ! -w $unified ]] || ! unshare --mount --net true; then
    reason='it needs root, namespaces and version 2 of control groups'
  elif reason=$("$here/../../support/container_parts.sh" engine && if declare -F download >/dev/null; then download; fi); then
    mkdir "$cgroup" || exit
    trap remove_cgroup EXIT
    (echo "$BASHPID" >"$cgroup/cgroup.procs" &&
      IN_ENGINE=1 exec unshare --mount --net --pid --uts --ipc --cgroup --fork --kill-child --mount-proc "$0" "$@")
    exit
  fi
  echo "1..0 # SKIP ${0##*/}: $reason"
  exit 0
}

shadow() { echo "$2" >"/run/${1##*/}" && mount --bind "/run/${1##*/}" "$1"; } # FILE TEXT

isolate_machine() (
  set -e
  mount -t tmpfs run /run
  mount -t sysfs sysfs /sys
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  for folder in etc opt; do # the engine writes to both
    mkdir /run/$folder{,.work}
    mount -t overlay overlay -o "lowerdir=/$folder,upperdir=/run/$folder,workdir=/run/$folder.work" /$folder
  done
  rm -rf /etc/{resolv.conf,hosts,docker}
  echo 'nameserver 127.0.0.1' >/etc/resolv.conf
  echo "127.0.0.1 localhost $HOSTNAME" >/etc/hosts
  for limit in root_maxkeys root_maxbytes; do shadow "/proc/sys/kernel/keys/$limit" 25000000; done # it would raise the machine's
  ip link set lo up
)

start_engine() {
  local usr=$parts/deb/usr gateway=172.17.0.1 libraries
  libraries=$(echo "$usr"/lib/*-linux-gnu)
  unset "${!DOCKER_@}" {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
  export PATH=$work/bin:$usr/bin:$usr/sbin:$PATH DOCKER_CONFIG=$work/client
  export JAVA_TOOL_OPTIONS=-XX:-UseContainerSupport # Java 17 fails in a control group without controllers
  mkdir -p "$work/bin" "$DOCKER_CONFIG/cli-plugins"
  ln -s "$usr/sbin/xtables-nft-multi" "$work/bin/iptables"
  ln -s "$parts/compose/bin/docker-compose" "$DOCKER_CONFIG/cli-plugins"
  LD_LIBRARY_PATH=$libraries XTABLES_LIBDIR=$libraries/xtables dockerd --data-root "$work/docker" --bip "$gateway/16" --dns "$gateway" \
    --default-ulimit "nofile=$(ulimit -Hn)" >"$work/dockerd.log" 2>&1 &
  engine_pid=$!
  await 120 docker version || unexpected "$(<"$work/dockerd.log")" || return
  python3 "$here/no_such_name.py" "$gateway" &
}

stop_engine() { # keeps the exit status
  local status=$?
  ((BASHPID != $$)) || { kill "$engine_pid" && wait "$engine_pid"; }
  return "$status"
}

[[ ${IN_ENGINE:-} ]] || run_in_namespaces "$@"
# shellcheck source=../install/lib.sh
. "$here/../install/lib.sh"
isolate_machine # not as a condition, where `set -e` has no effect
same "the namespaces are set up" 0 $? || exit 1
must "the engine starts" start_engine
trap 'stop_engine; leave' EXIT
must "it loads the image" docker load -i "$(built "skiff-*-image-$arch.tar")"
cd "$work" || exit 1

has_logged() { shows "$1" docker logs kafka; } # REGEX

# Starts the container `kafka`, in place of the last one and its anonymous volume.
run_node() { # OPTION...
  docker rm -fv kafka >/dev/null 2>&1
  docker run -d --name kafka --hostname kafka -p 127.0.0.1:9092:9092 "$@" skiff && await 60 has_logged 'Kafka Server started' && return
  docker logs kafka
  return 1
}
