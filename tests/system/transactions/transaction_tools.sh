#!/usr/bin/env bash
# `skiff transactions`, and what the console tools and dump-log do with transactions.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
command -v python3 >/dev/null || skip_all "python3 is not installed"

tool() { "$tools/skiff" "$1" --bootstrap-server "$bootstrap" "${@:2}"; }
says() { matches "$1" "$2" "$({ tool "${@:3}" 2>&1 </dev/null; echo "status $?"; } | tr -s ' \t\n' ' ')"; } # NAME REGEX TOOL ARGUMENT...
transact() { "$root/tests/compat/wire_transact.py" "$bootstrap" t "$@"; }
first() { tool console-consumer --from-beginning --timeout-ms 60000 --max-messages "$@" 2>/dev/null | paste -sd' '; } # COUNT ARGUMENT...
at=(--topic t --partition 0)
hanging=(transactions find-hanging --max-transaction-timeout 0)

start_cluster 2 --set transaction.state.log.num.partitions=2 --set offsets.topic.num.partitions=1
must "a topic" tool topics --create --topic t --replica-assignment 1
says "a new cluster has no ids" '^TransactionalId Coordinator ProducerId TransactionState status 0' transactions list
must "verification is switched off" tool configs --alter --broker-defaults --add-config transaction.partition.verification.enable=false
must "transactions of all kinds" eval 'transact busy commit abort open && transact lost hang && transact last commit'

same "list asks every broker" "busy last lost" "$(tool transactions list | awk 'NR > 1 { print $1 }' | sort | xargs)"
says "and takes a pattern" 'State busy [01] [0-9]+ Ongoing status 0' transactions list --transactional-id-pattern 'b\w+'
says "but no wrong one" 'regular expression.* status 1' transactions list --transactional-id-pattern '('
says "describe" '"state":"Ongoing","timeout_ms":900000,.*"partitions":\["t-0"\]' transactions describe --transactional-id busy --json
says "describe without a transaction" ' Empty 900000 None None status 0' transactions describe --transactional-id lost
says "describe-producers" '"last_sequence":2,"last_timestamp":[0-9]+,"start_offset":4' transactions describe-producers "${at[@]}" --json
says "a broker without the partition" 'broker 0 has no replica of t-0 status 1' transactions describe-producers "${at[@]}" --broker-id 0
says "a partition that is not there" 'no partition 1: its last is 0 status 1' transactions describe-producers --topic t --partition 1
says "a young transaction is passed over" '\(min\) status 0' transactions find-hanging --broker-id 1
says "only the lost one hangs" '\(min\) t 0 [0-9]+ 0 -1 5 [0-9]+ [0-9]+ status 0' "${hanging[@]}"

says "abort leaves a live transaction alone" 'does not hang.*--transactional-id busy status 1' transactions abort "${at[@]}" --start-offset 4
says "abort needs the right offset" 'no open transaction begins at offset 3.* status 1' transactions abort "${at[@]}" --start-offset 3
says "or the whole producer" 'give all of .* status 1' transactions abort "${at[@]}" --producer-id 1
says "abort ends the hanging one" 'status 0' transactions abort "${at[@]}" --start-offset 5
says "nothing hangs any more" '\(min\) status 0' "${hanging[@]}" --topic t
says "a mistyped id is not terminated" 'bussy: .* status 1' transactions forceTerminateTransaction --transactionalId bussy
says "the live one is" 'status 0' transactions forceTerminateTransaction --transactionalId busy
same "read_committed gets past both" "commit commit" "$(first 2 --topic t --isolation-level read_committed)"
same "the default is to read all" "commit abort open hang commit" "$(first 5 --topic t)"

check "dump-log decodes the transaction log" shows '"transactionalId":"busy".*"transactionStatus":1,"transactionPartitions":\[\{"topic":"t"' \
  "$tools/skiff" dump-log --transaction-log-decoder --files "$(find "$work/cluster" -path '*/__transaction_state-*.log' | paste -sd,)"
matches "so does the console consumer" '^\{"key":\{"type":0,"data":\{"transactionalId":' \
  "$(first 1 --topic __transaction_state --formatter TransactionLogMessageFormatter)"
must "a member of the consumer protocol" python3 -B - "$bootstrap" <<'END'
import sys
from wire_peer import Peer, ask_any
peers = [Peer(address) for address in sys.argv[1].split(",")]
ask_any(peers, "FindCoordinator", 3, {"Key": "g"})
ask_any(peers, "ConsumerGroupHeartbeat", 1, {"GroupId": "g", "MemberId": "m", "RebalanceTimeoutMs": 60000, "SubscribedTopicNames": ["t"], "TopicPartitions": []})
END
groups=$("$tools/skiff" dump-log --offsets-decoder --files "$work"/cluster/0/data/__consumer_offsets-0/*.log)
matches "dump-log decodes its records" '"type":"5".*"subscribedTopicNames":\["t"\].*"type":"8".*"assignedPartitions"' "$groups"
check "all of them" lacks skipping echo "$groups"

load=(producer-perf-test --topic load --num-records 5)
must "a topic for load" tool topics --create --topic load --config max.message.bytes=1000
says "a failed record aborts its transaction" 'aborted; 0 records were committed.* status 1' "${load[@]}" --record-size 2000 --transactional-id perf
says "the performance test commits" '5 records sent.* status 0' "${load[@]}" --payload-monotonic --throughput 50 --transaction-duration-ms 1
same "all its records" "0 1 2 3 4" "$(first 5 --topic load --isolation-level read_committed)"
check "under an id of its own" await 30 shows '^performance-producer-.*CompleteCommit' tool transactions list
says "the console producer takes no id" 'begins no transactions.* status 1' console-producer --topic t --command-property transactional.id=x
