#!/usr/bin/env bash
# What an admin does to a share group reaches the leader of its partition.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own promises"
command -v python3 >/dev/null || skip_all "python3 is not installed"

member() { python3 "$root/tests/system/share/share_member.py" "$bootstrap" "$@"; }

start_cluster 1 --set log.retention.ms=-1 --set offsets.topic.num.partitions=1 --set share.coordinator.state.topic.num.partitions=1 \
  --set errors.deadletterqueue.required=false
same "a group that was deleted and made again begins at its new offset" "0 1 2 3 4 5" "$(member made_anew 0)"
same "also if the old one had the same start" "0 1 2 3 4 5" "$(member made_anew 1)"
same "or if a member of the old one accepts its records late" "0 1 2 3 4 5" "$(member accepted_late)"
matches "a dead-letter topic that could never be created is refused" "Topic name is invalid" \
  "$("$tools/skiff" configs --bootstrap-server "$bootstrap" --alter --group workers --add-config errors.deadletterqueue.topic.name=dlq.a/b 2>&1)"
check "a missing dead-letter topic does not hold the group up where letters are optional" member rejected dlq.missing
check "the log names the records without a dead letter" await 10 grep -q "gives up offsets 0-3 .* there is no such topic" "$work/cluster/0/log"
check "delayed records are deleted" member deleted_while_delayed
check "which the log reports" await 10 grep -q "has missed 4 offsets .* above the longest delay" "$work/cluster/0/log"
