#!/usr/bin/env bash
# Exactly once with librdkafka (txn_client.c): bank transfers, and a copy of them by consume-transform-produce. The clients are killed in
# each phase of a transaction and replaced while they run; each node is killed, then all at once. In the end everything is counted.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
command -v kcat >/dev/null || skip_all "kcat is missing"
. "$root/tests/system/transactions/bank.sh"

dies_when() { launch "$1" "$2" "$2" && ends_with 137 "${pid[$1]}"; } # ROLE PHASE

start_cluster 3 --set transaction.state.log.num.partitions=3 --set offsets.topic.num.partitions=3
create_topics
for phase in written committing committed; do must "the bank is killed in phase $phase" dies_when bank $phase; done
launch bank zombie
for phase in written offsets committing committed; do must "the copy is killed in phase $phase" dies_when copy $phase; done
launch copy zombie
must "both commit" both_commit
for role in bank copy; do
  zombie=${pid[$role]}
  launch $role last
  must "a second $role fences the first" ends_with 3 "$zombie"
done

for node in 0 1 2; do
  must "node $node is killed" cluster kill $node
  must "both commit without it" both_commit
  must "node $node is started again" cluster restart $node
  must "node $node is back in sync" await 60 is_in_sync "$(address_of $node)"
done
for node in 0 1 2; do cluster kill $node; done
for node in 0 1 2; do cluster restart $node; done
must "both commit after all nodes were killed" both_commit

stop_and_count written.3
check "the transfer that was committed just before a kill is there" grep -qx committed.3 "$work/seen"
check "read_uncommitted shows what was aborted" shows ' written\.3 ' records ledger uncommitted
