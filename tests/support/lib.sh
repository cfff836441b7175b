# Sourced by the tests with real processes: TAP, a cluster of its own for each, waiting on conditions, cleaning up.
#
# The cluster is Skiff's release build; SKIFF_SERVER=tests/compat/kafka-node.sh runs the same scenario on Apache Kafka.
# SKIFF_BUILD=static-amd64 takes the program from that folder of build/.
# What a scenario leaves (configs, logs, data) stays in build/integration/NAME when it fails; tests/run.py adds a suffix for each run.
set -uo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
scenario=$(basename "$0" .sh)
work=$root/build/integration/$scenario${TEST_SUFFIX-}
tools=$root/build/release
probe=$tools/probe
linters=${XDG_CACHE_HOME:-~/.cache}/skiff/linters # deploy/deps.sh fills it
built_skiff=$root/build/${SKIFF_BUILD:-release}/skiff
skiff=${SKIFF_SERVER:-$built_skiff}
client_program=$tools/failover-client
. "$root/deploy/demo/steer.sh"
. "$root/deploy/free-ports.sh"
. "$root/tests/support/silence.sh"
. "$root/tests/support/features.sh"
export PYTHONPATH=$root/tests/support:$root/tests/compat PYTHONDONTWRITEBYTECODE=1
export SKIFF_PROFILE=   # no test may reach the cluster of its user's current profile
export SKIFF_CORES=1 # nodes have the same shards, and so the same folders, on every machine

# A script that compares Skiff with Kafka calls act_like_kafka before it starts nodes.
is_like_kafka=0 replication=()
act_like_kafka() {
  replication=(--set default.replication.factor=3 --set min.insync.replicas=2) # as tests/compat/kafka.sh has for three nodes
  is_like_kafka=1
}
with_server() { # COMMAND...: tells it in SKIFF_SERVER which program runs the nodes
  local server=$skiff
  ((!is_like_kafka)) || [[ $skiff == */kafka-node.sh ]] || server=$root/tests/compat/like-kafka.sh
  LIKE_KAFKA_PROGRAM=$skiff SKIFF_SERVER=$server "$@"
}
cluster() { with_server "$root/deploy/local-cluster.sh" "$@" --dir "$work/cluster"; }

# ---- reporting -------------------------------------------------------------------------------------------------------
failures=0
ok() { echo "ok - $scenario: $1"; }
not_ok() { echo "not ok - $scenario: $1"; failures=$((failures + 1)); }
skip() { echo "ok - $scenario: $1 # SKIP $2"; }
skip_all() { echo "1..0 # SKIP $scenario: $1"; exit 0; }
# check NAME COMMAND...: ok when the command succeeds; its output is shown when it does not. (Not in a subshell: the client
# is this shell's child.)
check() {
  local name=$1 is_checking=1
  shift
  if "$@" >"$work/output" 2>&1; then ok "$name"; else not_ok "$name"; echo "failed: $*"; cat "$work/output"; return 1; fi
}
# For a step without which the rest makes no sense.
must() { check "$@" || exit 1; }
# same NAME EXPECTED ACTUAL
same() {
  if is_blank "$2"; then not_ok "$1"; echo "nothing is expected, which a failed command gives, too; use prints_nothing"; return 1; fi
  if [[ $2 == "$3" ]]; then ok "$1"; else not_ok "$1"; printf 'expected: %s\nactual:   %s\n' "$2" "$3"; return 1; fi
}
prints_nothing() { check "$1" is_silent "${@:2}"; } # NAME COMMAND...
matches() { # NAME REGULAR-EXPRESSION TEXT
  if [[ '' =~ $2 ]]; then not_ok "$1"; echo "$2 matches the empty output of a failed command"; return 1; fi
  if [[ $3 =~ $2 ]]; then ok "$1"; else not_ok "$1"; printf 'no match for %s in:\n%s\n' "$2" "$3"; return 1; fi
}

# shows REGEX COMMAND...: the command succeeds and a line of what it prints matches. Its output is read to the end: `ask | grep -q` would
# leave the rest of the answer to the next question, and a tool that dies of SIGPIPE would pass for one that failed.
shows() {
  local text
  text=$("${@:2}" 2>&1) && grep -qE -- "$1" <<<"$text" || unexpected "$text"
}
lacks() { # REGEX COMMAND...: the command succeeds and no line matches
  local text
  text=$("${@:2}" 2>&1) && ! grep -qE -- "$1" <<<"$text" || unexpected "$text"
}
unexpected() { # TEXT: fails, and leaves the text for check() to show
  [[ -z ${is_checking-} ]] || tail -n 20 <<<"$1" >&2
  return 1
}

# ---- waiting ---------------------------------------------------------------------------------------------------------
# The pauses grow from 20 to 250 ms: each try starts processes, and many scripts wait side by side.
await() { # SECONDS COMMAND...: until it succeeds
  local deadline=$((SECONDS + $1)) await_pause_ms=20
  shift
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || return 1
    sleep "${await_pause_ms}e-3"
    await_pause_ms=$((await_pause_ms < 200 ? await_pause_ms * 5 / 4 : 250))
  done
}

# ---- the cluster -----------------------------------------------------------------------------------------------------
start_cluster() { # NODES [arguments of local-cluster.sh]
  local n=$1
  shift
  ((n < 3)) || set -- "${replication[@]}" "$@"
  cluster start --nodes "$n" --port 0 --wait --timeout 60 "$@" || { not_ok "start $n nodes"; exit 1; }
  bootstrap=$(cluster bootstrap)
}
# configure_roles NODES VOTERS FIRST-BROKER: nodes before VOTERS are controllers, those from FIRST-BROKER on are brokers.
# Starts none, and sets `bootstrap`.
configure_roles() {
  local i file voters
  cluster configure --nodes "$1" --port 0 || { not_ok "configure $1 nodes"; exit 1; }
  for ((i = 0; i < $1; i++)); do
    file=$work/cluster/$i/server.properties
    voters=$(sed -n 's/^controller.quorum.voters=//p' "$file" | cut -d, -f"1-$2")
    sed -i "s/^controller.quorum.voters=.*/controller.quorum.voters=$voters/" "$file"
    ((i >= $2)) && sed -i -e 's/^process.roles=.*/process.roles=broker/' -e 's/^\(listeners=.*\),CONTROLLER:.*/\1/' "$file"
    ((i < $3)) && sed -i -e 's/^process.roles=.*/process.roles=controller/' -e 's/^listeners=.*,\(CONTROLLER:.*\)/listeners=\1/' \
      -e '/^advertised.listeners=/d' -e '/^inter.broker.listener.name=/d' "$file"
  done
  bootstrap=$(cluster bootstrap | cut -d, -f"$(($3 + 1))-")
}
address_of() { cluster bootstrap | cut -d, -f$(($1 + 1)); }
raft_leader() { cluster status | awk '$3 == "leader" { id = $2 } END { print id }'; }
has_raft_leader() { leader=$(raft_leader) && [[ -n $leader ]]; }
find_raft_leader() { must "there is a Raft leader" await 20 has_raft_leader; } # sets `leader`
node_pid() { cat "$work/cluster/$1/pid"; }
node_log() { cat "$work/cluster/$1/log"; }
# Not by find, which fails if a running node removes a file or folder that it has just listed.
strays() { # [FILE]: only those that have it
  compgen -G "$work/cluster/*/data*/*-stray/${1-}"
  compgen -G "$work/cluster/*/data*/*/*-stray/${1-}"
  return 0
}
# Where a node serves HTTP (admin.http.listener).
http_of() { node_log "$1" | sed -n 's/.* INFO \[admin\] HTTP on \([^ ]*\): .*/\1/p' | tail -n 1; }
rss_kb() { awk '$1 == "VmRSS:" { print $2 }' "/proc/$1/status"; }
# The broker that leads a partition, as node NODE sees it; -1 for none.
leader_of() { # NODE TOPIC PARTITION
  "$probe" topic "$(address_of "$1")" "$2" | awk -v p="$3" '$1 == p { sub("leader=", "", $2); print $2 }'
}
is_partition_led() { # NODE TOPIC PARTITION
  local leader
  leader=$(leader_of "$@")
  [[ -n $leader && $leader != -1 ]]
}
free_port() { find_free_ports 1; }

# A name where there is one, so that resolving it is tested, too. A bare chroot has no /etc/hosts.
loopback_host() { if getent hosts localhost >/dev/null; then echo localhost; else echo 127.0.0.1; fi; }

# ---- setting up and cleaning up --------------------------------------------------------------------------------------
# kill_children SIGNAL PID...: passes over those that have ended. Their pids may be another test's by now: a machine with 32,768 pids
# uses each of them several times in one `make check`.
kill_children() {
  local pid stat
  for pid in "${@:2}"; do
    { read -r stat <"/proc/$pid/stat"; } 2>/dev/null || continue
    [[ ${stat##*) } != ?" $$ "* ]] || kill "-$1" "$pid" 2>/dev/null
  done
  return 0
}
background=()
leave() {
  local status=$? i
  ((BASHPID == $$)) || exit "$status" # a background job that is killed before it has run its program inherits this trap
  client_abort
  kill_children TERM ${background[@]+"${background[@]}"}
  if ((failures > 0 || status != 0)); then
    for i in "$work"/cluster/*/log; do
      [[ -s $i ]] && { echo "--- the end of $i"; tail -n 15 "$i" | cut -c1-300; }
    done
    for i in "$work"/cluster/[0-9]*; do [[ -d $i ]] && cluster kill "${i##*/}" 2>/dev/null; done
    exit 1
  fi
  cluster clean
  rm -rf "$work"
}
[[ -x $skiff ]] || { not_ok "$skiff is not built"; exit 1; }
[[ ! -r $work/cluster/cluster ]] || cluster clean
rm -rf "$work"
mkdir -p "$work"
trap leave EXIT
trap 'exit 1' TERM INT

page_block() { # PAGE TEXT: the first block of code in that page of the manual that contains the text
  awk -v text="$2" '/^ *```/ { if (is_inside && index(block, text)) { printf "%s", block; is_found = 1; exit } is_inside = !is_inside; block = ""; next }
    { block = block $0 "\n" } END { if (!is_found) { print "false"; exit 1 } }' "$root/$1"
}
