# Sourced by bench.sh: one node with one shard, then with 2, 4, 8 and 16 as far as it has cores. README.md explains the method.

thread_ticks() { awk '{ print $1, $14 + $15 }' /proc/"${pids[0]}"/task/*/stat; }
busiest_since() { thread_ticks | awk 'NR == FNR { then[$1] = $2; next } $2 - then[$1] > most { most = $2 - then[$1] } END { print most + 0 }' "$1" -; }

# A client has one thread, so several divide the producers. Prints their requests a second.
load_from_all_clients() { # TOPIC PRODUCERS RECORDS SECONDS
  local i clients=()
  for ((i = 0; i < client_count; i++)); do
    taskset -c "$client_cores" "$tools/load" closed "$address" "$1" $(($2 / client_count)) "$3" 100 "$4" >"$work/rate-$i" &
    clients+=($!)
  done
  for i in "${clients[@]}"; do wait "$i" || return; done
  awk '{ sum += $1 } END { print sum }' "$work"/rate-*
}

measure_busiest() { # METRIC TOPIC PRODUCERS RECORDS
  local rate before
  load_from_all_clients "${@:2}" "$warm_s" >/dev/null
  thread_ticks >"$work/threads"
  before=$(cpu_ticks)
  rate=$(load_from_all_clients "${@:2}" 3)
  record "$1-per-s" "$rate"
  record "$1-cpu-us" "$(cpu_ms $((1000 * ($(cpu_ticks) - before))) $((rate * 3)))"
  record "$1-busiest-us" "$(cpu_ms $((1000 * $(busiest_since "$work/threads"))) $((rate * 3)))"
}

measure_beside_reader() { # SHARDS
  local p99 reader
  load create "$address" small 1 1 >/dev/null
  load create "$address" bulk 1 1 >/dev/null
  load produce "$address" bulk -1 $((10 * megabytes)) >/dev/null
  read -r _ p99 _ < <(load latency "$address" small 1000 3)
  record "shards-$1-alone-p99-us" "$p99"
  sync "$work"/cluster/0/data/{,shard*/}bulk-0/*.log 2>/dev/null || true
  find "$work/cluster/0/data" -path '*/bulk-0/*' -type f -exec dd if={} iflag=nocache count=0 status=none \;
  load consume "$address" bulk >/dev/null &
  reader=$!
  read -r _ p99 _ < <(load latency "$address" small 1000 2)
  if kill -0 "$reader" 2>/dev/null; then record "shards-$1-reader-p99-us" "$p99"; else echo "bench: the reader ended early: give more --megabytes" >&2; fi
  wait "$reader"
}

# Of more than two cores, the node gets one half and the clients the other. Sets the variables of measure_shards.
divide_cores() {
  local cores half IFS=,
  read -ra cores < <(python3 -c 'import os; print(*sorted(os.sched_getaffinity(0)), sep=",")')
  node_cores=${cores[*]} client_cores=${cores[*]} shards_max=2 client_count=1
  ((${#cores[@]} > 2)) || return 0
  half=$(((${#cores[@]} + 1) / 2))
  node_cores=${cores[*]:0:half} client_cores=${cores[*]:half}
  shards_max=$((half < 16 ? half : 16)) client_count=$((half < 20 ? ${#cores[@]} - half : 20))
}

measure_shards() {
  local shards shards_max node_cores client_cores client_count common=("${settings[@]}")
  divide_cores
  for ((shards = 1; shards <= shards_max; shards *= 2)); do
    settings=("${common[@]}" "num.shards=$shards")
    start_nodes 1
    load first-ack "$address" first 1 "$started" >/dev/null
    taskset -apc "$node_cores" "${pids[0]}" >/dev/null
    wear_in 1
    load create "$address" of-100 100 1 >/dev/null
    measure_busiest "shards-$shards-one" of-100 1000 1
    measure_busiest "shards-$shards-wide" of-100 $((40 * client_count)) 20
    if ((shards <= 2)); then measure_beside_reader "$shards"; fi
    cluster stop
  done
  settings=("${common[@]}")
}
