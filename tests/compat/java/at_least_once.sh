# Sourced, after tool_client.sh, by the drivers of frameworks that promise at least once. Their program copies numbers from one topic to another.
# The driver defines `start_copier`, which starts it as `program` and sets `pid`. The program's group is $name, its topics are $input and $output.

partitions=3
case_limit=$((300 * patience)) # Kafka takes its time to replace and to restart a node

# prepare_copy WORD: new topics, and readers that append the output to files.
prepare_copy() {
  local i
  name=$PREFIX-$1 input=$PREFIX-$1-input output=$PREFIX-$1-output fed=$WORK/$1-fed
  revive_nodes
  create_replicated "$input" "$partitions"
  create_replicated "$output" "$partitions"
  touch "$fed"
  for ((i = 0; i < partitions; i++)); do # without a group, in which a rebalance could repeat records
    start "$output-$i" "$root/build/release/skiff" console-consumer --bootstrap-server "$BOOTSTRAP" --topic "$output" --partition "$i" \
      --offset earliest --property print.key=true
  done
}

# Each number on stdin becomes the key and the value of a record.
feed() {
  sed -u 's/.*/&\t&/' | tee -a "$fed" |
    skiff_tool console-producer --topic "$input" --reader-property parse.key=true --command-property enable.idempotence=true \
      --message-send-max-retries 1000
}
copied() { cat "$WORK/$output"-?; }
has_copied() { (($(copied | sort -u | wc -l) >= $1)); }
await_copies() { # WHEN [COUNT]: all that was fed, if no count is given
  local count=${2:-$(wc -l <"$fed")}
  await 120 has_copied "$count" || fail "$1: $(copied | sort -u | wc -l) of $count numbers are copied; $(last_error program)"
}

# The sum of the offsets that the program has stored. A driver whose program keeps them outside of its group defines this again.
stored_offsets() {
  skiff_tool consumer-groups --describe --group "$name" | awk -v topic="$input" '$2 == topic { sum += $4 } END { print sum + 0 }'
}
has_stored_all() { (($(stored_offsets) == $(wc -l <"$fed"))); }
await_offsets() { await 60 has_stored_all || fail "$1: the stored offsets cover $(stored_offsets) of $(wc -l <"$fed") numbers"; }

case_copy_restart() {
  local first
  prepare_copy restart
  for first in 1 301; do
    seq "$first" $((first + 299)) | feed || fail "the numbers cannot be produced"
    start_copier
    await_copies "from $first on"
    await_offsets "from $first on"
    stop "$pid" KILL
  done
  prints_nothing "numbers that are missing (<) or doubled (>)" diff "$fed" <(copied | sort -n)
}

stream_numbers() { stream_past "$WORK/killed" some_numbers | feed; }
case_copy_leader_killed() {
  local copier feeder
  prepare_copy killed
  start_copier && copier=$pid
  seq -100 -1 | feed || fail "the numbers cannot be produced" # the stream begins at 0, once the program is up
  await_copies "at the start"
  start feeder stream_numbers && feeder=$pid
  await_copies "in the stream" 150
  "$KILL_LEADER" "$output" 0 || fail "the leader could not be killed" # each node leads a partition of the input, too
  touch "$WORK/killed"
  wait "$feeder" || fail "the numbers cannot be produced"
  await_copies "after the leader was killed"
  await_offsets "after the leader was killed"
  stop "$copier" KILL
  prints_nothing "numbers that are missing (<) or were never fed (>)" diff "$fed" <(copied | sort -u | sort -n)
}
