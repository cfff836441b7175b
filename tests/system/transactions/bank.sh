# Sourced after lib.sh: runs the bank and the copy of txn_client.c against $bootstrap, and counts what they wrote.
declare -A pid
launcher=() # a command that the clients are run by
launch() { # ROLE RUN [PHASE]
  ${launcher[@]+"${launcher[@]}"} "$tools/txn-client" "$1" "$bootstrap" "${@:2}" >>"$work/$1" &
  pid[$1]=$!
  background+=($!)
}
is_gone() { ! kill -0 "$1"; }
ends_with() { # STATUS PID
  await 90 is_gone "$2" || return
  wait "$2"
  (($? == $1))
}
commits() { grep -c ^committed "$work/$1"; }
has_commits() { (($(commits "$1") >= $2)); }
both_commit() {
  local bank=$(($(commits bank) + 5)) copy=$(($(commits copy) + 3))
  await 90 has_commits bank $bank && await 90 has_commits copy $copy
}
is_in_sync() { # ADDRESS
  local topic
  for topic in ledger statement __consumer_offsets __transaction_state; do
    (($(kcat -b "$1" -L -t $topic | grep -c 'isrs: .,.,.') == 3)) || return
  done
}
# Lines of "PARTITION TRANSFER AMOUNT", each partition in the order of its log.
records() { kcat -q -b "$bootstrap" -C -e -t "$1" -X "isolation.level=read_${2:-committed}" -X fetch.wait.max.ms=10 -f '%p %s\n' | sort -s -k1,1; }
is_settled() { lacks 'Ongoing|Prepare' "$skiff" transactions --bootstrap-server "$bootstrap" list; }
is_copied() { is_settled && records ledger >"$work/ledger" && records statement | diff "$work/ledger" -; }
told() { sed -n "s/^$1 //p" "$work/bank" | sort; }
transfers() { cut -d' ' -f2 | sort -u; }
lost_transfers() { told committed | comm -23 - "$work/seen"; }
visible_aborted_transfers() { (told aborted && echo "$1") | sort | comm -12 - "$work/seen"; } # ONE-MORE

create_topics() {
  local topic
  for topic in ledger statement; do
    must "$topic is created" "$skiff" topics --bootstrap-server "$bootstrap" --create --topic $topic --partitions 3
  done
}

stop_and_count() { # [PER-TRANSFER-THAT-WAS-LEFT-OPEN]
  kill "${pid[bank]}"
  must "the bank ends without an error" ends_with 0 "${pid[bank]}"
  await 90 is_copied
  check "the copy has each record once, in order, and no transaction is open" is_copied
  transfers <"$work/ledger" >"$work/seen"
  prints_nothing "each transfer has one debit and one credit" \
    awk '{ count[$2]++; sum[$2] += $3 } END { for (t in count) if (count[t] != 2 || sum[t]) print t }' "$work/ledger"
  prints_nothing "all $(commits bank) acknowledged transfers are there" lost_transfers
  prints_nothing "no aborted transfer is there" visible_aborted_transfers "${1-}"
}
