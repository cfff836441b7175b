#!/usr/bin/env bash
# A leader is started from an old copy of its disk. First its follower takes over. Then it has acknowledged more than it lost by the time
# the follower is back, so the follower sets its records aside, and `skiff set-aside` brings them back.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
command -v kcat >/dev/null || skip_all "kcat is not installed"

produce() { seq -f "$1-%g" "$2" | kcat -b "$bootstrap" -P -t kept -p 0 -X acks=all "${@:3}"; } # PREFIX COUNT [OPTION...]
consume() { kcat -q -b "$bootstrap" -C -e -t kept -X isolation.level=read_uncommitted; }
has_isr() { shows "isr=$1( |$)" "$probe" topic "$(address_of 0)" kept; }
is_led_by() { [[ $(leader_of 0 kept 0) == "$1" ]]; }
knows_committed() { grep -qx "kept 0 $2" "$work/cluster/$1/data/replication-offset-checkpoint"; } # NODE OFFSET
doctor() { "$tools/skiff" doctor --bootstrap-server "$bootstrap" || true; }
set_aside() { "$tools/skiff" set-aside "$@" 2>&1; echo "status $?"; }

# Nodes 1 and 2 have the replicas. The copy lacks the last records, and node 1 is the last to lead.
restart_from_old_copy() { # END-OF-THE-LOG COMMAND-THAT-PRODUCES...
  must "node 1 leads" await 30 is_led_by 1
  must "it is paused" cluster pause 1
  rm -rf "$work/copy"
  cp -a "$work/cluster/1/data" "$work/copy"
  must "and goes on after its disk is copied" cluster resume 1
  must "more records are acknowledged" "${@:2}"
  must "node 2 knows that" await 30 knows_committed 2 "$1"
  cluster kill 2
  must "node 1 is alone in the ISR" await 30 has_isr 1
  cluster kill 1
  rm -rf "$work/cluster/1/data"
  mv "$work/copy" "$work/cluster/1/data"
  must "node 1 starts from the copy" cluster restart 1 --wait
  must "and leads" await 30 is_led_by 1
}

produce_three_kinds() { produce plain 3 -k key -H kind=plain -X batch.num.messages=1 && produce txn 2 -X transactional.id=one; }

# Node 0 is the only controller.
configure_roles 3 1 0
bootstrap=$(address_of 0)
for node in 0 1 2; do
  echo replica.high.watermark.checkpoint.interval.ms=200 >>"$work/cluster/$node/server.properties"
  cluster restart "$node"
done
must "three brokers are ready" await 60 "$probe" ready 3 "$bootstrap"
must "a topic is made" "$tools/skiff" topics --bootstrap-server "$bootstrap" --create --topic kept --replica-assignment 1:2 \
  --config min.insync.replicas=1
must "records are acknowledged" produce first 10

restart_from_old_copy 30 produce second 20
must "node 2 comes back" cluster restart 2 --wait
must "both are in sync" await 30 has_isr '(1,2|2,1)'
check "node 2 has refused to truncate" shows "leader 1 lacks offsets 10 to 29, which were committed" node_log 2
same "consumers get all records" "$(seq -f first-%g 10; seq -f second-%g 20)" "$(consume)"
prints_nothing "and none is set aside" strays

restart_from_old_copy 36 produce_three_kinds
must "node 1 acknowledges more than it has lost" produce third 10
must "node 2 comes back again" cluster restart 2 --wait
must "and follows" await 30 has_isr '(1,2|2,1)'
aside=$(find "$work/cluster/2/data" -name 'kept-0.*-stray')
check "doctor names the command" shows "skiff set-aside restore" doctor
matches "print shows the records" "offset: 30 .*payload: plain-1.*payload: txn-2.*status 0" "$(set_aside print "$aside")"

restore=(restore --bootstrap-server "$bootstrap")
matches "a directory of a replica is refused" "skiff.set-aside: No such file.*status 1" "$(set_aside "${restore[@]}" "${aside%.*}")"
matches "so is a topic that does not exist" "has no topic other.*Nothing was restored.*status 1" \
  "$(set_aside "${restore[@]}" "$aside" --topic other)"
cp -a "$aside" "$work/damaged"
truncate -s -1 "$work"/damaged/*.log
matches "and a copy that is cut short" "is damaged or cut short.*Nothing was restored.*status 1" "$(set_aside "${restore[@]}" "$work/damaged")"
cp -a "$aside" "$work/twice"
cp "$aside"/*.log "$work/twice/00000000000000000031.log"
matches "and files that overlap" "the files overlap.*Nothing was restored.*status 1" "$(set_aside "${restore[@]}" "$work/twice")"
matches "restore appends them" "Restored 5 records to kept-0, from offset 40 on.*status 0" "$(set_aside "${restore[@]}" "$aside")"
matches "a second run adds nothing" "Restored 0 records.*earlier run has restored 5.*status 0" "$(set_aside "${restore[@]}" "$aside")"
matches "also as JSON" '^\{"topic":"kept","partition":0,"restored":0,"first_offset":null,"restored_earlier":5,[^}]*\}$' \
  "$("$tools/skiff" set-aside "${restore[@]}" "$aside" --json 2>/dev/null)"
matches "as are the records" '^\{.*"payload":"plain-1".*\}.status 0$' "$(set_aside print "$aside" --json)"
same "consumers get both histories" "$(seq -f third-%g 10; seq -f plain-%g 3; seq -f txn-%g 2)" "$(consume | tail -n +31)"
same "with keys and headers" "key kind=plain" "$(kcat -q -b "$bootstrap" -C -e -t kept -o 40 -c 1 -f '%k %h')"

cp -a "$aside" "$work/open"
rm "$work"/open/restored-to-*
truncate -s -78 "$work"/open/*.log # the marker
must "another topic is made" "$tools/admin" "$bootstrap" create other 1 1
matches "a transaction without its marker is left out, and kept" \
  "Restored 3 records to other-0.*Left out 2 of transactions that had not ended.*Keep the directory" \
  "$(set_aside "${restore[@]}" "$work/open" --topic other)"

# The follower hangs in its append, so the leader stores the request and does not answer it.
must "a third topic is made" "$tools/skiff" topics --bootstrap-server "$bootstrap" --create --topic resumed --replica-assignment 1:2 \
  --config min.insync.replicas=2
must "and takes a record" kcat -b "$bootstrap" -P -t resumed -X acks=all <<<before
SKIFF_FAULT=$work/fault LD_PRELOAD=$tools/disk-fault.so must "its follower gets a disk that can hang" cluster restart 2 --wait
must "and is in sync" await 30 shows 'isr=.,.' "$probe" topic "$(address_of 0)" resumed
echo "pwritev -1 /resumed-0/" >"$work/fault"
"$tools/skiff" set-aside "${restore[@]}" "$aside" --topic resumed &>/dev/null &
running=$!
background+=("$running")
must "a restore has sent its records" await 30 grep -qr txn-2 "$work/cluster/1/data/resumed-0"
{ kill -KILL "$running" && wait "$running"; } 2>/dev/null
cluster kill 2
must "the follower comes back" cluster restart 2 --wait
must "the topic gets a limit at which a new run would merge fewer records" \
  "$tools/skiff" topic config resumed max.message.bytes=250 --bootstrap-server "$bootstrap"
matches "the next run repeats the request" "ended during a request.*Restored 5 records to resumed-0, from offset 1 on.*status 0" \
  "$(set_aside "${restore[@]}" "$aside" --topic resumed)"
same "and each record is there once" "$(echo before; seq -f plain-%g 3; seq -f txn-%g 2)" "$(kcat -q -b "$bootstrap" -C -e -t resumed)"

# As recovery leaves a directory: the bytes from a bad batch on.
cp -a "$aside" "$work/bad"
rm "$work"/bad/restored-to-*
segment=("$work"/bad/*.log)
mv "${segment[0]}" "${segment[0]%.log}.damaged"
sed -i s/plain-1/plain-X/ "$work"/bad/*.damaged
matches "the whole batches behind a damaged one are restored, and the directory is kept" \
  "Restored 4 records to other-0.*Left out [0-9]+ damaged bytes.*Keep the directory.*status 1" "$(set_aside "${restore[@]}" "$work/bad" --topic other)"

# As recovery leaves the journal's records of a log that is gone.
cp -a "$aside" "$work/nameless"
rm "$work"/nameless/restored-to-*
sed -i -E 's/of kept-0 \(topic id ([^)]*)\)/of \1-0 (topic id \1)/' "$work/nameless/skiff.set-aside"
matches "a topic is found by its id" "Restored 5 records to kept-0.*status 0" "$(set_aside "${restore[@]}" "$work/nameless")"

mkdir "$work/kept-0.0-stray"
cp "$aside"/*.log "${aside%.*}/partition.metadata" "$work/kept-0.0-stray"
matches "a stray log needs no note" "Restored 5 records to kept-0.*status 0" "$(set_aside "${restore[@]}" "$work/kept-0.0-stray/")"

# A whole log, as of a replica that was moved while its node was down: what the partition has, and then what it has lost.
shared_bytes=$("$skiff" dump-log --files "${aside%.*}"/*.log | sed -n 's/^baseOffset: 30 .* position: \([0-9]*\) .*/\1/p')
head -c "$shared_bytes" "${aside%.*}"/*.log >"$work/kept-0.0-stray/00000000000000000000.log"
restore_whole() { rm "$work"/kept-0.0-stray/restored-to-* && set_aside "${restore[@]}" "$work/kept-0.0-stray" "$@"; }
matches "records that the partition has are not doubled" "Restored 5 records to kept-0.*Left out 30 that the partition" "$(restore_whole)"
must "the first ones are deleted" "$skiff" topic empty kept --partition 0 --before-offset 15 --yes --bootstrap-server "$bootstrap"
matches "and do not come back" '"restored":5,.*"not_lost":30' "$(restore_whole --json)"
matches "another topic gets all" "Restored 35 records to other-0" "$(restore_whole --topic other)"
must "a topic takes only small batches" "$tools/admin" "$bootstrap" create small 1 1 max.message.bytes=110
matches "so they are not merged" "Restored 5 records to small-0.*status 0" "$(set_aside "${restore[@]}" "$aside" --topic small)"

must "the topic becomes a compacted one" "$tools/skiff" topic apply kept cleanup.policy=compact --yes --bootstrap-server "$bootstrap"
refuses_compacted() { shows "would replace newer values.*--topic kept" set_aside "${restore[@]}" "$aside"; }
check "old values replace newer ones only if the topic is named" await 20 refuses_compacted
