# Sourced by bench.sh: transactions and the consumer protocol (KIP-848). README.md explains the method.

# Records the numbers that a command of the load generator prints, in their order. The metric `-` skips one.
record_load() { # "METRIC..." COMMAND...
  local output metric values i=0
  output=$(load "${@:2}")
  read -ra values <<<"${output//$'\n'/ }"
  for metric in $1; do
    [[ $metric == - ]] || record "$metric" "${values[i]}"
    i=$((i + 1))
  done
}

compiler_ticks() { # of the JVMs' threads that compile
  local pid
  for pid in "${pids[@]}"; do cat "/proc/$pid"/task/*/stat 2>/dev/null || true; done | awk '$3 ~ /^CompilerThre/ { n += $15 + $16 } END { print n + 0 }'
}

# Three JVMs on few cores compile for minutes. Runs the loads until that takes less than a tenth of a core, or for ten minutes.
warm_transactions() {
  local before since began=$SECONDS
  while before=$(compiler_ticks) since=$SECONDS; do
    load txn-rate "$address" orders 64 $((warm_s * 2)) >/dev/null
    load txn-latency "$address" orders 2 >/dev/null
    load closed "$address" worn 1 1 100 2 >/dev/null
    ((($(compiler_ticks) - before) * 10 > (SECONDS - since) * $(getconf CLK_TCK) && SECONDS - began < 600)) || break
  done
  record txn-warm-up-s $((SECONDS - began))
}

measure_transaction_commits() {
  load create "$address" orders 16 3 >/dev/null
  warm_transactions
  record_load "txn-64-per-s txn-64-cpu-us" txn-rate "$address" orders 64 5 "${pids[@]}"
  record_load txn-1-per-s txn-rate "$address" orders 1 3
  load closed "$address" worn 1 1 100 2 >/dev/null
  record_load "- txn-plain-p50-us txn-plain-p99-us" closed "$address" worn 1 1 100 3
  load txn-latency "$address" orders 1 >/dev/null
  record_load "$(echo txn-end-p{50,99}-us - - txn-whole-p{50,99}-us - - txn-visible-p{50,99}-us)" txn-latency "$address" orders 10
}

measure_isolation() {
  local level
  load create "$address" mixed 1 3 >/dev/null
  load txn-fill "$address" mixed 100
  for level in uncommitted committed; do load txn-read "$address" mixed "$level" 1 >/dev/null; done
  for level in uncommitted committed; do
    record_load "read-$level-mb-per-s read-$level-cpu-ms-per-gb" txn-read "$address" mixed "$level" 2 "${pids[@]}"
  done
}

# Ends the cluster. The survivors are killed too, because a clean stop would wait for a quorum.
measure_transaction_failover() {
  local leader victim
  leader=$(raft_leader)
  victim=$(((leader + 1) % 3))
  record_load "txn-failover-ms txn-failover-named-ms" txn-failover "$address" orders 10000 "$victim" "${pids[victim]}"
  rm "$work/cluster/$victim/pid"
  cluster kill $(((victim + 1) % 3))
  cluster kill $(((victim + 2) % 3))
}

measure_consumer_protocol() {
  choose_system "$system" 1
  settings+=(offsets.topic.num.partitions=1 group.consumer.assignment.interval.ms=0)
  start_nodes 1
  load first-ack "$address" first 1 "$started" >/dev/null
  wear_in 1
  load create "$address" many 1000 1 >/dev/null
  record_load "$(echo consumers-{all,one}-join-{ms,cpu-ms})" consumers "$address" many "${pids[@]}"
  cluster kill 0
}

measure_transactions() {
  choose_system "$system" 3
  start_nodes 3
  load first-ack "$address" first 3 "$started" >/dev/null
  "$tools/probe" --timeout-ms 60000 ready 3 "$address"
  wear_in 3
  measure_transaction_commits
  measure_isolation
  measure_transaction_failover
  measure_consumer_protocol
}
