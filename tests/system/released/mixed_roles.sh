#!/usr/bin/env bash
# An upgrade from the last release, the way back and the upgrade again, with controllers (0 to 2) and brokers (3 to 5) in processes of their
# own. First the controllers are upgraded before the brokers, then after them. A verified producer and a group of two work all the time.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/system/released/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the other version is Skiff's"
command -v kcat >/dev/null || skip_all "kcat is not installed"
build_released "$last_release" || skip_all "$why_not"
declare -A programs=([old]=$released [new]=$skiff)
skiff=$released

# ---- nodes -----------------------------------------------------------------------------------------------------------
tool() { "${programs[new]}" "$@" --bootstrap-server "$bootstrap"; }
runs_version() { tool node list | grep -E "^$1 " | grep -F " $("${programs[$2]}" --version | cut -d' ' -f2) "; } # NODE old|new
is_whole() { shows '"active_controller":[0-9]+,"under_replicated_partitions":0,"offline_partitions":0' tool node list --json; }
start_as() { sed -i "s|^server=.*|server=${programs[$2]}|" "$work/cluster/cluster" && cluster restart "$1"; } # NODE old|new
replace_node() { cluster stop "$1" && start_as "$@" && await 60 runs_version "$@" && await 60 is_whole && clients_go_on; }
swap_to() { # old|new NODE...
  local node
  for node in "${@:2}"; do must "node $node becomes $1; producer and group go on" replace_node "$node" "$1"; done
}
start_old_cluster() { # NODES VOTERS FIRST-BROKER
  local node
  configure_roles "$@"
  for ((node = 0; node < $1; node++)); do
    printf '%s\n' offsets.topic.num.partitions=3 group.initial.rebalance.delay.ms=500 >>"$work/cluster/$node/server.properties"
    start_as "$node" old
  done
  must "a cluster of the release is ready" await 60 "$probe" ready 3 ${bootstrap//,/ }
}

# ---- clients ---------------------------------------------------------------------------------------------------------
committed() { "$tools/group-watch" offsets "$bootstrap" readers | awk '{ n += $3 } END { print n + 0 }'; }
has_committed() { (($(committed) >= $1)); }
clients_go_on() { ask await-acks && await 60 has_committed $(($(committed) + 1)); }
is_assigned() { [[ $(grep rebalanced "$work/said.$1" | tail -n 1) == *"assigned: stream"* ]]; }
is_sharing() { is_assigned 0 && is_assigned 1; }
rebalances() { cat "$work"/said.[01] | grep -c rebalanced; }

start_clients() { # [OPTION OF THE PRODUCER]...
  local member
  client_start "$bootstrap" stream --rate 500 --lines 2000 "$@"
  must "records stream" ask await-acks
  for member in 0 1; do
    kcat -E -u -b "$bootstrap" -G readers -X auto.offset.reset=earliest -X auto.commit.interval.ms=100 -X heartbeat.interval.ms=300 \
      -X reconnect.backoff.max.ms=300 -X fetch.error.backoff.ms=100 -f '%p %o %k %s\n' stream >"$work/read.$member" 2>"$work/said.$member" &
    members[member]=$!
    background+=("$!")
  done
  must "two members share the partitions" await 60 is_sharing
  must "and commit" clients_go_on
  settled=$(rebalances)
  for member in 0 1; do read_before[member]=$(wc -l <"$work/read.$member"); done
  "$tools/group-watch" follow "$bootstrap" readers >"$work/watch" 2>&1 &
  watcher=$!
  background+=("$watcher")
}

# Counts the records that did not follow their predecessor, since the group has formed.
steps_out_of_line() { awk -v from="${read_before[$1]}" 'NR > from { n += ($1 in last) && $2 != last[$1] + 1; last[$1] = $2 } END { print n + 0 }' "$work/read.$1"; }

finish_clients() {
  check "producer: no error; nothing is lost, doubled or reordered" client_finish && sed 's/^ */# /' "$work/output"
  kcat -q -b "$bootstrap" -C -e -t stream -f '%p %o %k %s\n' | sort >"$work/all"
  check "group: all $(wc -l <"$work/all") records are committed" await 60 has_committed "$(wc -l <"$work/all")"
  check "group: it has read every one" cmp "$work/all" <(sort -u "$work"/read.[01])
  same "group: once and in order" "0 0" "$(steps_out_of_line 0) $(steps_out_of_line 1)"
  same "group: without a rebalance" "$settled" "$(rebalances)"
  prints_nothing "group: no error, apart from connections to the node that was restarting" \
    matching -hvE 'rebalanced|Waiting for group|Reached end|\|FAIL\||Broker transport failure|brokers are down' "$work"/said.[01]
  kill -KILL "${members[@]}" # after SIGTERM kcat would wait for ever for a cluster that is gone
  kill "$watcher"
  check "group: no committed offset went back" wait "$watcher" || cat "$work/watch"
}

start_old_cluster 6 3 3
start_clients
swap_to new 0 1 2 3 4 5
swap_to old 0 1 2 3 4 5
swap_to new 3 4 5 0 1 2
finish_clients
