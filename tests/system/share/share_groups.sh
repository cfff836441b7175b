#!/usr/bin/env bash
# Twelve members of a share group work on three partitions without a pause (tests/bench/load_share.c). The leader of a partition is killed,
# the group's coordinator, the coordinator of its states, then all nodes at once. Every record is accepted, and none is confirmed twice or
# delivered after its confirmation. No member loses its place in the group.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"

delivery_limit=10

group_goes_on() {
  local answer
  echo >&"$steps" && read -r answer <&"$answers" && [[ $answer == "done" ]] && return
  cat "$work/members.log"
  return 1
}
has_all_replicas() { # TOPIC
  local lines
  lines=$("$probe" topic "$(address_of 0)" "$1") && [[ -n $lines ]] && ! grep -qvE 'isr=[0-9],[0-9],[0-9]' <<<"$lines"
}
is_cluster_whole() { has_all_replicas jobs && has_all_replicas __consumer_offsets && has_all_replicas __share_group_state; }

kill_leader_of() { # TOPIC WHO-THAT-IS
  local node
  must "$2: all replicas are in sync" await 60 is_cluster_whole
  node=$(leader_of 0 "$1" 0)
  must "$2 is killed" cluster kill "$node"
  must "the group goes on without $2" group_goes_on
  must "$2 is started again" cluster restart "$node"
  must "the group goes on with $2" group_goes_on
}

start_cluster 3 --set log.retention.ms=-1 --set offsets.topic.num.partitions=1 --set share.coordinator.state.topic.num.partitions=1 \
  --set group.share.min.heartbeat.interval.ms=200 --set group.share.heartbeat.interval.ms=200 --set "group.share.delivery.count.limit=$delivery_limit"
must "a topic is created" "$tools/load" create "$(address_of 0)" jobs 3 3
must "the group begins at the first record" \
  "$tools/skiff" configs --bootstrap-server "$bootstrap" --alter --group workers --add-config share.auto.offset.reset=earliest

mkfifo "$work/steps" "$work/answers"
"$tools/load" share-check "$bootstrap" jobs workers 12 <"$work/steps" >"$work/answers" 2>"$work/members.log" &
members=$!
background+=("$members")
exec {steps}>"$work/steps" {answers}<"$work/answers"
trap '' PIPE # if the members have ended, group_goes_on says why

must "the members accept records" group_goes_on
kill_leader_of jobs "a partition's leader"
kill_leader_of __consumer_offsets "the group's coordinator"
kill_leader_of __share_group_state "the states' coordinator"
for node in 0 1 2; do cluster kill $node; done
for node in 0 1 2; do cluster restart $node; done
must "the group goes on after all nodes were killed" group_goes_on

echo . >&"$steps"
read -r records confirmed setbacks deliveries <&"$answers"
wait "$members"
same "every record is accepted, and none is confirmed twice" "0 " "$? $(<"$work/members.log")" || exit 1
echo "# $records records, $confirmed confirmed, $setbacks fetches failed, $deliveries deliveries at most"
check "the kills have hit fetches" test "$setbacks" -ge 12
check "records came again, and none often enough to be given up" test "$deliveries" -ge 2 -a "$deliveries" -lt "$delivery_limit"
