# Sourced by bench.sh: compaction, recovery, restarts and cold reads, on one node. README.md explains the method.

data=$work/cluster/0/data

start_storage_node() {
  start_nodes 1
  load first-ack "$address" first 1 "$started" >/dev/null
}
end_node() { # SIGNAL
  kill "-$1" "${pids[0]}"
  while kill -0 "${pids[0]}" 2>/dev/null; do sleep 0.01; done
  rm "$work/cluster/0/pid"
  [[ $1 == KILL || -e $data/.kafka_cleanshutdown ]] || { echo "bench: $system did not stop cleanly" >&2; exit 1; }
}
# Sets `served_ms`.
start_again() { # PARTITIONS TOPIC...
  launch_nodes 1
  served_ms=$(load await-served "$address" "$started" "$@")
}
fill_topic() { # TOPIC PARTITIONS MEGABYTES
  load create "$address" "$1" "$2" 1 >/dev/null
  load fill "$address" "$@"
}
fill_and_seal() { fill_topic "$@" && load seal "$address" "$1" "$2"; }
# Takes the files of a topic out of the page cache.
evict() { # TOPIC
  sync -f "$data"
  find "$data/$1"-* -type f -exec dd if={} iflag=nocache count=0 status=none \;
}
# What the node says of its last start.
recovery_ms() { sed -nE 's/.*(Loaded|opened) [0-9]+ logs in ([0-9]+) ?ms.*/\2/p' "$work/cluster/0/log" | tail -n 1 | grep .; }

measure_compaction() {
  local before speed
  start_storage_node
  fill_and_seal warm 1 $((megabytes / 4))
  load compact "$address" warm >/dev/null
  fill_and_seal keyed 1 "$megabytes"
  sync -f "$data"
  before=$(cpu_ticks)
  speed=$(load compact "$address" keyed)
  record compaction-cpu-s-per-gb "$(per_gb $(($(cpu_ticks) - before)) "$megabytes")"
  record compaction-mb-per-s "$speed"
  end_node KILL
}

measure_recovery() {
  local ms
  # Kafka then tells how long its logs took.
  local -x JAVA_TOOL_OPTIONS=-Dorg.slf4j.simpleLogger.log.kafka.log.LogManager=info
  start_storage_node
  fill_topic bulk 16 "$megabytes"
  sync -f "$data"
  sleep 11 # two checkpoints
  end_node KILL
  start_again 16 bulk
  ms=$(recovery_ms)
  record recovery-after-kill-ms "$ms"
  end_node KILL
  rm -f "$data"/{recovery-point,replication}-offset-checkpoint "$data"/bulk-*/*.snapshot
  evict bulk
  start_again 16 bulk
  ms=$(recovery_ms)
  record recovery-s-per-gb "$(awk -v ms="$ms" -v mb="$megabytes" 'BEGIN { printf "%.3f", ms / mb }')"
}

measure_seeks() { # METRIC TOPIC PARTITIONS SEEKS
  local us
  fill_and_seal warm 1 10
  load seek "$address" warm 1 $((megabytes * 3)) >/dev/null
  evict "$2"
  us=$(load seek "$address" "${@:2}")
  record "$1" "$us"
}

# On the node of measure_recovery. After the restart no process has an index of the closed segments in memory.
measure_cold_fetch() {
  load seal "$address" bulk 16
  end_node TERM
  start_again 16 bulk
  measure_seeks cold-fetch-by-time-us bulk 16 16
  end_node KILL
}

measure_many_restarted() {
  local topic began half=$((restarted_partitions / 2))
  start_storage_node
  for topic in many more; do
    load create "$address" "$topic" "$half" 1 >/dev/null
    load touch "$address" "$topic" "$half"
  done
  sync -f "$data"
  began=${EPOCHREALTIME/./}
  end_node TERM
  record stop-many-partitions-ms $(((${EPOCHREALTIME/./} - began) / 1000))
  start_again "$half" many more
  record restart-many-partitions-ms "$served_ms"
  end_node KILL
}

measure_sparse() { # NAME MEGABYTES
  local p50
  start_storage_node
  end_node TERM
  load sparse "$data/first-0" "$2"
  sync -f "$data"
  start_again 1 first
  record "$1-restart-ms" "$served_ms"
  measure_seeks "$1-fetch-by-time-us" first 1 5
  load closed "$address" first 1 1 100 2 >/dev/null
  read -r _ p50 _ < <(load closed "$address" first 1 1 100 1)
  record "$1-produce-us" "$p50"
  end_node KILL
}

measure_storage() {
  # The records have times of 2023. Heartbeats are frequent because a starting Kafka waits for the next one.
  settings+=(log.cleaner.backoff.ms=20 num.recovery.threads.per.data.dir=2 broker.heartbeat.interval.ms=500)
  measure_recovery
  measure_cold_fetch
  measure_many_restarted
  measure_sparse small-partition 50
  measure_sparse large-partition $((megabytes * 50))
  measure_compaction
}
