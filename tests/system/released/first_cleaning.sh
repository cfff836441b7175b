#!/usr/bin/env bash
# A released node cannot read a compacted log. So nothing is cleaned before `skiff features upgrade`, and the coordinator keeps the offsets
# topic small as the release does. Afterwards the cleaner takes over, also for what the release wrote.
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"
. "$root/tests/system/compaction/keyed.sh"

become() { cluster "$1" 0 && start_as 0 "$2" && await 60 "$probe" ready 1 "$bootstrap"; } # stop|kill old|new
snapshots() { node_log 0 | grep -c '__consumer_offsets-0 is written again'; }

start_cluster 1 --set log.cleaner.backoff.ms=50 --set offsets.topic.num.partitions=1 --set offsets.topic.snapshot.min.bytes=20000
must "the release has a topic to be compacted" admin create table 1 1 cleanup.policy=compact "${eagerly[@]}"
must "with records in all codecs" fill_keyed table
must "and groups" eval 'admin commit still table 7 && admin commit gone table 8'
records_of table | tee "$work/all" | newest_of_keys >"$work/newest"

must "the node becomes new" become stop new
must "another such topic" admin create later 1 1 cleanup.policy=compact
check "gets a warning" await 30 shows 'WARN.*topic later .*skiff features upgrade' node_log 0
must "a group commits" admin commit busy table 300
check "the coordinator writes its state again" test "$(snapshots)" -gt 0
must "the node becomes old" become stop old
check "no record is gone" serves table "$work/all"
prints_nothing "no log has a mark of the cleaner" find "$work/cluster" -name 'compacted-*'

must "the node becomes new again" become stop new
must "the levels are raised" tool features upgrade
check "the release's records are cleaned" await_slowly serves table "$work/newest"
before=$(snapshots)
must "a group is deleted" tool consumer-groups --delete --group gone
must "the other one commits" admin commit busy table 301
check "the offsets topic is cleaned" await 60 shows '__consumer_offsets-0: compacted' node_log 0
same "and not written again" "$before" "$(snapshots)"
must "the node is killed" become kill new
same "the groups have their offsets" "7 301" "$(admin committed still table) $(admin committed busy table)"
check "the deleted one stays away" lacks gone tool consumer-groups --list
check "the cleaned topic is the same" serves table "$work/newest"
