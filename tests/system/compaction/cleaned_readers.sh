#!/usr/bin/env bash
# Skiff's own readers on compacted logs: the dashboard, lag in seconds, look-ups by time, resetting offsets, the console consumer.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

offsets_in() { grep -o '"offset":[0-9]*' | cut -d: -f2; }
browse() { page 0 "/topics/holes/records?$1"; }
# Follows the cursor from the end to the start. Prints a line for each page.
pages_backwards() {
  local answer to=latest
  while [[ -n $to ]]; do
    answer=$(browse "partition=0&from=-7&to=$to")
    offsets_in <<<"$answer" | tac | xargs -r
    to=$(sed -n 's/.*"previous":"\([^"]*\)".*/\1/p' <<<"$answer")
  done
}
rewind() { tool consumer-groups --group readers --reset-offsets --execute --topic "$@" >/dev/null; }
lag_seconds() { page 0 /groups/readers | grep -o '"lag_seconds":[0-9]*' | cut -d: -f2 | tail -n 1; }

start_cleaning_cluster 1 --set admin.http.records=read
must "a topic is cleaned" python3 -B "$root/tests/system/compaction/shapes.py" "$bootstrap" holes holes
records_of holes -f '%o\n' >"$work/offsets"

same "a fetch at any offset brings records, as kafkajs needs" 0 "$(python3 -B "$root/tests/system/compaction/shapes.py" "$bootstrap" answers_without_records holes)"
same "the dashboard reads from the start" "$(<"$work/offsets")" "$(browse partition=0 | offsets_in)"
same "and through a segment without records" 40 "$(browse partition=1 | offsets_in)"
same "it finds the newest N records, not those of the last N offsets" "$(tac "$work/offsets" | xargs -n 7)" "$(pages_backwards)"
same "also of several partitions" 12 "$(browse from=-12 | offsets_in | wc -l)"
same "the console consumer reads all" "$(<"$work/offsets")" \
  "$(tool console-consumer --topic holes --partition 0 --offset earliest --max-messages "$(wc -l <"$work/offsets")" --timeout-ms 60000 2>/dev/null)"

# The time of a record is its offset in milliseconds after this one.
zero_ms=$(($(records_of holes -c 1 -f '%T - %o')))
for offset in 0 23 45 100 130; do
  next=$(awk -v from=$offset '$1 >= from { print; exit }' "$work/offsets")
  rewind holes:0 --to-datetime "$(date -u -d "@$(sed 's/...$/.&/' <<<$((zero_ms + offset)))" +%FT%T.%3NZ)"
  same "the time of offset $offset leads a group to the next record" "$next" "$(admin committed readers holes)"
  rewind holes:0 --to-offset $offset
  matches "a group at that offset is about an hour behind" '^3[0-9]{3}$' "$(lag_seconds)"
done

admin create tail 1 1 cleanup.policy=compact delete.retention.ms=0 "${eagerly[@]}"
{ seq -f %g:live 20000 && seq -f gone:%g 40000 && echo gone:; } | send_keyed tail -X batch.num.messages=1000
must "a log has many records, and ends in a long gap" await_slowly serves tail /dev/null -o 20000
same "the dashboard finds its newest records" "$(seq 19997 19999)" "$(page 0 '/topics/tail/records?from=-3' | offsets_in)"
rewind holes:0 --to-latest
rewind tail --to-offset 20000
check "a group that has read them is 0 s behind" lacks '"lag_seconds":[^0]' page 0 /groups/readers
