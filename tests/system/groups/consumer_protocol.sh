#!/usr/bin/env bash
# A group of the consumer protocol on three nodes: kcat's classic group migrates there and back, the coordinator is killed in between, and
# Skiff's tools show and handle the group.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own features and tools"
for program in kcat python3 curl; do command -v $program >/dev/null || skip_all "$program is not installed"; done

run() { "$tools/skiff" "$1" --bootstrap-server "$bootstrap" "${@:2}" 2>&1; }
groups() { run consumer-groups "$@"; }
describe() { groups --describe --group readers "$@"; }
member() { python3 "$root/tests/system/groups/consumer_member.py" "$bootstrap" "$@"; }
settle() { read -r epoch interval < <(member settle "$@"); } # EPOCH PARTITIONS
coordinator() { describe --state | sed -n 's/.*(\([0-9]\)).*/\1/p'; }
page() { curl -fsS --noproxy '*' "http://$(http_of "$(coordinator)")/$1"; }

switching_on() {
  matches "without the feature the cluster refuses" '^35 ' "$(member refusal)"
  must "the feature is raised" run features upgrade --feature group.version=1
  must "a topic" run topics --create --topic events --partitions 4
  must "the group gets settings" run configs --alter --entity-type groups --entity-name readers \
    --add-config consumer.heartbeat.interval.ms=7000,consumer.assignment.interval.ms=0
}

upgrading() {
  kcat -q -E -b "$bootstrap" -X heartbeat.interval.ms=100 -X partition.assignment.strategy=cooperative-sticky -G readers events >/dev/null 2>&1 &
  classic=$!
  background=("$classic")
  must "a classic member has all partitions" await 60 shows 'events:0,1,2,3' describe --members --verbose
  must "a new member gets half of them" settle 0 2
  same "it is told the group's heartbeat interval" 7000 "$interval"
  must "it commits" member commit "$epoch"
}

showing() {
  check "the list has the group's type" shows 'readers +Consumer' groups --list --type
  check "its state has the assignor and the epochs" shows "uniform +Stable +$epoch +$epoch +2" describe --state --verbose
  check "its members have targets" shows "modern .* $epoch +events:.,. +$epoch +events:.,. +true" describe --members --verbose
  check "its partitions have owners" shows 'readers +events +[0-3] .* modern' describe
  check "its rebalances have reasons" shows 'the subscribed topics or their partitions changed' describe --verbose
  check "the dashboard has the member" shows '"member": ?"modern"' page groups/readers
  check "the metrics have the group" shows 'skiff_consumer_groups.state="Stable". 1' page metrics
  matches "its offsets are not reset" 'is Stable .members: 2' "$(groups --reset-offsets --group readers --topic events --to-latest --execute)"
  must "a backup is made" run backup "$work/saved"
  same "descriptions of 160 MB are refused" 2 "$(member describe_too_much)"
}

failing_over() {
  local before=$epoch node
  node=$(coordinator)
  cluster kill "$node"
  must "the member goes on after the coordinator's death" settle "$epoch" 2
  same "in the same epoch" "$before" "$epoch"
  must "the node is back" cluster restart "$node" --wait
  must "the topic grows" run topics --alter --topic events --partitions 6
  must "the member gets its share" settle "$epoch" 3
}

downgrading() {
  must "the member leaves" member leave
  check "the group is classic again" shows 'readers +Classic' groups --list --type
  check "the classic member gets all partitions" await 90 shows 'events:0,1,2,3,4,5' describe --members --verbose
  check "the offset is still there" shows 'readers +events +0 +0 ' describe
  kill "$classic"
  wait "$classic"
  background=()
}

ending() {
  must "the new member comes back" settle 0 6
  must "the topic is deleted" run topics --delete --topic events
  must "the member loses its partitions" settle "$epoch" 0
  matches "a restore leaves a group with members alone" 'it has members' "$(run restore "$work/saved")"
  must "the member leaves again" member leave
  check "the empty group is deleted" groups --delete --group readers
  check "it is gone" lacks readers groups --list
}

# kcat sends its LeaveGroup once, so the coordinator must not move back at that moment.
start_cluster 3 --set initial.features=group.version=0 --set offsets.topic.num.partitions=1 --set group.initial.rebalance.delay.ms=0 \
  --set admin.http.listener=127.0.0.1:0 --set auto.leader.rebalance.enable=false
switching_on
upgrading
showing
failing_over
downgrading
ending
