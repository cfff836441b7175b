# Sourced: runs `skiff verify` beside the script. Each run has a name, and prints to $work/NAME.
# shellcheck shell=bash
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
verifier=${SKIFF_VERIFIER:-$built_skiff} # to try a build with sanitizers
declare -A pids

start_quick_cluster() {
  start_cluster "$@" --set group.initial.rebalance.delay.ms=0 --set offsets.topic.num.partitions=3 --set transaction.state.log.num.partitions=3
}

start_verify() { # NAME OPTION...
  "$verifier" verify --prefix "$1" --metrics 127.0.0.1:0 "${@:2}" >"$work/$1" 2>&1 &
  pids[$1]=$!
  background+=($!)
}
await_line() { must "$1: $2" await 120 grep -qE "$2" "$work/$1"; } # NAME REGEX
await_running() { await_line "$1" 'all clients are running'; }
signal_verify() { kill_children "$2" "${pids[$1]}"; } # NAME SIGNAL

ends_with() { # NAME STATUS REGEX
  wait "${pids[$1]}"
  same "$1: the exit status" "$2" $?
  matches "$1: the output" "$3" "$(<"$work/$1")"
}

metric() { # NAME METRIC: rounded down
  curl -fsS --noproxy '*' "http://127.0.0.1:$(grep -oP 'metrics on port \K\d+' "$work/$1")/metrics" |
    awk -v name="skiff_verify_$2" '$1 == name { print int($2) }'
}
has_reached() { [[ $(metric "$1" "$2") -ge $3 ]]; } # NAME METRIC VALUE
on_cluster() { "$tools/skiff" "$@" --bootstrap-server "$bootstrap"; }
input_of() { on_cluster topics --list | grep "^$1-.*-in$"; }
