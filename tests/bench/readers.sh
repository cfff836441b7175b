# Sourced by bench.sh: consumers that are not at the end of the log. README.md explains the method.
# shellcheck shell=bash disable=SC2154

measure_consumer_behind() {
  local lines p50 cpu period
  touch_memory
  load create "$address" behind 1 1 >/dev/null
  lines=$(load behind "$address" behind 10 "${pids[@]}")
  for period in first later; do
    read -r p50 cpu
    record "behind-$period-fetch-p50-us" "$p50"
    record "behind-$period-cpu-s-per-gb" "$cpu"
  done <<<"$lines"
}

# shellcheck disable=SC2150 # the arguments are a command
for_bulk_segments() { find "$work/cluster/0/data" -path '*/bulk-0/*.log' -exec "$@" \;; }
read_with_cat() { for_bulk_segments cat {}; }
read_with_consumer() { load consume "$address" bulk; }

measure_beside() { # cat|consumer
  local p99
  touch "$work/reading"
  while [[ -e $work/reading ]]; do
    for_bulk_segments dd if={} iflag=nocache count=0 status=none
    "read_with_$1" >/dev/null
  done &
  helper_pid=$!
  read -r _ p99 _ < <(load latency "$address" beside 1000 4)
  rm "$work/reading"
  wait "$helper_pid"
  helper_pid=
  record "beside-$1-p99-us" "$p99"
}

measure_cold_readers() {
  wear_in 1
  load create "$address" beside 1 1 >/dev/null
  sync -f "$work"
  measure_beside cat
  measure_beside consumer
}
