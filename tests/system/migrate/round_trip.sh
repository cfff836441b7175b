#!/usr/bin/env bash
# Without Kafka: a cluster is exported and adopted again. Nodes 0 and 1 are only controllers, 3 and 4 only brokers.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

refuses() { # NAME REGEX COMMAND NODE [ARGUMENT...]
  local before text
  before=$(find "$work/cluster/$4" -type f ! -name .lock -exec cksum {} + | sort)
  text=$("$ours" "$3" --config "$(config_of "$4")" "${@:5}" 2>&1; echo "status $?")
  [[ $before == "$(find "$work/cluster/$4" -type f ! -name .lock -exec cksum {} + | sort)" ]] || text="files have changed"
  matches "$1" "$2.*nothing was changed.status 1$" "$text"
}
# refuses_with NAME REGEX CHANGE: adopt on node 3, whose files CHANGE has harmed.
refuses_with() {
  cp -a "$work/cluster/3" "$work/kept"
  (cd "$work/cluster/3" && eval "$3")
  refuses "$1" "$2" adopt 3 "$work"/*.handover
  rm -r "$work/cluster/3" && mv "$work/kept" "$work/cluster/3"
}

configure_roles 5 3 2
first_broker=2
configure_extras
must "Skiff starts" start_as "$ours" 3
begin_cluster first
matches "a running node is left alone" "a node runs there" "$("$ours" export-kafka --config "$(config_of 0)" --dry-run 2>&1)"

must "a transaction is aborted" leave_transaction_open $((++transfer_runs)) 2>/dev/null
must "a controller stops early" stop_nodes 0
must "so it misses a topic" "$tools/admin" "$bootstrap" create late 1 3 disk.priority=low
must "and a broker misses its records" eval 'stop_nodes 4 && write_numbers late'
must "all that is noted" eval 'describe_cluster first >"$work/remembered"'
must "the others stop" eval 'stop_nodes 3 && stop_nodes 2 && stop_nodes 1'

refuses "one node cannot decide alone" "another controller may have newer metadata" export-kafka 1
must "the controllers save their files" save_files export-kafka 0 1 2
check "what Kafka lacks is named" shows "disk.priority=low of late is left out" "$ours" export-kafka --config "$(config_of 1)" --dry-run
same "only their owner can read them" 600 "$(stat -c %a "$work/0.handover")"
seal=$(find "$work/cluster/3" -name '*.seal' | head -n 1)
mv "$seal" "$work/seal"
refuses "an index of aborts that is still to be made again" "txnindex may be incomplete" export-kafka 3 "$work"/*.handover
mv "$work/seal" "$seal"
refuses "a minority is not enough" "not from a majority of the 3 voters" export-kafka 3 "$work/0.handover"
refuses "nor one file twice" "two of the files are from node 1" export-kafka 3 "$work"/{1,1}.handover
head -c 100 "$work/1.handover" >"$work/cut"
refuses "a damaged file is found" "cut is damaged" export-kafka 3 "$work/cut" "$work/2.handover"
cp "$work/1.handover" "$work/exported"
hand_over export-kafka 0 1 2
prints_nothing "nothing of Skiff's is left" find "$work"/cluster/*/data* -name 'skiff.*' -o -name controller -o -name '*.seal' -o -name 'journal-*'
check "Skiff does not start by mistake" shows "take them over with .skiff adopt" eval '! "$ours" server --config "$(config_of 3)"'
refuses "it is not done twice" "this was done already" export-kafka 3 "$work"/*.handover

must "the controllers save their files again" save_files adopt 0 1 2
refuses "a file of the other direction" "not written by .skiff adopt --save" adopt 3 "$work/exported"
refuses_with "a stop that was not clean" "data-2 was not closed cleanly" 'rm data-2/.kafka_cleanshutdown'
refuses_with "an older copy of a directory" "closed in broker epoch 0, but" 'sed -i "s/Epoch.:[0-9]*/Epoch\":0/" data/.kafka_cleanshutdown'
refuses_with "a directory that the config lacks" "which is not in log.dirs" 'sed -i "s/^\(log.dirs=.*\),.*/\1/" server.properties'
refuses_with "a partition that is gone" "first-1 had records up to offset [0-9]+, and is gone" 'rm -r data*/first-1'
refuses_with "one without its topic id" "first-1 has no topic id" 'rm data*/first-1/partition.metadata'
refuses_with "a move between directories" "being moved between directories" 'mkdir data/first-1.0123-future'
refuses_with "half a compaction" "left from a compaction" 'cd data*/first-1 && touch 00000000000000000000.log.swap'
refuses_with "records of Kafka 0.10" "from before Kafka 0.11" 'printf "\1" | dd of="$(echo data*/first-1/*.log)" bs=1 seek=16 conv=notrunc status=none'
refuses_with "another cluster" "belongs to cluster other" 'sed -i "s/^cluster.id=.*/cluster.id=other/" data/meta.properties'
refuses_with "a broker of ZooKeeper" "must move to KRaft first" 'sed -i "s/^version=1/version=0/" data/meta.properties && rm -r data/__cluster_metadata-0'

# A folder in place of its temporary file makes a write fail in the middle.
mkdir "$work/cluster/3/data-2/meta.properties.tmp"
check "a failed write says what to do" shows "run the same command again" eval '! give_files adopt 3'
check "the node does not start meanwhile" shows "skiff adopt. has not finished" eval '! "$ours" server --config "$(config_of 3)"'
refuses "nor does it go back" "skiff adopt. was interrupted" export-kafka 3 "$work"/*.handover
rmdir "$work/cluster/3/data-2/meta.properties.tmp"
rm "$work/cluster/3/data/.kafka_cleanshutdown" # as a Kafka does that tries to start
must "the nodes are adopted, in any order of the files" eval '"$ours" adopt --config "$(config_of 0)" "$work"/{2,0,1}.handover && give_files adopt 1 2 4'
must "one of them with fewer files" "$ours" adopt --config "$(config_of 3)" "$work"/{1,2}.handover
mv "$work"/cluster/2/data/{adopted,adopting}-from-kafka
must "a second run ends one that was interrupted in its last step" give_files adopt 2

must "the controllers start, and the broker that lacks records" eval 'cluster restart 0 && cluster restart 1 && cluster restart 4'
check "it does not lead them" await 60 eval '"$probe" topic "$(address_of 4)" late | grep "leader=-1"'
must "the node with other files starts" cluster restart 3
check "it does not join" await 60 shows "generation 1 of the quorum, this node of 1" node_log 3
must "its metadata is removed" eval 'cluster kill 3 && rm -r "$work/cluster/3/data/controller"'
must "all start" start_as "$ours" 3
check_cluster Skiff first
same "the topic that one controller missed is whole" 3000 "$(kcat -b "$bootstrap" -C -t late -e -q | wc -l)"
same "the three controllers vote" 3 "$(tool quorum status | grep -cE ' (leader|voter) ')"
check "no acknowledged record is lost, doubled or out of order" client_finish
