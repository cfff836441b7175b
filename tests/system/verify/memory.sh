#!/usr/bin/env bash
# The verifier's memory does not grow with the records, and retention is no loss.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# Readers come and go with their buffers, so the lowest value of a period shows what stays.
has_sampled_until() { # RECORDS
  rss_kb "${pids[canary]}" >>"$work/rss-$1"
  has_reached canary records_acknowledged_total "$1"
}
lowest_kb() { sort -n "$work/rss-$1" | sed -n 1p; }

start_quick_cluster 1 --set log.retention.check.interval.ms=1000
start_verify canary --bootstrap-server "$bootstrap" --rate 5000 --topic-config retention.ms=20000 --topic-config segment.ms=2000
await_running canary
for records in 300000 600000 900000 1200000; do
  must "$records records" await 300 has_sampled_until $records
  echo "# $(lowest_kb $records) KiB"
done
check "memory has grown by less than 4 MiB" test $(($(lowest_kb 1200000) - $(lowest_kb 600000))) -lt 4096
check "retention has deleted records" lacks ':0$' on_cluster get-offsets --topic "$(input_of canary)" --time earliest
signal_verify canary TERM
ends_with canary 0 'OK: no anomaly'
