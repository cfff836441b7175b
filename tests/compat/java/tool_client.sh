# Sourced by the drivers of the client matrix that run Apache Kafka's own programs or a Java framework.
# A case is a function case_NAME, with _ for -; it runs as a process of its own with a time limit, and what it prints is its note or its reason.

client_dir=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$client_dir/../../../.." && pwd)
build=$root/build/compat/$(basename "$client_dir")
patience=${COMPAT_PATIENCE:-1} # multiplies all time limits, for machines that have other work
case_limit=$((180 * patience)) # seconds: each of these programs starts a JVM
. "$root/deploy/free-ports.sh"
. "$root/tests/compat/kafka-env.sh"
. "$root/tests/compat/clients/run_limited.sh"
. "$root/tests/compat/clients/assertions.sh"

await() { # SECONDS COMMAND...
  local deadline=$((SECONDS + $1 * patience))
  shift
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || return 1
    sleep 0.1
  done
}

jar_version() { basename "$build/libs/$1"-[0-9]*.jar .jar | sed "s/^$1-//"; } # ARTIFACT

tool() { "$root/tests/compat/kafka-tool.sh" "$@"; }
on_cluster() { local name=$1; shift; tool "$name" --bootstrap-server "$BOOTSTRAP" "$@"; }
create() { # TOPIC PARTITIONS [ARGUMENT...]
  local said
  said=$(on_cluster kafka-topics --create --topic "$1" --partitions "$2" --replication-factor 3 "${@:3}" 2>&1)
  [[ $said == *"Created topic $1."* ]] || fail "create $1: $said"
}
# These start no JVM. They are for steps that are not under test.
skiff_tool() { "$root/build/release/skiff" "$1" --bootstrap-server "$BOOTSTRAP" "${@:2}"; }
create_replicated() { "$root/build/release/admin" "$BOOTSTRAP" create "$1" "$2" 3 min.insync.replicas=2 || fail "cannot create $1"; } # TOPIC PARTITIONS
revive_nodes() { "$KILL_LEADER" >&2 || fail "not all nodes come back"; }

free_port() { find_free_ports 1; }
rest() { curl -sf "http://127.0.0.1:$1$2" "${@:3}"; } # PORT PATH [OPTION]...

# start NAME COMMAND...: in the background; sets `pid`. What it prints goes to $WORK/NAME.
start() {
  local name=$1
  shift
  "$@" >"$WORK/$name" 2>"$WORK/$name.errors" &
  pid=$!
}
start_tool() { local name=$1; shift; start "$name" "$root/tests/compat/kafka-tool.sh" "$@"; }
# Java with the classes and jars of this client.
client_java=(java -Xmx512M -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$build/classes:$build/libs/*" -Djava.io.tmpdir="${WORK-}"
  -Dorg.slf4j.simpleLogger.defaultLogLevel=warn)
start_java() { start "$1" "${client_java[@]}" "${@:2}"; } # NAME [OPTION]... CLASS [ARGUMENT]...
last_error() { grep -ihE '^\S.*(error|exception)' "$WORK/$1" "$WORK/$1.errors" | tail -n 1; } # NAME
stop() { # PID [SIGNAL]
  kill "-${2:-TERM}" "$1" 2>/dev/null
  wait "$1" 2>/dev/null || true # it ends by the signal
}
# stream_past FILE COMMAND...: COMMAND 0, COMMAND 1, ... until something has happened, of which FILE is the sign, and ten times more.
stream_past() {
  local file=$1 i left=10
  shift
  for ((i = 0; left > 0 && i < 3000; i++)); do
    "$@" "$i"
    [[ ! -e $file ]] || left=$((left - 1))
    sleep 0.2
  done
}
some_numbers() { # a COMMAND for stream_past
  is_running $$ || exit # the case has failed
  seq $((5 * $1)) $((5 * $1 + 4))
}
is_running() { kill -0 "$1" 2>/dev/null; }

one_line() { tr '\n|#' ' / ' <<<"$1" | sed 's/  */ /g; s/ *$//'; }
run_case() { # NAME
  local said status
  said=$(run_limited "$case_limit" "$0" "$1" 2>>"$WORK/$1.log")
  status=$?
  said=$(one_line "$said")
  ((status != 124 && status != 137)) || said="no end within $case_limit s. $said"
  echo "$( ((status == 0)) && echo ok || echo not ok) - $1${said:+: $said}"
  return "$status"
}
# run_cases "$@" -- NAME...: with an argument to the driver that case, without every one.
run_cases() {
  local name failed=0
  if [[ $1 != -- ]]; then
    trap 'xargs -r kill -KILL <<<"$(jobs -p)" 2>/dev/null' EXIT
    "case_${1//-/_}"
    exit
  fi
  shift
  for name; do run_case "$name" || failed=1; done
  exit "$failed"
}
