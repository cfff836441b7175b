#!/usr/bin/env bash
# The bank and the copy of transactions.sh while the network fails. Each node is cut off, then the clients' machine twice: first they come
# back and go on, then they come back after others have taken their place. In the end everything is counted.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/machines.sh"
. "$root/tests/system/transactions/bank.sh"

bootstrap=$(brokers)
clients=3
export TXN_CLIENT_PATIENCE_MS=3000

has_three_brokers() { shows '^ 3 brokers' kcat -b "$bootstrap" -L; }
is_reconnecting() { shows "SYN-SENT.*pid=${pid[$1]}," "${launcher[@]}" ss -tnp; } # ROLE

for node in 0 1 2; do
  must "machine $node starts" start_machine $node transaction.state.log.num.partitions=3 offsets.topic.num.partitions=3
done
must "the clients get a machine" add_machine $clients
must "the cluster is up" await 60 has_three_brokers
create_topics
launcher=(nsenter --net --target "${holders[clients]}")
for role in bank copy; do launch $role zombie; done
must "both commit" both_commit

for node in 0 1 2; do
  must "node $node is cut off" cut_off $node
  must "both commit without it" both_commit
  mend $node
  must "node $node is back in sync" await 90 is_in_sync "$subnet.$(((node + 1) % 3 + 1)):9092"
  must "both commit with it" both_commit
done

must "the clients are cut off" cut_off $clients
for role in bank copy; do must "the $role gives a connection up" await 60 is_reconnecting $role; done
mend $clients
must "mended, both commit" both_commit

must "the clients are cut off again" cut_off $clients
declare -A zombie
launcher=()
for role in bank copy; do
  zombie[$role]=${pid[$role]}
  launch $role last
done
must "their successors commit" both_commit
mend $clients
for role in bank copy; do must "mended, the first $role is fenced" ends_with 3 "${zombie[$role]}"; done
must "the successors go on" both_commit

stop_and_count
