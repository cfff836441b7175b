#!/usr/bin/env bash
# One node: the four values of cleanup.policy, records without a key, log.cleaner.* and the metrics.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

set_cleaner() { tool configs --alter --entity-type brokers --entity-name 0 --add-config "log.cleaner.$1"; }
# Leaves all records in $work/TOPIC, and what a cleaning keeps in $work/TOPIC.newest.
write_history() { admin create "$1" 1 1 && fill_keyed "$1" && records_of "$1" | tee "$work/$1" | newest_of_keys >"$work/$1.newest"; }
set_policy() { admin alter "$1" "cleanup.policy=$2" "${eagerly[@]}" "${@:3}"; } # TOPIC POLICY [SETTING...]

policies() {
  local topic
  for topic in none delete both compact; do must "topic $topic has records in all codecs" write_history $topic; done
  same "all of them" 3000 "$(wc -l <"$work/compact")"
  must "each gets its policy" eval 'set_policy none "" retention.ms=1 && set_policy delete delete && set_policy both compact,delete &&
    set_policy compact compact retention.ms=1'
  check "compact keeps the newest record of each key, with offset, headers and time" await_slowly serves compact "$work/compact.newest"
  check "so does compact,delete" await_slowly serves both "$work/both.newest"
  check "delete is not compacted" serves delete "$work/delete"
  must "retention ends" eval 'set_policy delete delete retention.ms=1 && set_policy both compact,delete retention.ms=1'
  for topic in delete both; do check "topic $topic becomes empty" await_slowly serves $topic /dev/null; done
  check "compact ignores retention" serves compact "$work/compact.newest"
  check "the empty policy removes nothing" serves none "$work/none"
  same "each record without a key is named, with INVALID_RECORD" "87 1 3" "$(python3 -B "$root/tests/system/compaction/shapes.py" "$bootstrap" keyless compact)"
  check "and nothing of their batch is stored" serves compact "$work/compact.newest"
}

metrics() {
  local name
  for name in runs seconds read_bytes removed_bytes; do check "skiff_cleaner_${name}_total counts" metric_is 0 "${name}_total" '> 0'; done
  check "no log is uncleanable" metric_is 0 uncleanable_partitions '== 0'
}

# At 100 bytes a second a cleaning would take an hour. A log that is being cleaned does not count as waiting.
throttle_and_threads() {
  must "the cleaner is throttled" set_cleaner io.max.bytes.per.second=100
  must "two dirty logs" eval 'write_history one && write_history two && set_policy one compact && set_policy two compact'
  check "one of them waits for the only thread" await_slowly metric_is 0 max_overdue_seconds '> 1'
  check "with its dirty ratio" metric_is 0 max_dirty_ratio '== 1'
  must "a second thread" set_cleaner threads=2
  check "takes it" await_slowly metric_is 0 max_dirty_ratio '== 0'
  same "neither is done" "0 0" "$(cleanings_of 0 one) $(cleanings_of 0 two)"
  must "the throttle is lifted" set_cleaner io.max.bytes.per.second=1000000000
  check "both are cleaned" await_slowly eval 'serves one "$work/one.newest" && serves two "$work/two.newest"'
}

begins_at() { [[ $(records_of "$1" -c 1 -f %o) == "$2" ]]; }
little_memory() {
  must "each thread has about a megabyte" set_cleaner dedupe.buffer.size=2200000
  admin create many 1 1
  { seq -f %g:old 70000 && seq -f %g:new 70000; } | send_keyed many -X batch.num.messages=5000
  must "a log has more keys than that holds" set_policy many compact
  check "its old values go" await_slowly begins_at many 70000
  same "its new ones stay" 70000 "$(records_of many | grep -c new)"
  check "in several rounds" test "$(cleanings_of 0 many)" -gt 1
}

restart_with() { cluster stop 0 && echo "$1" >>"$work/cluster/0/server.properties" && cluster restart 0 --wait; }
disabled() {
  must "log.cleaner.enable=false" restart_with log.cleaner.enable=false
  must "a dirty log" eval 'write_history off && set_policy off compact'
  must "younger records have expired since" eval 'write_history clock && set_policy clock delete retention.ms=1000 && await_slowly serves clock /dev/null'
  check "it is not cleaned" serves off "$work/off"
  check "a cleaned log is still served" serves compact "$work/compact.newest"
  must "log.cleaner.enable=true" restart_with log.cleaner.enable=true
  check "now it is cleaned" await_slowly serves off "$work/off.newest"
}

start_cleaning_cluster 1 --set log.retention.check.interval.ms=100
policies
metrics
throttle_and_threads
little_memory
disabled
