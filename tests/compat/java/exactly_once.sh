# Sourced, after tool_client.sh, by the drivers of frameworks that promise exactly once. The numbers from 0 on stream into a file and a topic.
# A program must write each of them once to another topic, though it and two nodes are killed. Its transactional ids begin with $once.

once=$PREFIX-once once_partitions=3
once_file=$WORK/numbers once_input=$once-input once_output=$once-output
case_limit=$((360 * patience)) # Kafka takes its time to replace and to restart a node

# start_class CLASS: a program of this client, with the arguments BOOTSTRAP NAME INPUT OUTPUT FOLDER.
start_class() { start_java program "$1" "$BOOTSTRAP" "$once" "$once_input" "$once_output" "$WORK/once-state"; }

feed_numbers() {
  stream_past "$WORK/enough" some_numbers | tee "$once_file" | sed -u 's/.*/&\t&/' |
    on_cluster kafka-console-producer --topic "$once_input" --reader-property parse.key=true \
      --message-send-max-retries 1000 --timeout 50
}

committed() { cat "$WORK"/committed-?; }
has_committed() { (($(committed | wc -l) >= $1)); }
# Waits until as many numbers are committed as have been fed by now, and MORE.
catch_up() { # WHEN MORE
  local count=$(($(wc -l <"$once_file") + $2))
  await 120 has_committed "$count" ||
    fail "$1: $(committed | wc -l) of $count numbers are committed; $(last_error program)"
}

# Sets `coordinator` to the node that coordinates an open transaction of the program.
find_coordinator() {
  coordinator=$(skiff_tool transactions list | awk -v name="$once" 'index($1, name) == 1 && $4 == "Ongoing" { id = $2 } END { print id }')
  [[ -n $coordinator ]]
}
has_open_records() {
  skiff_tool transactions describe-producers --topic "$once_output" --partition 0 | awk '$6 ~ /^[0-9]+$/ { open = 1 } END { exit !open }'
}
freeze_in_transaction() { # PID
  has_open_records && kill -STOP "$1" && has_open_records && find_coordinator && return
  kill -CONT "$1"
  return 1
}
kill_coordinator() {
  local coordinator partition
  await 60 find_coordinator || fail "no transaction is open"
  partition=$("$root/build/release/probe" topic "${BOOTSTRAP%%,*}" __transaction_state |
    awk -v leader="leader=$coordinator" '$2 == leader { found = $1 } END { print found }')
  "$KILL_LEADER" __transaction_state "$partition" || fail "the coordinator could not be killed"
}

# exactly_once COMMAND...: COMMAND starts the program under the name `program`, and sets `pid`.
exactly_once() {
  local feeder i
  revive_nodes
  create_replicated "$once_input" "$once_partitions"
  create_replicated "$once_output" "$once_partitions"
  touch "$once_file"
  start feeder feed_numbers && feeder=$pid
  for ((i = 0; i < once_partitions; i++)); do # without a group, in which a rebalance could repeat records
    start "committed-$i" "$root/build/release/skiff" console-consumer --bootstrap-server "$BOOTSTRAP" --topic "$once_output" \
      --partition "$i" --offset earliest --isolation-level read_committed
  done
  "$@"
  catch_up "at the start" 100
  await 60 freeze_in_transaction "$pid" || fail "the program is never in a transaction"
  stop "$pid" KILL
  "$@"
  catch_up "after the program was killed" 50
  kill_coordinator
  catch_up "after the coordinator was killed" 50
  "$KILL_LEADER" "$once_output" 0 || fail "the leader could not be killed"
  touch "$WORK/enough"
  wait "$feeder" || fail "the numbers cannot be produced"
  catch_up "after the leader was killed" 0
  stop "$pid" KILL
  prints_nothing "numbers that are missing (<) or doubled (>)" diff "$once_file" <(committed | sort -n)
}
