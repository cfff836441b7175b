#!/usr/bin/env bash
# What docs/operate/disks.md tells an operator, while records stream: a disk is added, emptied, unusable at a start, and replaced.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "uses Skiff's own tools and metrics"
command -v kcat >/dev/null || skip_all "kcat is missing"

first=$work/cluster/0/data second=$work/second
tool() { "$skiff" "$1" --bootstrap-server "$bootstrap" "${@:2}"; }
metrics() { "$tools/scrape" "$(http_of 0)" /metrics; }
move() { tool reassign-partitions --reassignment-json-file "$work/plan.json" "$@"; }
plan() { # TOPIC DIRECTORY: for its replicas on broker 0
  "$probe" topic "$(address_of 0)" "$1" | awk -v topic="$1" -v dir="$2" '
    { replicas = dirs = substr($3, 10); gsub(/[12]/, "\"any\"", dirs); sub(/0/, "\"" dir "\"", dirs)
      printf "%s{\"topic\":\"%s\",\"partition\":%d,\"replicas\":[%s],\"log_dirs\":[%s]}", (NR > 1 ? "," : "{\"partitions\":["), topic, $1, replicas, dirs }
    END { print "]}" }' >"$work/plan.json"
}
await_moved() { await 60 lacks '"(moving|different)"' move --verify --json; }
move_to() { plan "$@" && move --execute && await_moved; }
refuses() { ! move --execute >"$work/refusal" 2>&1 && grep -q "$1" "$work/refusal"; }
state() { "$probe" topic "$(address_of 1)" "$1"; }
fill() { tool topics --create --topic "$1" --replica-assignment 0 && seq 20000 | kcat -q -b "$bootstrap" -P -t "$1" -X enable.idempotence=true; }
has_all() { await 60 is_partition_led 0 "$1" 0 && cmp <(seq 20000) <(timeout 60 kcat -q -b "$bootstrap" -C -e -t "$1" -X fetch.wait.max.ms=10); }

start_cluster 3 --set admin.http.listener=127.0.0.1:0
client_start "$bootstrap" stream --rate 300 --lines 1000
must "records stream" ask await-acks
must "two topics have their only replica on broker 0" eval 'fill stays && fill moves'

sed -i "s|^log.dirs=.*|log.dirs=$first,$second|" "$work/cluster/0/server.properties"
must "a directory is added" eval 'cluster stop 0 && cluster restart 0 && ask await-isr 3'
must "broker 0 leads again" tool leader-election --election-type preferred --all-topic-partitions
check "leaders and followers move there" move_to stream "$second"
check "and leave nothing behind" await 30 lacks stream ls "$first"
plan moves /elsewhere
check "an unknown directory is refused" refuses "broker 0 has only $first, $second"

plan moves "$second"
must "a slow move begins" shows 'started moving log directory' move --execute --replica-alter-log-dirs-throttle 100
check "--verify says so, and keeps the throttle" eval 'shows "moves-0-0 is still in progress" move --verify && lacks Clearing move --verify'
check "log-dirs shows the copy" shows '"moves-0","size":[0-9]+,"offsetLag":[1-9][0-9]*,"isFuture":true' tool log-dirs --describe
check "so do the metrics" shows '^skiff_log_dir_move_left_bytes [1-9]' metrics
must "the node is killed and started" eval 'cluster kill 0 && cluster restart 0'
check "the move begins again" await 60 shows '^skiff_log_dir_moves 1' metrics
must "the node is in sync" eval 'has_all moves && ask await-isr 3'
check "--cancel removes the copy" eval 'move --cancel && await 30 lacks moves ls "$second"'

must "the first directory is cordoned" tool configs --alter --entity-type brokers --entity-name 0 --add-config "cordoned.log.dirs=$first"
check "a replica leaves it" move_to moves "$second"
plan moves "$first"
check "and may not return" refuses cordoned

must "the node starts while the second directory cannot be used" eval 'cluster stop 0 && mv "$second" "$work/away" && touch "$second" && cluster restart 0'
check "the first one serves" has_all stays
check "the second one is offline" eval 'shows "^skiff_offline_replicas [1-9]" metrics && shows leader=-1 state moves'
must "the directory is back" eval 'cluster stop 0 && rm "$second" && mv "$work/away" "$second" && cluster restart 0'
check "with its records" has_all moves

must "it is replaced by an empty one" eval 'cluster kill 0 && rm -r "$second" && cluster restart 0'
check "the first one serves" has_all stays
check "replicas are refilled" eval 'await 60 shows stream-0 ls "$second" && ask await-isr 3'
check "a lost one without another copy does not lead" shows leader=-1 state moves
check "nothing of the stream is lost, doubled or reordered" client_finish
