#!/usr/bin/env bash
# Apache Kafka's DumpLogSegments decodes what our coordinators store for Kafka's Java clients: transactions of version 2, their offsets,
# a group of the consumer protocol, and a streams group. `skiff dump-log` prints the same.
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
act_like_kafka
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"

decode() { # TOPIC DECODER
  local arguments=("$2" --files "$work/cluster/0/data/$1-0/00000000000000000000.log")
  "$root/tests/compat/kafka-tool.sh" kafka-dump-log "${arguments[@]}" >"$work/theirs" 2>&1
  same "Kafka reads $1" 0 $?
  prints_nothing "it decodes every record" \
    matching -vE '^(Dumping|Log starting offset:|baseOffset: .* isvalid: true|\| offset: .*(endTxnMarker: |key: \{.* payload: (\{.*"data":\{|<DELETE>)))' "$work/theirs"
  # Kafka 4.3 does not know the tag of lastProducerEpoch and passes over it.
  check "dump-log prints the same" diff "$work/theirs" <("$tools/skiff" dump-log "${arguments[@]}" | sed 's/,"lastProducerEpoch":[0-9]*//')
}
holds() { check "it finds $1" grep -qE -- "$2" "$work/theirs"; } # WHAT REGEX

start_cluster 1 --set transaction.state.log.num.partitions=1 --set offsets.topic.num.partitions=1 --set group.streams.num.standby.replicas=1
must "a topic" "$tools/skiff" topics --bootstrap-server "$bootstrap" --create --topic events --partitions 2
must "a member commits offsets in transactions" kafka_java -XX:TieredStopAtLevel=1 "$root/tests/compat/CoordinatorLogs.java" "$bootstrap"
must "the last one is complete" await 30 shows CompleteCommit "$tools/skiff" transactions --bootstrap-server "$bootstrap" list
must "a streams group has its inputs" eval '"$tools/admin" "$bootstrap" create words 4 1 && "$tools/admin" "$bootstrap" create names 2 1'
must "and its members get tasks" python3 "$root/tests/support/streams_member.py" "$bootstrap" settle a b
must "the node stops" cluster stop

decode __transaction_state --transaction-log-decoder
same "an abort and a commit go through their states, and each raises the epoch" "0:0 0:1 1:3 1:5 1:1 2:2 2:4" \
  "$(sed -nE 's/.*"producerEpoch":([0-9]+).*"transactionStatus":([0-9]).*/\1:\2/p' "$work/theirs" | uniq | xargs)"
holds "the partitions and the version" '"transactionalId":"copy".*"topic":"events","partitionIds":\[1\].*"clientTransactionVersion":2'

decode __consumer_offsets --offsets-decoder
holds "the group's epoch" '"type":"3".*"groupId":"readers".*"epoch":[1-9]'
holds "the member" '"type":"5".*"subscribedTopicRegex":"ev\.\*"'
holds "the topics of its expression" '"type":"16".*"topics":\["events"\]'
holds "the target's epoch" '"type":"6".*"assignmentEpoch":[1-9]'
holds "the member's target" '"type":"7".*"partitions":\[0,1\]'
holds "what the member has" '"type":"8".*"assignedPartitions":.*"partitions":\[0,1\]'
holds "that it left" '"type":"5".*<DELETE>'
holds "the topology" '"type":"23".*"stateChangelogTopics":\[\{"name":"counting-changelog"'
holds "that it is ready" '"type":"17".*"validatedTopologyEpoch":0.*"num.standby.replicas","value":"1"'
holds "a stream thread" '"type":"19".*"processId":"a","userEndpoint":\{"host":"a","port":80\}'
holds "the epoch of the threads' targets" '"type":"20".*"assignmentEpoch":[1-9]'
holds "a thread's target" '"type":"21".*"standbyTasks":\[\{"subtopologyId":"1"'
holds "its tasks" '"type":"22".*"state":1,"activeTasks":\[\{"subtopologyId":"0".*"assignmentEpochs"'
same "each offset is followed by its marker" "41 ABORT 42 COMMIT" \
  "$(sed -nE 's/.*("offset":|endTxnMarker: )([0-9A-Z]+).*/\2/p' "$work/theirs" | xargs)"
