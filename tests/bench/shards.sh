# Sourced by bench.sh: one node with one shard, then with two. README.md explains the method.

thread_ticks() { awk '{ print $1, $14 + $15 }' /proc/"${pids[0]}"/task/*/stat; }
busiest_since() { thread_ticks | awk 'NR == FNR { then[$1] = $2; next } $2 - then[$1] > most { most = $2 - then[$1] } END { print most + 0 }' "$1" -; }

measure_busiest() { # METRIC TOPIC PRODUCERS RECORDS
  local rate before
  load closed "$address" "${@:2}" 100 "$warm_s" >/dev/null
  thread_ticks >"$work/threads"
  before=$(cpu_ticks)
  read -r rate _ < <(load closed "$address" "${@:2}" 100 3)
  record "$1-per-s" "$rate"
  record "$1-cpu-us" "$(cpu_ms $((1000 * ($(cpu_ticks) - before))) $((rate * 3)))"
  record "$1-busiest-us" "$(cpu_ms $((1000 * $(busiest_since "$work/threads"))) $((rate * 3)))"
}

measure_beside_reader() { # SHARDS
  local p99 reader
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

# Two cores for the node and the others for the clients, if there are others.
pin_apart() {
  local cores
  cores=$(nproc --all)
  ((cores > 2)) || return 0
  taskset -apc 0,1 "${pids[0]}" >/dev/null
  taskset -pc "2-$((cores - 1))" $$ >/dev/null
}

measure_shards() {
  local shards common=("${settings[@]}")
  for shards in 1 2; do
    settings=("${common[@]}" "num.shards=$shards")
    start_nodes 1
    load first-ack "$address" first 1 "$started" >/dev/null
    pin_apart
    wear_in 1
    load create "$address" of-100 100 1 >/dev/null
    measure_busiest "shards-$shards-one" of-100 1000 1
    measure_busiest "shards-$shards-wide" of-100 40 20
    load create "$address" small 1 1 >/dev/null
    load create "$address" bulk 1 1 >/dev/null
    load produce "$address" bulk -1 $((10 * megabytes)) >/dev/null
    measure_beside_reader $shards
    cluster stop
  done
}
