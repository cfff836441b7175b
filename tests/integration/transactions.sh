#!/usr/bin/env bash
# Exactly once with librdkafka (txn_client.c): bank transfers, and a copy of them by consume-transform-produce. The clients are killed in
# each phase of a transaction and replaced while they run; each node is killed, then all at once. In the end everything is counted.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
command -v kcat >/dev/null || skip_all "kcat is missing"

declare -A pid
launch() { # ROLE RUN [PHASE]
  "$tools/txn-client" "$1" "$bootstrap" "${@:2}" >>"$work/$1" &
  pid[$1]=$!
  background+=($!)
}
is_gone() { ! kill -0 "$1"; }
ends_with() { # STATUS PID
  await 90 is_gone "$2" || return
  wait "$2"
  (($? == $1))
}
dies_when() { launch "$1" "$2" "$2" && ends_with 137 "${pid[$1]}"; } # ROLE PHASE
commits() { grep -c ^committed "$work/$1"; }
has_commits() { (($(commits "$1") >= $2)); }
both_commit() {
  local bank=$(($(commits bank) + 5)) copy=$(($(commits copy) + 3))
  await 90 has_commits bank $bank && await 90 has_commits copy $copy
}
is_in_sync() {
  local topic
  for topic in ledger statement __consumer_offsets __transaction_state; do
    (($(kcat -b "$(address_of "$1")" -L -t $topic | grep -c 'isrs: .,.,.') == 3)) || return
  done
}
# Lines of "PARTITION TRANSFER AMOUNT", each partition in the order of its log.
records() { kcat -q -b "$bootstrap" -C -e -t "$1" -X "isolation.level=read_${2:-committed}" -X fetch.wait.max.ms=10 -f '%p %s\n' | sort -s -k1,1; }
is_settled() { lacks 'Ongoing|Prepare' "$skiff" transactions --bootstrap-server "$bootstrap" list; }
is_copied() { is_settled && records ledger >"$work/ledger" && records statement | diff "$work/ledger" -; }
told() { sed -n "s/^$1 //p" "$work/bank" | sort; }
transfers() { cut -d' ' -f2 | sort -u; }

start_cluster 3 --set transaction.state.log.num.partitions=3 --set offsets.topic.num.partitions=3
for topic in ledger statement; do
  must "$topic is created" "$skiff" topics --bootstrap-server "$bootstrap" --create --topic $topic --partitions 3
done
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
  must "node $node is back in sync" await 60 is_in_sync $node
done
for node in 0 1 2; do cluster kill $node; done
for node in 0 1 2; do cluster restart $node; done
must "both commit after all nodes were killed" both_commit

kill "${pid[bank]}"
must "the bank ends without an error" ends_with 0 "${pid[bank]}"
await 90 is_copied
check "the copy has each record once, in order, and no transaction is open" is_copied
transfers <"$work/ledger" >"$work/seen"
same "each transfer has one debit and one credit" "" \
  "$(awk '{ count[$2]++; sum[$2] += $3 } END { for (t in count) if (count[t] != 2 || sum[t]) print t }' "$work/ledger")"
same "all $(commits bank) acknowledged transfers are there" "" "$(told committed | comm -23 - "$work/seen")"
same "no aborted transfer is there" "" "$( (told aborted && echo written.3) | sort | comm -12 - "$work/seen")"
check "the transfer that was committed just before a kill is there" grep -qx committed.3 "$work/seen"
check "read_uncommitted shows what was aborted" shows ' written\.3 ' records ledger uncommitted
