#!/usr/bin/env bash
# `skiff topic apply` changes what differs, says so, and changes nothing when a part of the request is refused.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"

apply() { "$tools/skiff" topic apply --bootstrap-server "$bootstrap" "$@" 2>&1; echo "status $?"; }
says() { matches "$1" "$2" "$(apply "${@:3}" | paste -sd' ')"; } # NAME REGEX ARGUMENT...
has_partitions() { [[ $("$probe" topic "$bootstrap" t | wc -l) == "$1" ]]; }

start_cluster 1
says "a dry run names the new topic" '^t: new, partitions 2, replication factor 1 status 0' t --partitions 2 --dry-run
says "the real run creates it" '^t: new, partitions 2, replication factor 1 status 0' t --partitions 2 retention.ms=5000
must "with two partitions" await 20 has_partitions 2
says "a second run is silent" '^status 0' t --partitions 2 --replication-factor 1 retention.ms=5000
says "so is one that names nothing" '^status 0' t

says "fewer partitions are refused" 'has 2 partitions and cannot shrink to 1 status 1' t --partitions 1 retention.ms=6000
says "more replicas are refused" 'has 1 of 3 replicas.* status 1' t --replication-factor 3 retention.ms=6000
says "a bad value is refused" 'INVALID_CONFIG.*retention.ms.* status 1' t --partitions 3 retention.ms=soon
says "a bad name is refused" 'INVALID_TOPIC.* status 1' 'a b'
says "a setting needs a value" 'SETTING=VALUE.* status 2' t retention.ms
says "and only one" 'given twice.* status 2' t retention.ms=1 retention.ms=2

changes='^t: retention.ms=6000 t: partitions from 2 to 3 status 0'
says "the refusals changed nothing, as a dry run shows" "$changes" t --partitions 3 retention.ms=6000 --dry-run
says "the real run makes the same changes" "$changes" t --partitions 3 retention.ms=6000
check "another client sees the partitions" await 20 has_partitions 3
check "and the setting" shows '^retention.ms=6000$' "$tools/admin" "$bootstrap" configs t
