#!/usr/bin/env bash
# `helm test`: the cluster is healthy with all its brokers, and a new topic returns a record from each partition.
. "${0%/*}/hook.sh"
topic=helm-test-$EPOCHSECONDS

write_configs 0
skiff health
has_wanted_brokers || fail "the brokers that are up are $(running_brokers | xargs), but the release has $(pod_ids "$REPLICAS" | xargs)"
has_current_passwords
skiff topics --create --topic "$topic" --partitions "$REPLICAS"
trap 'skiff topic delete --yes "$topic"' EXIT
for ((partition = 0; partition < REPLICAS; partition++)); do skiff produce "$topic" --partition "$partition" "$partition"; done
records=$(skiff consume "$topic" --exit-at-end | sort -n | xargs)
[[ $records == "$(seq 0 $((REPLICAS - 1)) | xargs)" ]] ||
  fail "one record was written to each of $REPLICAS partitions, but these came back: $records"
echo "Each of $REPLICAS partitions has returned its record."
