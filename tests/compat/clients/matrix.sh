#!/usr/bin/env bash
# The client matrix: unmodified clients against three nodes of Skiff and three of Apache Kafka, with the same programs.
#
#   matrix.sh [--only CLIENT,...] [--system skiff,kafka] [--case NAME,...] [--part I/N]
#
# COMPAT_CLIENTS=CLIENT,... does the same as --only. --part takes every Nth of these clients, from the Ith on.
#
# Each folder here that has a `run` is a client:
#   setup     installs it below build/compat/CLIENT; status 77: it cannot be had here, and why is on stdout
#   version   prints its name and version on one line
#   run       prints `ok - CASE[: note]`, `not ok - CASE: reason` or `ok - CASE # SKIP reason` for each case of cases.txt that it
#             has; finds the cluster in BOOTSTRAP, a name for its topics and groups in PREFIX, a folder in WORK, and
#             in KILL_LEADER a program (kill-leader.sh). The topic `compacted` has two partitions with COMPACTED_RECORDS records, whose
#             values are their offsets. The topic `promoted` has one partition with PROMOTED_RECORDS records
# Clients named registry-* find the URLs of the schema registry in REGISTRY. They run on Skiff only: Apache Kafka has no registry.
# What it prints goes to $COMPAT_RESULTS/SYSTEM.CLIENT.tap (build/compat/results), from which report.py makes the document. A failure
# that differences.txt explains is reported as skipped, with that reason.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
act_like_kafka
. "$root/tests/compat/kafka-env.sh"

here=$root/tests/compat/clients
results=${COMPAT_RESULTS:-$root/build/compat/results}
cases=$work
patience=${COMPAT_PATIENCE:-1}    # multiplies time limits, for machines that have other work
client_limit=$((900 * patience)) # seconds
systems=(skiff kafka) clients=() only_cases=("") part=1/1
for i in "$here"/*/run; do i=${i%/run}; clients+=("${i##*/}"); done
[ -z "${COMPAT_CLIENTS:-}" ] || IFS=, read -ra clients <<<"$COMPAT_CLIENTS"

parse_arguments() {
  while (($#)); do
    case $1 in
      --only) IFS=, read -ra clients <<<"${2:?client,...}" ;;
      --system) IFS=, read -ra systems <<<"${2:?skiff,kafka}" ;;
      --case) IFS=, read -ra only_cases <<<"${2:?name,...}" ;;
      --part) part=${2:?I/N} ;;
      *) echo "usage: matrix.sh [--only CLIENT,...] [--system skiff,kafka] [--case NAME,...] [--part I/N]" >&2; exit 2 ;;
    esac
    shift 2
  done
  for i in "${clients[@]}"; do [[ -x $here/$i/run ]] || { not_ok "there is no client $i in $here"; exit 1; }; done
  for i in "${systems[@]}"; do [[ $i == skiff || $i == kafka ]] || { not_ok "there is no system $i"; exit 1; }; done
  [[ $part =~ ^[1-9][0-9]*/[1-9][0-9]*$ ]] || { not_ok "--part $part: give I/N"; exit 1; }
  mapfile -t clients < <(printf '%s\n' "${clients[@]}" | awk -v i="${part%/*}" -v n="${part#*/}" 'NR % n == i % n')
  ((${#clients[@]} > 0)) || skip_all "part $part has no client"
}

# ---- clients ---------------------------------------------------------------------------------------------------------
set_up_clients() { # keeps in `clients` those that can run here
  local client reason status usable=()
  for client in "${clients[@]}"; do
    reason=$("$here/set_up.sh" "$client" 2>"$results/$client.setup.log")
    status=$?
    case $status in
      0) usable+=("$client") ;;
      77) skip "$client" "$reason" ;;
      *) not_ok "$client: its setup ended with status $status"; tail -n 20 "$results/$client.setup.log" ;;
    esac
  done
  clients=(${usable[@]+"${usable[@]}"})
}

# Why CASE of CLIENT is known to fail on SYSTEM, or nothing.
known_failure() { # SYSTEM CLIENT CASE
  awk -F ' *[|] *' -v on="$1" -v client="$2" -v name="$3" '
    /^#/ || NF < 4 { next }
    ($1 == client || $1 == "*") && $2 == name && ($3 == on "-fails" || $3 == on "-may-fail" || $3 == "both-fail") { print $4; exit }' "$here/differences.txt"
}

judge() { # SYSTEM CLIENT: the driver's lines on stdin
  local line name reason
  while IFS= read -r line; do
    case $line in
      'ok - '*' # SKIP '*)
        name=${line#ok - }
        skip "$1, $2: ${name%% # SKIP *}" "the case does not apply: ${line#* # SKIP }"
        ;;
      'ok - '*) echo "ok - $1, $2: ${line#ok - }" ;;
      'not ok - '*)
        name=${line#not ok - }
        reason=$(known_failure "$1" "$2" "${name%%:*}")
        if [[ -n $reason ]]; then skip "$1, $2: $name" "a known difference: $reason"; else not_ok "$1, $2: $name"; fi
        ;;
    esac
  done
}

# In the background, so that a signal to this script is heard while it waits.
run_client() { # SYSTEM CLIENT CASE: all its cases if CASE is empty
  local system=$1 client=$2 only_case=$3 status started=$SECONDS
  local tap=$results/$only_case/$1.$2.tap # a single case apart, or report.py would forget the others
  mkdir -p "$work/$client" "$results/$only_case"
  echo "# version $("$here/$client/version")" >"$tap"
  BOOTSTRAP=$bootstrap PREFIX=$client-$$ WORK=$work/$client KILL_LEADER=$here/kill-leader.sh COMPAT_CLUSTER=$work/cluster \
    timeout -k 10 "$client_limit" "$here/$client/run" ${only_case:+"$only_case"} >>"$tap" 2>>"$work/$client/stderr" </dev/null &
  background+=("$!")
  wait "$!"
  status=$?
  # Drivers in bash answer for a single case with their status.
  [[ -z $only_case ]] || ((status)) || ! grep -q "^case_${only_case//-/_}()" "$here/$client/run" || echo "ok - $only_case" >>"$tap"
  grep -qE '^(not )?ok - ' "$tap" || ((status)) || status=1
  if ((status)) && ! grep -q '^not ok - ' "$tap"; then echo "not ok - driver: it ended with status $status" >>"$tap"; fi
  judge "$system" "$client" <"$tap"
  echo "# $system, $client: $((SECONDS - started)) s"
}

# ---- systems ---------------------------------------------------------------------------------------------------------
start_system() { # SYSTEM
  local settings=(--set offsets.topic.num.partitions=8 --set transaction.state.log.num.partitions=8 --set log.cleaner.backoff.ms=500
    --set group.consumer.min.heartbeat.interval.ms=500 --set group.consumer.heartbeat.interval.ms=500
    --set group.share.min.heartbeat.interval.ms=500 --set group.share.heartbeat.interval.ms=500
    --set group.share.min.record.lock.duration.ms=1000 --set share.coordinator.state.topic.num.partitions=8
    --set group.streams.min.heartbeat.interval.ms=500 --set group.streams.heartbeat.interval.ms=500
    --set group.streams.min.session.timeout.ms=10000 --set group.streams.session.timeout.ms=10000)
  work=$cases/$1
  mkdir -p "$work"
  if [[ $1 == kafka ]]; then
    skiff=$root/tests/compat/kafka-node.sh
    KAFKA_CLUSTER_DIR=$work/cluster "$root/tests/compat/kafka.sh" start 3 --timeout $((120 * patience)) "${settings[@]}" ||
      { not_ok "start three nodes of Apache Kafka"; exit 1; }
    bootstrap=$(cluster bootstrap)
  else
    skiff=$built_skiff
    start_cluster 3 --registry 0 "${settings[@]}" --set group.initial.rebalance.delay.ms=0
    REGISTRY=$(cluster registry)
    export REGISTRY
  fi
}

write_promoted_topic() { # BOOTSTRAP
  "$built_skiff" topics --bootstrap-server "$1" --create --topic promoted --partitions 1 &&
    seq "$PROMOTED_RECORDS" | "$built_skiff" console-producer --bootstrap-server "$1" --topic promoted
}

promote_topic() { # from a cluster that runs only for this
  local source status
  work=$work/source cluster start --nodes 1 --port 0 --wait --timeout 60 || return
  source=$(work=$work/source cluster bootstrap)
  write_promoted_topic "$source" &&
    "$built_skiff" link create old --bootstrap-server "$bootstrap" --source "$source" --topic promoted --timeout 60 &&
    "$built_skiff" link promote old --bootstrap-server "$bootstrap" --timeout 60
  status=$?
  work=$work/source cluster stop
  return "$status"
}

run_system() { # SYSTEM
  local client name before=$failures reason
  reason=$([[ $1 != kafka ]] || kafka_missing)
  [[ -z $reason ]] || { skip "$1" "$reason"; return; }
  start_system "$1"
  must "$1: a topic is compacted" python3 -B "$root/tests/system/compaction/shapes.py" "$bootstrap" holes compacted "$1"
  COMPACTED_RECORDS=$(<"$work/output")
  export COMPACTED_RECORDS PROMOTED_RECORDS=100
  if [[ $1 == kafka ]]; then
    must "$1: a topic is written" write_promoted_topic "$bootstrap"
  else
    must "$1: a topic is promoted" promote_topic
  fi
  for client in "${clients[@]}"; do
    [[ $1 != kafka || $client != registry-* ]] || continue
    for name in "${only_cases[@]}"; do run_client "$1" "$client" "$name"; done
    COMPAT_CLUSTER=$work/cluster check "$1: three nodes after $client" "$here/kill-leader.sh"
  done
  cluster stop
  ((failures > before)) || rm -rf "$work"
}

parse_arguments "$@"
command -v python3 >/dev/null || skip_all "python3 is not installed"
mkdir -p "$results"
set_up_clients
((${#clients[@]} == 0)) || for system in "${systems[@]}"; do run_system "$system"; done
