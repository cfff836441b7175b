# shellcheck shell=bash disable=SC2154 # the variables of bench.sh
# Sourced by bench.sh, after rising_load.sh: the rows that the manual publishes. manual_rows.py lists them with their methods.

measure_manual_one_node() {
  choose_system "$system" 1
  start_nodes 1
  measure_start 1
  measure_produce produce-rf1 1
  measure_consume
  wear_in 1
  load create "$address" of-1 1 1 >/dev/null
  measure_closed 1000-producers of-1 1000 1
  cluster kill 0
}

measure_manual_three_nodes() {
  local node
  choose_system "$system" 3
  start_nodes 3
  measure_start 3
  wear_in 3
  load create "$address" stream 3 3 >/dev/null
  RISING_WARM_S=60 warm_rising_load
  measure_latency
  measure_produce replicate-rf3 3
  sync --file-system "$work" # or a killed node's successor would wait for the write-back of the last row
  measure_failover
  for node in 0 1 2; do cluster kill "$node"; done
}

measure_manual() {
  measure_manual_one_node
  measure_many
  measure_manual_three_nodes
}

# These two programs start their own nodes, and take turns among the systems themselves.
measure_manual_tls_and_disks() {
  env -C "$root" tests/bench/security.py "$rounds" $((megabytes / 2)) "$only" | sed -nE "/^(${only//,/|}) /p" | tee -a "$work/results"
  env -C "$root" tests/bench/disks.py --work "$work" --append --disks cloud --nodes 1 --rows acks-all,large,java,commit \
    --only "$(systems_for_disks "$only")" --rounds "$rounds" --seconds 8 "${disk_options[@]}" || (($? == 77))
}
