#!/usr/bin/env bash
# R-ROLLBACK raises no false alarm: a directory that remembers another broker, or another cluster of the same id, halts nobody.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/support/voters.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own commands"
command -v kcat >/dev/null || skip_all "kcat is not installed"

create() { "$tools/skiff" topics --bootstrap-server "$bootstrap" --create --topic "$1" --replica-assignment "$2"; }
write() { seq 5 | kcat -q -b "$bootstrap" -P -t "$1" -X enable.idempotence=true -X message.timeout.ms=30000; }
has_records() { [[ $(timeout 20 kcat -q -b "$bootstrap" -C -e -t "$1") == "$(seq 5)" ]]; }
check_no_alarm() { prints_nothing "no node reports a rollback" matching 'has gone back in time' "$work"/cluster/*/log; }
nodes=$work/cluster

# Node 0 is the only controller. The metadata has a directory of its own, which stays when a disk moves.
configure_roles 3 1 0
bootstrap=$(address_of 0)
for node in 0 1 2; do
  echo "metadata.log.dir=$nodes/$node/metadata" >>"$(config_of "$node")"
  must "node $node starts" cluster restart "$node" --wait
done

# ---- The disk of broker 2, which has the higher epoch, replaces that of broker 1 ----
must "a topic on both" create moved 0:1:2
must "with records" write moved
for node in 1 2; do cluster stop "$node"; done
rm -r "$nodes/1/data" && cp -a "$nodes/2/data" "$nodes/1/data"
sed -i 's/^node.id=2$/node.id=1/' "$nodes/1/data/meta.properties"
must "broker 1 starts with the other's disk" cluster restart 1
check "its replica is in sync" await 30 shows 'isr=(0,1|1,0)( |$)' "$probe" topic "$bootstrap" moved
check_no_alarm

# ---- Broker 2 is left over from an earlier cluster, whose metadata is longer ----
cluster stop
id=$(sed -n 's/^cluster.id=//p' "$nodes/2/data/meta.properties")
rm -r "$nodes"/0/{data,metadata}
must "the controller is formatted with the same id" "$skiff" storage format -t "$id" -c "$(config_of 0)"
must "it founds a new cluster" cluster restart 0 --wait
cluster restart 2
check "the old broker says what is wrong" await 30 has_logged 2 'ERROR .*the data of an earlier cluster'
must "the new cluster creates a topic" create fresh 0
check "and takes records" write fresh
check "which consumers get" has_records fresh
check_no_alarm
check "the old broker keeps its log" test -s "$nodes/2/data/moved-0/00000000000000000000.log"
