# Sourced by bench.sh: three nodes with very many partitions, three replicas each and no records. README.md explains the method.

TOPIC_PARTITIONS=10000

largest_mb() { local pid; for pid in "${pids[@]}"; do awk -v key="$1:" '$1 == key { print int($2 / 1024) }' "/proc/$pid/status"; done | sort -n | tail -n 1; }
seconds_since() { awk -v then="$1" -v now="$EPOCHREALTIME" 'BEGIN { printf "%.1f", now - then }'; }
address_of() { cluster bootstrap | cut -d, -f$(($1 + 1)); }
count_whole_isrs() { "$tools/probe" --timeout-ms 30000 topic "$1" "$2" | awk '/isr=.,.,/ { n++ } END { print n + 0 }'; } # ADDRESS TOPIC
await_whole_isrs() { # ADDRESS COUNT TOPIC...
  local topic deadline=$((SECONDS + 300))
  for topic in "${@:3}"; do
    until (($(count_whole_isrs "$1" "$topic") == $2)); do
      ((SECONDS < deadline)) || { echo "bench: $topic does not get to $2 whole ISRs" >&2; exit 1; }
      sleep 0.2
    done
  done
}

measure_million() {
  local topics topic began before leader victim survivor node
  mapfile -t topics < <(seq -f 'wide-%g' $((wide_partitions / TOPIC_PARTITIONS)))
  start_nodes 3
  load first-ack "$address" first 3 "$started" >/dev/null
  began=$EPOCHREALTIME
  for topic in "${topics[@]}"; do load create "$address" "$topic" "$TOPIC_PARTITIONS" 3 >/dev/null; done
  record wide-create-s "$(seconds_since "$began")"
  sleep 10
  before=$(cpu_ticks)
  sleep 15 # three checkpoints, two checks of the ISRs
  record wide-idle-cpu-percent "$(cpu_ms $(($(cpu_ticks) - before)) 150)"
  record wide-rss-mb "$(largest_mb VmRSS)"

  leader=$(raft_leader)
  victim=$(((leader + 1) % 3)) survivor=$(address_of "$leader")
  began=$EPOCHREALTIME
  kill -KILL "${pids[victim]}"
  # The controller goes through the topics in the order of their creation. Asking about all of them would take longer than that.
  load await-served "$survivor" "$began" "$TOPIC_PARTITIONS" "${topics[-1]}" >/dev/null
  record wide-failover-s "$(seconds_since "$began")"
  for node in "$leader" $(((leader + 2) % 3)); do await_whole_isrs "$(address_of "$node")" 0 "${topics[-1]}"; done
  record wide-shrunk-s "$(seconds_since "$began")"
  for topic in "${topics[@]}"; do load await-served "$survivor" "$began" "$TOPIC_PARTITIONS" "$topic" >/dev/null; done

  began=$EPOCHREALTIME
  cluster restart "$victim" >/dev/null
  pids[victim]=$(<"$work/cluster/$victim/pid")
  load await-served "$(address_of "$victim")" "$began" "$TOPIC_PARTITIONS" "${topics[-1]}" >/dev/null
  record wide-restart-s "$(seconds_since "$began")"
  await_whole_isrs "$survivor" "$TOPIC_PARTITIONS" "${topics[-1]}" "${topics[@]}"
  record wide-in-sync-s "$(seconds_since "$began")"
  record wide-peak-mb "$(largest_mb VmHWM)"
  cluster stop
}
