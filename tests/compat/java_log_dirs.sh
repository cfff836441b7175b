#!/usr/bin/env bash
# Apache Kafka's kafka-reassign-partitions and kafka-log-dirs move a replica between directories. Skiff's tools must print the same.
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"
command -v kcat >/dev/null || skip_all "kcat is missing"

theirs() { "$root/tests/compat/kafka-tool.sh" "kafka-$1" --bootstrap-server "$bootstrap" "${@:2}" 2>&1; }
ours() { "$tools/skiff" "$1" --bootstrap-server "$bootstrap" "${@:2}" 2>&1; }
move() { "$1" reassign-partitions --reassignment-json-file "$work/plan.json" "${@:2}"; } # ours|theirs OPTION...
plan() { echo "{\"version\":1,\"partitions\":[{\"topic\":\"t\",\"partition\":0,\"replicas\":[$1],\"log_dirs\":[\"$work/second$1\"]}]}" >"$work/plan.json"; }

must "two nodes are configured" cluster configure --nodes 2 --port 0
bootstrap=$(cluster bootstrap)
for i in 0 1; do
  sed -i "s|^log.dirs=.*|&,$work/second$i|" "$work/cluster/$i/server.properties"
  must "node $i starts with two directories" cluster restart "$i"
done
must "they are ready" await 60 "$probe" ready 2 ${bootstrap//,/ }
must "a topic" ours topics --create --topic t --replica-assignment 0
must "with records" eval 'seq 20000 | kcat -q -b "$bootstrap" -P -t t -X enable.idempotence=true'

plan 0
began=$(move ours --execute --replica-alter-log-dirs-throttle 100)
cancelled=$(move ours --cancel --preserve-throttles)
same "a slow move begins" "$began" "$(move theirs --execute --replica-alter-log-dirs-throttle 100)"
matches "kafka-log-dirs shows the copy" '"offsetLag":[1-9][0-9]*,"isFuture":true' "$(theirs log-dirs --describe)"
same "it is in progress" "$(move ours --verify)" "$(move theirs --verify)"
same "it is cancelled" "$cancelled" "$(move theirs --cancel --preserve-throttles)"
check "and the copy goes" await 30 lacks '^t-0' ls "$work/second0"

plan 1
matches "the replica is sent to a directory of another broker" 'Successfully started moving log directory' "$(move theirs --execute)"
check "it arrives" await 60 shows '"completed"' move ours --verify --json
matches "Kafka's tool agrees" 'replica t-0-1 completed successfully' "$(move theirs --verify)"
check "with all records" cmp <(seq 20000) <(kcat -q -b "$bootstrap" -C -e -t t -X fetch.wait.max.ms=10)
