#!/usr/bin/env bash
# The writes and flushes that reach a desktop's disk, for a fixed amount of work on a new node. Counts are stable where times are not.
# The rows are those of tests/bench/disks.py.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"

# ROW, its operations, and the most writes and flushes that they may take.
bounds='
acks-1          50     60    35
acks-all        50     95    80
commit          50     95    80
transaction     60    320   295
small         1500    250    80
large        10000    150    80
'

reason=$("$tools/slow-disk" desktop "$work/trial" -- true 2>&1)
(($? != 77)) || skip_all "$reason"

# A checkpoint writes all segments back. Whether one falls into a row would depend on the machine's load.
declare -A jobs
begin_row() { # SYSTEM ROW OPERATIONS
  SKIFF_SERVER=$skiff "$root/tests/bench/disks.py" --disks desktop --nodes 1 --only "$1" --rows "$2" --count "$3" --seconds 120 \
    --set replica.high.watermark.checkpoint.interval.ms=3600000 --work "$work/$1-$2" >"$work/$1-$2.log" 2>&1 </dev/null &
  jobs[$1-$2]=$!
  background+=($!)
}
await_row() { wait "${jobs[$1-$2]}" || unexpected "$(<"$work/$1-$2.log")"; } # SYSTEM ROW
figure_of() { awk -v metric="disks/desktop/1/$2/$3" '$2 == metric { print $3 }' "$work/$1-$2/results"; } # SYSTEM ROW FIGURE

check_between() { # SYSTEM ROW FIGURE LEAST MOST
  local value
  value=$(figure_of "$1" "$2" "$3")
  check "$1, $2: $value $3, of at most $5" test "$value" -ge "$4" -a "$value" -le "$5"
}

check_row() { # SYSTEM ROW OPERATIONS LEAST WRITES FLUSHES
  check "$1, $2: it runs" await_row "$1" "$2" || return
  # A producer that lacks a core has fewer batches in flight, and so takes more flushes.
  for _ in 1 2 3; do
    (($(figure_of "$1" "$2" flushes) > $6)) || break
    rm -r "${work:?}/$1-$2" && begin_row "$1" "$2" "$3"
    await_row "$1" "$2" || break
  done
  same "$1, $2: all operations are done" "$3" "$(figure_of "$1" "$2" count)"
  check_between "$1" "$2" writes "$4" "$5"
  check_between "$1" "$2" flushes "$4" "$6"
}

# The rows mostly wait, so they run side by side.
begin_row floor acks-all 50
while read -r row operations _; do
  [[ -z $row ]] || begin_row skiff-fsync "$row" "$operations"
done <<<"$bounds"

# The floor shows that the device counts: one write and one flush for each record, and perhaps a commit of the file system's journal.
check_row floor acks-all 50 50 60 55
while read -r row operations writes flushes; do
  [[ -z $row ]] || check_row skiff-fsync "$row" "$operations" 0 "$writes" "$flushes"
done <<<"$bounds"
