#!/usr/bin/env bash
# Skiff beside Apache Kafka on this machine, in one run:
#
#   tests/bench/bench.sh [--rounds N] [--kafka-rounds N] [--megabytes 1000] [--partitions N] [--only SYSTEM,...] [--quick] [--cold] [--PART]...
#
# README.md has the systems, the parts and their methods. SKIFF_SERVER names another program for Skiff's columns.
set -Eeuo pipefail
trap 'echo "bench: status $? in line $LINENO: $BASH_COMMAND" >&2' ERR

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
tools=$root/build/release
work=$root/build/bench
usual_parts="bytes small kills rising-load groups storage transactions share-groups tiered security disks"
if (($(nproc) > 2)); then usual_parts+=" shards"; fi
client_program=$tools/failover-client
rounds= kafka_rounds= megabytes= wanted_partitions= only= cold=0 parts= command="tests/bench/bench.sh${*:+ $*}" helper_pid=
disk_options=()
. "$root/deploy/demo/steer.sh"
. "$root/tests/compat/kafka-env.sh"
. "$root/tests/bench/readers.sh"
. "$root/tests/bench/storage.sh"
. "$root/tests/bench/transactions.sh"
. "$root/tests/bench/share_groups.sh"
. "$root/tests/bench/rising_load.sh"
. "$root/tests/bench/tiered.sh"
. "$root/tests/bench/million.sh"
. "$root/tests/bench/shards.sh"
. "$root/tests/bench/manual.sh"

while (($#)); do
  case $1 in
    --rounds) rounds=${2:?}; shift 2 ;;
    --kafka-rounds) kafka_rounds=${2:?}; shift 2 ;;
    --megabytes) megabytes=${2:?}; shift 2 ;;
    --partitions) wanted_partitions=${2:?}; shift 2 ;;
    --only) only=${2:?}; shift 2 ;;
    --quick) rounds=1 megabytes=200 disk_options=(--seconds 2); shift ;;
    --cost) parts+=" bytes small"; shift ;;
    --cold) cold=1; shift ;;
    --bytes | --small | --groups | --kills | --rising-load | --storage | --transactions | --share-groups | --tiered | --million | --shards | --security | --disks | --manual)
      parts+=" ${1#--}"; shift ;;
    --all) parts="$usual_parts million shards"; shift ;;
    *) sed -n '4p' "${BASH_SOURCE[0]}" | sed 's/^# *//' >&2; exit 2 ;;
  esac
done
restarted_partitions=${wanted_partitions:-10000} wide_partitions=${wanted_partitions:-1000000}
parts=${parts:-$usual_parts}
if [[ $parts == *manual* ]]; then megabytes=${megabytes:-600} only=${only:-skiff-fsync,skiff-os,kafka}; fi
megabytes=${megabytes:-1000} only=${only:-skiff-os,kafka,skiff-fsync,kafka-fsync}
if [[ $parts =~ bytes|small|kills|manual ]]; then rounds=${rounds:-3}; else rounds=${rounds:-1}; fi

# In a run of many parts, the slow ones take part only in the first round.
measures() { [[ " $parts " == *" $1 "* && ($round == 1 || $1 =~ bytes|small|kills|security|manual || ! $parts =~ bytes|small|kills) ]]; } # PART
cluster() { "$root/deploy/local-cluster.sh" "$@" --dir "$work/cluster"; }
record() { echo "$system $1 $2" >>"$work/results"; printf '  %-12s %-38s %s\n' "$system" "$1" "$2"; }
leave() {
  client_abort
  [[ -z $helper_pid ]] || kill "$helper_pid"
  for pid_file in "$work"/cluster/*/pid; do
    [[ -e $pid_file ]] && cluster stop >/dev/null 2>&1 && break
  done
  tail -n 200 "$work"/cluster/*/log >"$work/last-nodes.log" 2>/dev/null || true # they explain a run that has failed
  rm -rf "$work/cluster" "$work/holes" "$tier_store"
}

# ---- the systems -----------------------------------------------------------------------------------------------------
choose_system() { # NAME
  system=$1 settings=(group.initial.rebalance.delay.ms=0 log.retention.ms=-1) # the records have old timestamps
  case $system in
    skiff-*) warm_s=1 server=${SKIFF_SERVER:-$tools/skiff} settings+=("log.flush.policy=${system#skiff-}") ;;
    kafka*) warm_s=8 server=$root/tests/compat/kafka-node.sh settings+=("offsets.topic.replication.factor=$2" leader.imbalance.check.interval.seconds=2) ;;
  esac
  [[ $system != kafka-fsync ]] || settings+=(log.flush.interval.messages=1)
}

# Fresh directories, formatted where the system needs it; sets `address` (node 0's) and `pids`.
start_nodes() { # N
  local i arguments=()
  rm -rf "$work/cluster"
  for i in "${settings[@]}"; do arguments+=(--set "$i"); done
  cluster configure --nodes "$1" --port 0 --server "$server" "${arguments[@]}"
  if [[ $system == kafka* ]]; then
    for ((i = 0; i < $1; i++)); do "$server" format --config "$work/cluster/$i/server.properties" >/dev/null 2>&1; done
  fi
  address=$(cluster bootstrap)
  address=${address%%,*}
  launch_nodes "$1"
}

launch_nodes() { # N
  local i
  pids=() started=$EPOCHREALTIME
  for ((i = 0; i < $1; i++)); do
    "$server" server --config "$work/cluster/$i/server.properties" >>"$work/cluster/$i/log" 2>&1 </dev/null &
    pids+=($!)
    echo $! >"$work/cluster/$i/pid"
    disown # its end is no news
  done
}
cpu_ticks() { local pid sum=0; for pid in "${pids[@]}"; do sum=$((sum + $(awk '{ print $14 + $15 }' "/proc/$pid/stat"))); done; echo "$sum"; }
rss_mb() { awk '$1 == "VmRSS:" { printf "%.1f", $2 / 1024 }' "/proc/${pids[0]}/status"; }
cpu_ms() { awk -v t="$1" -v hz="$(getconf CLK_TCK)" -v n="$2" 'BEGIN { printf "%.3f", t * 1000 / hz / n }'; } # TICKS COUNT
per_gb() { awk -v t="$1" -v hz="$(getconf CLK_TCK)" -v mb="$2" 'BEGIN { printf "%.3f", t / hz / (mb / 1000) }'; }
load() { "$tools/load" "$@"; }

# Page cache, which the kernel takes back when it needs memory, in place of memory that the host has yet to give. Some hosts take
# idle page cache back within a minute.
touch_memory() {
  local kb
  ((!cold)) || return 0
  kb=$(awk '$1 == "MemAvailable:" { print int($2 * 0.95) }' /proc/meminfo)
  truncate -s "${kb}K" "$work/holes"
  cat "$work/holes" >/dev/null
}
measure_floor() {
  local name value
  system=floor
  touch_memory
  while read -r name value; do record "floor-$name" "$value"; done < <("$tools/floor" "$work" "$((megabytes / 2))")
  while read -r name value; do record "floor-$name" "$value"; done < <("$tools/floor-small" "$work")
}

# ---- measurements ----------------------------------------------------------------------------------------------------
measure_start() { # NODES
  record "start-to-first-ack-ms-$1-node" "$(load first-ack "$address" first "$1" "$started")"
  "$tools/probe" --timeout-ms 60000 ready "$1" "$address" || sleep 1
  sleep 2 # idle
  record "rss-idle-mb-$1-node" "$(rss_mb)"
}

measure_produce() { # METRIC REPLICAS
  local before speed
  touch_memory
  load create "$address" warm 1 "$2" >/dev/null
  load create "$address" bulk 1 "$2" >/dev/null
  load produce "$address" warm -1 $((megabytes / 2)) >/dev/null
  before=$(cpu_ticks)
  speed=$(load produce "$address" bulk -1 "$megabytes")
  record "$1-cpu-s-per-gb" "$(per_gb $(($(cpu_ticks) - before)) "$megabytes")"
  record "$1-mb-per-s" "$speed"
}

measure_consume() {
  local before read speed
  load consume "$address" warm >/dev/null
  before=$(cpu_ticks)
  read -r read speed < <(load consume "$address" bulk)
  record consume-first-cpu-s-per-gb "$(per_gb $(($(cpu_ticks) - before)) "$read")"
  record consume-first-mb-per-s "$speed"
  load consume "$address" bulk >/dev/null # what came from the disk is checked once more
  before=$(cpu_ticks)
  read -r read speed < <(load consume "$address" bulk)
  record consume-cpu-s-per-gb "$(per_gb $(($(cpu_ticks) - before)) "$read")"
  record consume-mb-per-s "$speed"
  before=$(cpu_ticks)
  read -r read speed < <(load consume "$address" bulk 4)
  record consume-v4-cpu-s-per-gb "$(per_gb $(($(cpu_ticks) - before)) "$read")"
}

# In two topics: Kafka's controller does not create more than 10,000 records at a time.
measure_many() {
  local before p50 p99 p999 longest
  start_nodes 1
  load first-ack "$address" first 1 "$started" >/dev/null
  load create "$address" many 5000 1 >/dev/null
  load create "$address" more 5000 1 >/dev/null
  sleep 3 # what it took to create them is given back
  record rss-10000-partitions-mb "$(rss_mb)"
  load metadata "$address" 100 >/dev/null
  before=$(cpu_ticks)
  read -r p50 p99 p999 longest < <(load metadata "$address" 200)
  record metadata-10000-partitions-p50-us "$p50"
  record metadata-10000-partitions-p99-us "$p99"
  record metadata-10000-partitions-cpu-ms "$(cpu_ms $(($(cpu_ticks) - before)) 200)"
  read -r _ before < <(load hold "$address" 2000 "${pids[0]}")
  record rss-10000-partitions-2000-connections-mb "$(awk -v kb="$before" 'BEGIN { printf "%.1f", kb / 1024 }')"
  cluster stop
}

measure_rebalances() {
  local members ms cpu
  for members in 10 100 1000; do
    read -r ms cpu < <(load rebalance "$address" "members-$members" "$members" $((members < 1000 ? 50 : 10)) "${pids[@]}")
    record "rebalance-$members-members-ms" "$ms"
    record "rebalance-$members-members-cpu-ms" "$cpu"
  done
}

# All groups have one coordinator. A thousand of them commit a thousand partitions each; then the node starts again.
measure_coordinator() {
  settings+=(offsets.topic.num.partitions=1)
  start_nodes 1
  load first-ack "$address" first 1 "$started" >/dev/null
  load create "$address" many 1000 1 >/dev/null
  measure_rebalances
  load commit-many "$address" many 1000 >/dev/null
  cluster stop
  launch_nodes 1
  record load-1000000-offsets-ms "$(load await-offset "$address" many-999 many "$started")"
  sleep 3
  record rss-1000000-offsets-mb "$(rss_mb)"
  cluster stop
}

measure_commits() {
  local p50 p99 p999 longest
  load create "$address" commits 1 3 >/dev/null
  load commit "$address" commits 1000 3 >/dev/null
  read -r p50 p99 p999 longest < <(load commit "$address" commits 1000 10)
  record commit-rf3-1000-per-s-p50-us "$p50"
  record commit-rf3-1000-per-s-p99-us "$p99"
}

measure_idle() {
  local before
  load create "$address" idle 1000 3 >/dev/null
  sleep 10
  before=$(cpu_ticks)
  sleep 20
  record idle-1000-partitions-cpu-percent "$(cpu_ms $(($(cpu_ticks) - before)) 200)" # of 20 s, in hundredths
  record idle-100-clients-cpu-percent "$(load idle "$address" idle 100 20 "${pids[@]}")"
}

measure_latency() {
  local p50 p99 p999 longest
  load create "$address" latency 1 3 >/dev/null
  load latency "$address" latency 1000 3 >/dev/null
  read -r p50 p99 p999 longest < <(load latency "$address" latency 1000 10)
  record latency-rf3-1000-per-s-p50-us "$p50"
  record latency-rf3-1000-per-s-p99-us "$p99"
}

measure_closed() { # METRIC TOPIC PRODUCERS RECORDS
  local rate p50 before
  load closed "$address" "${@:2}" 100 "$warm_s" >/dev/null
  before=$(cpu_ticks)
  read -r rate p50 _ < <(load closed "$address" "${@:2}" 100 3)
  record "$1-per-s" "$rate"
  record "$1-p50-us" "$p50"
  record "$1-cpu-us" "$(cpu_ms $((1000 * ($(cpu_ticks) - before))) $((rate * 3)))"
}

measure_fanout() {
  local topic before
  for topic in fanout-warm fanout; do
    load create "$address" "$topic" 1 1 >/dev/null
    before=$(cpu_ticks)
    load fanout "$address" "$topic" 100 1000
  done
  record fanout-cpu-us "$(cpu_ms $(($(cpu_ticks) - before)) 100)" # of 100,000 fetches, in thousandths
}

# A new journal is slower until each of its blocks has been written once.
wear_in() { # REPLICAS
  load create "$address" worn 1 "$1" >/dev/null
  load closed "$address" worn 1 1 30000 2 >/dev/null
}

measure_small_requests() {
  local partitions
  start_nodes 1
  load first-ack "$address" first 1 "$started" >/dev/null
  wear_in 1
  for partitions in 1 40 100; do load create "$address" "of-$partitions" "$partitions" 1 >/dev/null; done
  measure_closed 100-producers-1-partition of-1 100 1
  measure_closed 100-producers-100-partitions of-100 100 1
  measure_closed 40-producers of-40 40 1
  measure_closed 8-producers of-1 8 1
  measure_closed 1000-producers of-1 1000 1
  measure_closed 1000-producers-100-partitions of-100 1000 1
  measure_fanout
  measure_closed 100-records-1-partition of-1 1 100
  measure_closed 100-records-100-partitions of-100 1 100
  cluster stop
}

count_instructions() {
  local name count
  system=skiff-fsync
  while read -r name count; do
    record "instructions-$name" "${count//,/}"
  done < <(env -C "$root" tests/bench/instructions.py | sed -nE 's/.* ([a-z]+), a request: ([0-9,]+) of .*/\1 \2/p')
}

partition_led_by() { ask describe | awk -v leader="$1" '!led && $0 ~ "Leader: " leader " " { sub(".*Partition: ", ""); print $1; led = 1 }'; }
gap_of() { sed -n "s/.*partition $2 \([0-9]*\) ms.*/\1/p" <<<"$1"; }
raft_leader() { cluster status | awk '$3 == "leader" { id = $2 } END { print id }'; }

# Only then has the client a connection to every node: to one that was dead it waits up to ten seconds (reconnect.backoff.max.ms), which
# would be measured in place of the servers.
is_settled() {
  local lines
  lines=$(ask describe) && ! grep -qvE 'Leader: ([0-9]+)  Replicas: \1,' <<<"$lines"
}
settle() {
  local deadline=$((SECONDS + 60))
  until is_settled; do
    ((SECONDS < deadline)) || { echo "bench: the preferred replicas do not lead" >&2; exit 1; }
    sleep 0.1
  done
  ask await-acks
}

kill_and_measure() { # NODE METRIC-OF-ITS-PARTITION [METRIC-OF-THE-OTHERS]
  local led gaps p others=0 gap
  settle
  led=$(partition_led_by "$1")
  ask mark
  cluster kill "$1"
  ask await-acks
  gaps=$(ask gaps)
  record "$2" "$(gap_of "$gaps" "$led")"
  if [[ -n ${3:-} ]]; then
    for p in 0 1 2; do gap=$(gap_of "$gaps" "$p"); ((p == led || gap <= others)) || others=$gap; done
    record "$3" "$others"
  fi
  cluster restart "$1"
  ask await-isr 3
}

measure_failover() {
  local leader
  client_start "$(cluster bootstrap)" failover --rate 3000 --lines 1000 2>"$work/client.log"
  ask await-acks
  ask await-isr 3
  leader=$(raft_leader)
  kill_and_measure $(((leader + 1) % 3)) kill-leader-to-next-ack-ms kill-follower-to-next-ack-ms
  kill_and_measure "$(raft_leader)" kill-leader-and-controller-to-next-ack-ms
  client_finish >"$work/verdict" || { cat "$work/verdict"; echo "bench: records were lost" >&2; exit 1; }
}

measure_one_node() {
  start_nodes 1
  measure_start 1
  measure_produce produce-rf1 1
  measure_consume
  measure_cold_readers
  if ((round == 1)); then measure_consumer_behind; fi
  record create-1000-partitions-ms "$(load create "$address" many 1000 1)"
  cluster stop
}

run_system() { # NAME
  choose_system "$1" 1
  if measures manual; then measure_manual; fi
  if measures storage && [[ $1 != kafka-fsync ]]; then measure_storage; fi
  if measures rising-load && [[ $1 != kafka-fsync ]]; then measure_rising_load; fi
  if measures transactions; then measure_transactions; fi
  if measures share-groups; then measure_share_groups; fi
  if measures tiered && [[ $1 == skiff-os || $1 == kafka ]]; then measure_tiered; fi
  if measures million && [[ $1 == skiff-* ]]; then measure_million; fi
  if measures shards && [[ $1 == skiff-* ]]; then measure_shards; fi
  measures bytes || measures small || measures kills || measures groups || return 0
  choose_system "$1" 1
  if measures bytes; then measure_one_node; fi
  if measures small; then measure_small_requests; fi
  if measures groups; then measure_many; measure_coordinator; fi
  choose_system "$1" 3
  start_nodes 3
  measure_start 3
  if measures small; then wear_in 3; measure_closed one-at-a-time-rf3 worn 1 1; measure_latency; measure_commits; fi
  if measures bytes; then measure_produce replicate-rf3 3; fi
  if measures groups; then measure_idle; fi
  if measures kills; then measure_failover; fi
  cluster stop
}

systems_for_disks() { tr , '\n' <<<"$1" | grep -vxE 'kafka-fsync|' | paste -sd,; } # SYSTEM,...

# With status 77, disks.py has said what this machine lacks.
measure_disks() {
  local systems more disks=(env -C "$root" tests/bench/disks.py --work "$work" --append "${disk_options[@]}")
  systems=$(systems_for_disks "floor,$only")
  read -ra more <<<"${DISKS-}"
  "${disks[@]}" --only "$systems" "${more[@]}" || (($? == 77))
  [[ $only == *skiff-fsync* ]] || return 0
  touch_memory
  "${disks[@]}" --pairs 3 || (($? == 77))
}

describe_run() {
  echo "# machine $(nproc) cores ($(lscpu | sed -n 's/^Model name: *//p' | head -n 1)), $(awk '$1 == "MemTotal:" { print int($2 / 1e6) }' /proc/meminfo) GB," \
    "Linux $(uname -r | cut -d. -f1,2), $(findmnt -no FSTYPE -T "$work"), TCP $(cat /proc/sys/net/ipv4/tcp_congestion_control)"
  echo "# versions $("${SKIFF_SERVER:-$tools/skiff}" --version), Apache Kafka $kafka_version${kafka_absent:+ absent: $kafka_absent}"
  printf '# %s %s\n' command "$command" partitions "$restarted_partitions" wide_partitions "$wide_partitions"
}

rm -rf "$work"
mkdir -p "$work"
trap leave EXIT
kafka_absent=$(kafka_missing)
ulimit -Sn "$(ulimit -Hn)" # thousands of partitions and connections
describe_run >"$work/results"
for ((round = 1; round <= rounds; round++)); do
  echo "round $round of $rounds"
  ((round <= ${kafka_rounds:-rounds})) || only=$(sed -E 's/kafka(-fsync)?//g' <<<"$only")
  if measures storage; then touch_memory; fi
  if measures bytes || measures small; then measure_floor; fi
  for name in ${only//,/ }; do
    [[ $name != kafka* || -z $kafka_absent ]] || continue
    run_system "$name"
  done
  if measures small && ((round == 1)); then count_instructions; fi
  if measures kills && [[ $round == 1 && $only == *skiff-fsync* ]]; then env -C "$root" tests/bench/pauses.py | grep -v '^#' | tee -a "$work/results"; fi
  if measures disks; then measure_disks; fi
  if measures security; then env -C "$root" tests/bench/security.py 1 $((megabytes / 2)) "$only" | sed -nE "/^(${only//,/|}) /p" | tee -a "$work/results"; fi
done
if measures manual; then measure_manual_tls_and_disks; fi
env -C "$root" tests/bench/report.py all "$work/results"
env -C "$root" tests/bench/report.py chart "$work/results" >"$work/chart.svg"
env -C "$root" tests/bench/report.py latency "$work/results" >"$work/latency.svg"
printf '\nThe results are in %s, and their charts beside them.\n' "$work/results"
