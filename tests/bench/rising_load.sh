# shellcheck shell=bash disable=SC2154 # the variables of bench.sh
# Sourced by bench.sh, after transactions.sh: latency over rising load, and Kafka's own tools. README.md explains the method.

rising_rates="2000 5000 10000 20000 50000 100000 200000" rising_step_s=4 rising_overload_us=500000

# Until the JVMs' compilers take less than a tenth of a core, or for RISING_WARM_S.
warm_rising_load() {
  local before since percent began=$SECONDS
  while before=$(compiler_ticks) since=$SECONDS; do
    load stream "$address" stream 5000 $((warm_s + 1)) >/dev/null
    percent=$((($(compiler_ticks) - before) * 100 / (SECONDS - since) / $(getconf CLK_TCK)))
    ((percent >= 10 && SECONDS - began < ${RISING_WARM_S:-100})) || break
  done
  record rising-warm-up-s $((SECONDS - began))
  [[ $system != kafka* ]] || record rising-compilers-percent "$percent"
}

measure_latency_curve() {
  local rate
  for rate in $rising_rates; do
    record_load "$(echo "rising-$rate"-p{50,99,999}-us - "rising-$rate"-client-p{50,99,999}-us)" stream "$address" stream "$rate" "$rising_step_s"
    (($(sed -n "s/^$system rising-$rate-p50-us //p" "$work/results" | tail -n 1) < rising_overload_us)) || break
  done
}

# Records the groups of the pattern in the tool's output, and the tool's share of the CPU time that it and the nodes take.
record_kafka_tool() { # PREFIX "METRIC..." PATTERN CLASS ARGUMENT...
  local before metric seconds i=1 TIMEFORMAT='%U %S' LC_ALL=C
  before=$(cpu_ticks)
  if ! seconds=$({ time kafka_java -Xmx512M "org.apache.kafka.tools.$4" --bootstrap-server "$address" "${@:5}" &>"$work/$1.log"; } 2>&1) ||
    ! [[ $(<"$work/$1.log") =~ $3 ]]; then
    echo "bench: $4 has failed; its output is in $work/$1.log" >&2
    exit 1
  fi
  for metric in $2; do record "$1-$metric" "${BASH_REMATCH[i++]}"; done
  record "$1-client-percent" "$(awk -v nodes="$(cpu_ms $(($(cpu_ticks) - before)) 1000)" '{ print 100 * ($1 + $2) / ($1 + $2 + nodes) }' <<<"$seconds")"
}

measure_kafka_tools() {
  local n='([0-9.]+)' records=$((megabytes * 400))
  record_kafka_tool perf-test "per-s p50-ms p99-ms p999-ms" \
    "$((records / 2)) steady state records sent, $n records/sec.* $n ms 50th.* $n ms 99th, $n ms 99.9th" \
    ProducerPerformance --topic stream --num-records "$records" --warmup-records $((records / 2)) --record-size 1024 --throughput -1
  record_kafka_tool end-to-end "mean-ms p99-ms p999-ms" "Avg latency: $n ms.* 99th = $n, 99.9th = $n" \
    EndToEndLatency --topic first --num-records $((megabytes * 3)) --producer-acks all --record-size 1024
}

measure_rising_load() {
  local node
  choose_system "$system" 3
  settings+=(offsets.topic.num.partitions=1) # one group commits
  start_nodes 3
  load first-ack "$address" first 3 "$started" >/dev/null
  "$tools/probe" --timeout-ms 60000 ready 3 "$address"
  [[ $system == kafka* ]] || wear_in 3
  load create "$address" stream 100 3 >/dev/null
  warm_rising_load
  touch_memory
  measure_latency_curve
  sync --file-system "$work" # or the tools would pay for writing back what the curve has left
  if [[ -z $kafka_absent ]]; then measure_kafka_tools; fi
  for node in 0 1 2; do cluster kill "$node"; done
}
