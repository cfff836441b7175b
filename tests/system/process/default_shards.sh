#!/usr/bin/env bash
# How many shards a node has without num.shards. SKIFF_CORES stands in for a large machine.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "only Skiff has shards"
export SKIFF_CORES=64

count_shards() { echo $((1 + $(cat /proc/"$1"/task/*/comm | grep -c '^shard'))); } # PID
launch() { # COMMAND...
  : >"$work/log"
  "$@" >>"$work/log" 2>&1 &
  node=$!
  background+=("$node")
  await 60 grep 'Kafka Server started' "$work/log" || { cat "$work/log"; exit 1; }
}
end_node() { kill "-${1:-TERM}" "$node" && wait "$node" 2>/dev/null; }
starts_with() { # NAME COUNT COMMAND...
  launch "${@:3}"
  same "$1" "$2" "$(count_shards "$node")"
  end_node
}
server=("$skiff" server --port 0 --override log.journal.bytes=65536 --override)

launch "${server[@]}" "log.dirs=$work/a"
most=$(count_shards "$node") # fewer than 8 with little memory or a small disk
check "a new directory gets several shards" test "$most" -gt 1 -a "$most" -le 8
check "with which an idle node takes less than 8 MB" test "$(rss_kb "$node")" -lt 8192
check "and tells their number" shows "num.shards=$most " "$skiff" configs --describe --broker 0 --all \
  --bootstrap-server "$(await 20 grep '^skiff ' "$work/log" && sed -n 's/^skiff .* on \([^,]*\),.*/\1/p' "$work/log")"
end_node KILL
starts_with "it keeps them on fewer cores" "$most" env SKIFF_CORES=1 "${server[@]}" "log.dirs=$work/a"
starts_with "also after a clean stop, and beside a new one" "$most" env SKIFF_CORES=1 "${server[@]}" "log.dirs=$work/a,$work/b"
starts_with "num.shards changes the number" 1 "${server[@]}" "log.dirs=$work/a,$work/b" --override num.shards=1
starts_with "one shard stays, too" 1 "${server[@]}" "log.dirs=$work/a,$work/b"

starts_with "a temporary node has one" 1 env "TMPDIR=$work" "$skiff" server --port 0
starts_with "the memory budget counts" 2 env KAFKA_HEAP_OPTS=-Xmx512M "${server[@]}" "log.dirs=$work/c"
first_core=$(sed -n 's/^Cpus_allowed_list:\s*\([0-9]*\).*/\1/p' /proc/self/status)
starts_with "a node on one core keeps its two" 2 env -u SKIFF_CORES taskset -c "$first_core" "${server[@]}" "log.dirs=$work/c"
check "and has found its affinity" grep -F 'keep their 2 (usable cores: 1)' "$work/log"
matches "a wrong SKIFF_CORES is refused" 'SKIFF_CORES=0: give a number from 1' "$(SKIFF_CORES=0 timeout 20 "${server[@]}" "log.dirs=$work/c" 2>&1)"

printf '%s\n' "listeners=PLAINTEXT://127.0.0.1:$(free_port)" "log.dirs=$work/d" node.id=1 log.journal.bytes=65536 >"$work/d.properties"
must "a directory is formatted" "$skiff" storage format -t MkU3OEVBNTcwNTJENDM2Qg -c "$work/d.properties" --standalone
starts_with "and counts as new" "$most" "$skiff" server --config "$work/d.properties"
