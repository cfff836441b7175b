#!/usr/bin/env bash
# `skiff topic deleted`, `undelete` and `purge` on real nodes: records, offsets and settings come back.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"

run() { "$tools/skiff" "$1" --bootstrap-server "$bootstrap" "${@:2}"; }
topic() { run topic "$@" 2>&1; echo "status $?"; }
says() { matches "$1" "$2" "$(topic "${@:3}" | paste -sd' ')"; } # NAME REGEX ARGUMENT...
read_as() { run console-consumer --topic orders --group "$1" --from-beginning --max-messages "$2" --timeout-ms 20000 2>/dev/null | xargs; }
has_no_logs() { [[ -z $(find "$work/cluster" -name 'orders*') ]]; }

start_cluster 3 --set log.dir.priority.bytes=0 --set group.initial.rebalance.delay.ms=0 --set offsets.topic.num.partitions=1
says "nothing is kept at first" '^No deleted topic is kept. status 0' deleted
must "a topic" run topics --create --topic orders --partitions 1 --replication-factor 3 --config retention.ms=123456789
must "with records" run console-producer --topic orders < <(seq 5)
same "of which a group reads two" "1 2" "$(read_as readers 2)"

must "it is deleted" run topics --delete --topic orders
says "and listed" 'KEPT-UNTIL orders +[^ ]{22} +1 +complete +20.*status 0' deleted
id=$(run topic deleted | awk '$1 == "orders" { print $2 }')
must "its name is free" run topics --create --topic orders --partitions 2 --replication-factor 3
says "the newer topic is not replaced" 'already exists.* --as NAME.* status 1' undelete orders
must "that is deleted, too" run topics --delete --topic orders
says "two of one name need an id" '2 deleted topics have this name.* status 1' undelete orders
says "which must be one" 'is not a topic id.* status 2' undelete orders --id 7
says "an unknown name is refused" 'no deleted topic of this name is kept.* status 1' undelete other

says "the topic comes back" '^orders: undeleted, partitions 1 .*consumers that assign partitions .* status 0' undelete orders --id="$id"
check "with its settings" await 20 shows 'retention.ms=123456789' run topics --describe --topic orders
same "the group goes on where it was" "3 4 5" "$(read_as readers 3)"

says "the newer one is purged" 'orders: purged status 0' purge orders --yes
must "the older one is deleted again" run topics --delete --topic orders
says "and purged" 'orders: purged status 0' purge orders --yes
check "then their logs go" await 20 has_no_logs

must "a topic that is not kept" run topics --create --topic brief --config file.delete.delay.ms=0
says "its deletion says so beforehand" 'brief cannot be undeleted: no file.delete.delay.ms.* Deleted topic brief' delete brief --yes
must "a topic on one broker" run topics --create --topic lone --replica-assignment 2
says "its deletion has no warning" '^Deleted topic lone. status 0' delete lone --yes
must "a fourth broker, so that one can go" cluster add --wait
for verb in drain remove; do
  check "node $verb names it" shows 'cannot be undeleted without broker 2: lone' "$tools/skiff" node "$verb" 2 --dry-run -b "$bootstrap"
done

must "a topic on two brokers" run topics --create --topic pair --replica-assignment 1:3
must "is deleted" run topics --delete --topic pair
for verb in replace disks drain; do
  matches "node $verb says that it is left behind" 'neither moved nor copied.*: lone, pair' \
    "$("$tools/skiff" node "$verb" 3 -b "$bootstrap" 2>&1)"
done
check_online() { "$tools/skiff" cluster wait --online --timeout 30s -b "$bootstrap" 2>&1; }
same "a cluster with all its brokers has no warning" "A controller is active, and each partition has a leader." "$(check_online)"
must "a broker stops, to get a new disk" cluster stop 2
check "the check before that names what only the old disk has" await 20 shows 'keep those disks.*: lone$' check_online
