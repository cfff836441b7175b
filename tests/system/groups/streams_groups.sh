#!/usr/bin/env bash
# A streams group on three nodes with two shards each: its internal topics are created, its coordinator is killed, and Skiff's tools show
# and handle it.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own features and tools"
for program in python3 curl; do command -v $program >/dev/null || skip_all "$program is not installed"; done

run() { "$tools/skiff" "$1" --bootstrap-server "$bootstrap" "${@:2}" 2>&1; }
groups() { run consumer-groups "$@"; }
describe() { groups --describe --group counting "$@"; }
member() { python3 "$root/tests/support/streams_member.py" "$bootstrap" "$@"; }
coordinator() { describe --state | sed -n 's/.*(\([0-9]\)).*/\1/p'; }
page() { curl -fsS --noproxy '*' "http://$(http_of "$(coordinator)")/$1"; }

switching_on() {
  matches "without the feature the cluster refuses" '^35 ' "$(member refusal a)"
  must "the feature is raised" run features upgrade --feature streams.version=1
  check "a topology must not read Kafka's own topics" await 30 shows '^130 .*__consumer_offsets' member refusal a counting __consumer_offsets
  matches "nor have a bad name" '^130 Topic names a/b are not valid' "$(member refusal a counting a/b)"
  must "the group gets settings" run configs --alter --entity-type groups --entity-name counting \
    --add-config streams.num.standby.replicas=1,streams.initial.rebalance.delay.ms=0,streams.assignment.interval.ms=0
}

creating_topics() {
  check "a member is told which topics are missing" await 30 shows '^1 Source topics names, words are missing' member statuses a
  check "the group is not ready" shows 'counting +Streams +NotReady' groups --list --type streams --state NotReady
  must "they are created" eval 'run topics --create --topic words --partitions 4 && run topics --create --topic names --partitions 2'
  check "a member is told why an internal topic cannot be created" \
    await 30 shows '^3 .*; Creation failed: counting-changelog \(.*factor' member statuses x other words 5
  must "two members share the tasks" member settle b
  tasks=$(<"$work/output")
  same "each has half of each subtopology, and two standbys" 2 "$(grep -cE '^[ab] 0_. 0_. 1_. 1_. / 1_. 1_.$' <<<"$tasks")"
  check "the changelog is as the topology says" shows 'PartitionCount: 4.*ReplicationFactor: 3.*cleanup.policy=compact' \
    run topics --describe --topic counting-changelog
}

showing() {
  must "a member commits" member commit 0
  check "consumer-groups shows who reads a partition" shows '^counting +words +0 +0 +0 +0 +[ab] ' describe
  check "and no partition that a topic lacks" lacks '^counting +names +[23] ' describe
  check "and why the group rebalanced" shows 'a member joined \(b\)' describe --verbose
  check "the metrics count it" shows '^skiff_streams_groups\{state="Stable"\} 1$' page metrics
  check "the dashboard has its partitions" shows 'counting-repartition' page groups/counting
  matches "its offsets are not reset while it runs" 'Stable \(members: 2\)' \
    "$(groups --reset-offsets --group counting --topic words --to-earliest --execute)"
}

failing_over() {
  local node
  node=$(coordinator)
  must "its coordinator is killed" cluster kill "$node"
  same "the next one knows the tasks" "$tasks" "$(member settle)"
  must "one member leaves" member leave a
  same "the other one gets all" "b 0_0 0_1 0_2 0_3 1_0 1_1 1_2 1_3 /" "$(member settle)"
  check "dump-log shows the topology" shows '"type":"23".*"sourceTopics":\["names","words"\]' "$tools/skiff" dump-log --offsets-decoder \
    --files "$(find "$work/cluster/$node/data" -path '*/__consumer_offsets-0/*.log')"
  must "the node is started again" cluster restart "$node" --wait
}

ending() {
  must "a backup is made" run backup "$work/backup" --topic words
  matches "a group with members is not deleted" 'has members' "$(groups --delete --group counting)"
  must "the last member leaves" member leave b
  must "the group is deleted" groups --delete --group counting
  must "and its input" run topics --delete --topic words
  must "the backup is restored" run restore "$work/backup"
  must "a member joins" member settle c
  check "it finds the offset" shows '^counting +words +0 +0 +0 +0 +c ' describe
}

start_cluster 3 --set offsets.topic.num.partitions=1 --set initial.features=streams.version=0 --set num.shards=2 \
  --set admin.http.listener=127.0.0.1:0 --set auto.leader.rebalance.enable=false \
  --set group.streams.min.heartbeat.interval.ms=200 --set group.streams.heartbeat.interval.ms=200
switching_on
creating_topics
showing
failing_over
ending
