#!/usr/bin/env bash
# All nodes crash, and one returns from an old copy of its disk. A longer log leads, so no record is lost, and a committed
# transaction stays committed.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ $skiff == */skiff ]] || skip_all "the election is Skiff's"
command -v kcat >/dev/null || skip_all "kcat is not installed"

create() { "$tools/skiff" topics --bootstrap-server "$bootstrap" --create --topic "$1" --replica-assignment 1:2:3; }
write() { seq "$1" "$2" | kcat -q -b "$bootstrap" -P -t plain; }
count() { timeout 10 kcat -q -b "$bootstrap" -C -e -t "$@" | wc -l; } # TOPIC [OPTION]...
has_count() { [[ $(count "${@:2}") == "$1" ]]; }
is_in_sync() { shows 'isr=.,.,.' "$probe" topic "$(address_of 1)" "$1"; }
has_registered() { (($(node_log "$1" | grep -c 'registered with epoch') == 2)); }
data=$work/cluster/3/data

# Node 0 is only a controller. No follower gets to write down what is committed, as in the last seconds before any crash.
configure_roles 4 1 1
for node in 0 1 2 3; do
  printf '%s\n' min.insync.replicas=2 replica.high.watermark.checkpoint.interval.ms=600000 >>"$work/cluster/$node/server.properties"
  cluster restart "$node"
done
must "three brokers are ready" await 60 "$probe" ready 3 "$(address_of 1)"
for topic in plain paid __transaction_state; do must "topic $topic" create "$topic"; done
must "ten records" write 1 10

# kcat commits when its input ends, and holds short lines back until then.
exec {input}> >(exec kcat -q -b "$bootstrap" -P -t paid -X transactional.id=payer)
payer=$!
background+=("$payer")
seq -f %04095g 10 >&"$input"
must "a transaction is open" await 30 has_count 10 paid -X isolation.level=read_uncommitted
cluster pause 3 && cp -a "$data" "$work/copy" && cluster resume 3
exec {input}>&-
must "it commits after the copy of node 3" wait "$payer"
must "and can be read" await 30 has_count 10 paid
must "90 more records" write 11 100
for topic in plain paid __transaction_state; do must "$topic is in sync" await 30 is_in_sync "$topic"; done

for node in 0 1 2 3; do cluster kill "$node"; done
rm -r "$data" && mv "$work/copy" "$data"
cluster restart 0
# The controller fences the brokers in the order of their ids, so nodes 2 and 3 stay eligible. Of these, the old copy is back first.
for node in 1 3 2; do
  cluster restart "$node"
  must "node $node registers" await 30 has_registered "$node"
done
for topic in plain paid __transaction_state; do must "$topic is in sync again" await 60 is_in_sync "$topic"; done
await 20 has_count 100 plain && await 20 has_count 10 paid
same "consumers get all records" 100 "$(count plain)"
same "and those of the transaction" 10 "$(count paid)"
check "whose coordinator calls it committed" await 10 shows 'payer.*CompleteCommit' "$tools/skiff" txn list -b "$bootstrap"
prints_nothing "nothing is set aside" strays
