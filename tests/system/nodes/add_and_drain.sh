#!/usr/bin/env bash
# The life of a fourth broker, under a verified producer: it joins and gets its share, is drained while the command is interrupted and the
# active controller is killed, and is removed. Then another node loses its disk.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

check "a word that is no id is refused" fails_with 2 "'three' is not a node id" "$program" node drain three
check "and so is a throttle of 0" fails_with 2 "positive number of bytes" "$program" node drain 3 --throttle 0

configure_roles 4 3 0
for i in 0 1 2 3; do configure_node $i balancer.delay.ms=0 offsets.topic.num.partitions=4; done
must "three nodes start" start_nodes 0 1 2
must "a topic with records" make_topic bulk 8 3 500
must "a topic that an operator places" make_topic placed 1 3 800
must "on brokers 2, 1 and 0" ask_node 0 reassign placed 0 2 1 0
bulk=$(checksum_of bulk)
client_start "$bootstrap" stream --partitions 4 --rate 200 --lines 1000
must "records stream" ask await-acks
version=$("$program" --version | cut -d' ' -f2)
check "the list has each node's version and load" listed "[(x['version'], x['voter'], x['bytes'] > 4800000) for x in n.values()] == [('$version', True, True)] * 3"
check "a drain that would lower the replication factor is refused" fails_with 1 "replication factor 3.*Nothing was changed" node drain 2
check "and one of an unknown node" fails_with 1 "has no node 7" node drain 7

must "a fourth broker starts" start_nodes 3
must "the balancer gives it its share" await 120 logged "broker 3 has its share"
check "of the bytes" listed "n[3]['bytes'] > 0.75 * sum(x['bytes'] for x in n.values()) / 4"
check "and of the leaders" await 60 listed "n[3]['leaders'] >= 3"
check "the operator's assignment stays" has_replicas placed 2,1,0

check "a dry run says what would move" shows "Broker 3: .* MiB to move away" node drain 3 --dry-run
check "and changes nothing" is_state 3 up
# At this rate the drain would take minutes.
timeout 120 "$program" node drain 3 --throttle 8K --json --bootstrap-server "$bootstrap" >"$work/events" &
drain=$! && background+=("$drain")
has_reports() { (($(grep -c '"progress"' "$work/events") >= 3)); }
must "a throttled drain reports its progress" await 60 has_reports
kill -INT "$drain" && wait "$drain"
check "with the time left" reported "$work/events" "events[0]['event'] == 'plan' and events[0]['seconds_left'] > 30"
check "and keeps to the throttle" reported "$work/events" "events[-1]['bytes_left'] > events[-1]['bytes_total'] / 2"
check "it goes on after Ctrl-C, and no partition counts as under-replicated" \
  listed "n[3]['state'] == 'draining' and cluster['under_replicated_partitions'] == 0"
must "a topic is created meanwhile" admin create late 8 3
check "without the drained broker" lacks 3 replicas_of late
check "which cannot be assigned by hand either" fails_with 1 "it is drained" ask_node 0 reassign placed 0 3 1 0

find_raft_leader
must "the active controller is killed" cluster kill "$leader"
must "and comes back" start_nodes "$leader"
must "the same command resumes, faster" shows "Node 3 is drained" node drain 3 --throttle 100M
check "the broker is empty" listed "(n[3]['state'], n[3]['replicas'], n[3]['leaders']) == ('drained', 0, 0)"
check "every partition has three replicas" has_factor bulk 3
check "the topic's settings show no trace" lacks 'throttled.replicas=.|skiff' admin configs bulk

remove_through_itself() { bootstrap=$(address_of 3) node remove 3 --yes; }
must "the broker is removed while it runs" shows "Node 3 is removed" remove_through_itself
check "it is told so" await 60 shows "was drained and removed" node_log 3
check "and is not listed" listed "list(n) == [0, 1, 2]"
check "the command may be repeated" shows "nothing to remove" node remove 3 --yes

must "all replicas are in sync" await 60 shows "under-replicated: 0" node list
must "node 1 dies" cluster kill 1
rm -rf "$work/cluster/1/data"
must "and starts with an empty disk" cluster restart 1
must "it is refilled" shows "Node 1 is complete" node replace 1
check "with all its records" listed "n[1]['bytes'] > 4800000 and cluster['under_replicated_partitions'] == 0"
same "the records at rest are what they were" "$bulk" "$(checksum_of bulk)"
check "of the stream nothing is lost, doubled or reordered" client_finish
