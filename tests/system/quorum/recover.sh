#!/usr/bin/env bash
# Two of three controllers are lost while records stream. `skiff recover` makes a new quorum from the third. First the two come back with
# their disks after all, then they are destroyed and replaced. Node 3 is only a broker.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/support/voters.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own commands"
command -v kcat >/dev/null || skip_all "kcat is not installed"

recover() { "$skiff" recover --config "$(config_of "$1")" "${@:2}"; }
typed() { recover 0 --lost none <<<"$1"; }
write() { seq "$2" "$3" | kcat -q -b "$bootstrap" -P -t "$1" -p "${4:-0}" -X acks=all; } # TOPIC FIRST LAST [PARTITION]
has_records() { [[ $(timeout 20 kcat -q -b "$bootstrap" -C -e -t "$1") == "$(seq "$2")" ]]; }
has_ended() { ! "$probe" versions "$(address_of "$1")"; }
count_offices() { cat "$work"/cluster/[12]/log | grep -c 'is the active controller'; }

configure_roles 4 3 0
for node in 0 1 2 3; do use_seeds "$node" 0 1 2; done
for node in 0 1 2; do cluster restart "$node"; done
must "three nodes that name each other by address become one cluster" await 30 "$probe" ready 3 "$(address_of 0)"
must "with three voters" voters_are 0,1,2
must "a topic with three replicas" "$tools/admin" "$bootstrap" create kept 1 3
must "one with a partition on each node" "$tools/admin" "$bootstrap" create single 3 1
must "records" write kept 1 100
client_start "$bootstrap" stream --rate 2000 --lines 10000
must "records stream" ask await-acks
cluster restart 3
must "the broker joins" await 30 "$probe" ready 4 "$(address_of 0)" "$(address_of 3)"

check "a running node is refused" fails_with 'in use by another process' recover 0 --yes
cluster stop 0
must "the others go on" await 30 voters_are 0,1,2
check "so is one whose quorum lives" fails_with 'the quorum is not lost' recover 0 --yes
check "the report names the offsets that a replica out of sync has and lacks" fails_with '^kept-0 +[0-2,]+ +0-99 +from 100 on' recover 0 --dry-run
cluster restart 0
must "all replicas are in sync" ask await-isr 3
must "those of the other topic, too" await 30 shows 'isr=.,.,.' "$probe" topic "$(address_of 0)" kept

lose_two() {
  kill -STOP "$(node_pid 0)" "$(node_pid 1)" "$(node_pid 2)" # at the same moment
  for node in 1 2 0; do cluster kill "$node"; done
}
lose_two
report=$(recover 0 --dry-run)
echo "# ${report//$'\n'/$'\n'# }"
matches "the report has the last entry and its age" 'up to entry [0-9]+ \(term [0-9]+\), written .* 0 h [0-9] min ago' "$report"
same "and the partitions without a replica" 2 "$(grep -cE '^single-[0-2] +[12] +none +all' <<<"$report")"
matches "it warns that revoked access can return" 'Access: this metadata has 0 ACLs.*deleted ACLs and users.*can be valid again' "$report"
matches "it says how to keep the other voters' records" 'Taken for lost \(--lost\): node 1, node 2.*--lost none' "$report"
check "an id that the cluster does not have is named" shows 'has no node 12' recover 0 --lost 12 --dry-run
check "and so is this node's own" shows 'Node 0 is this node' recover 0 --lost 0,1 --dry-run
check "with --lost none no partition is given up" lacks 'node 1|offline|usage|give node ids' recover 0 --lost none --dry-run
check "yes is no confirmation" fails_with 'nothing was changed' typed yes
report=$(typed 'recover node 0')
matches "the right words are" 'only voter of generation 1.*Keep the data of all nodes.*Repeat the changes of ACLs' "$report"
cluster restart 0
check "the broker that ran all the time ends, and says why" await 30 has_logged 3 'replaced by .skiff recover.: start it again'
await 30 has_ended 3
cluster restart 3
must "the survivor is the quorum" await 30 voters_are 0
check "and has kept its records" await 60 has_records kept 100
offices=$(count_offices)
for node in 1 2; do cluster restart "$node"; done
must "the lost two, back after all, follow it" await 30 "$probe" ready 4 "$(address_of 1)" "$(address_of 2)"
check "without a vote" voters_are 0
same "and have elected nobody" "$offices" "$(count_offices)"
# A tail that the survivor lacks may be: `recover` counts as an unclean election.
prints_nothing "no whole log was set aside" strays partition.metadata
check "they get their votes back" shows '"voters":\[0,1,2\]' quorum add 1 2 --json
must "the stream goes on" ask await-acks
must "all replicas are in sync again" ask await-isr 3

cluster stop 3
lose_two
rm -rf "$work"/cluster/[12]/data
check "an empty node cannot be recovered" fails_with 'has no metadata' recover 1 --yes
check "nor one that is only a broker" fails_with 'add controller to its process.roles' recover 3 --yes
for node in 1 2; do
  echo controller.quorum.auto.join.enable=true >>"$(config_of "$node")"
  cluster restart "$node"
done
must "--yes asks nothing" shows 'only voter of generation 2' recover 0 --yes
cluster restart 0
must "the empty nodes become voters" await 30 voters_are 0,1,2
must "and get the records" ask await-isr 3
check "old and new records are there" write kept 101 200
check "in order" has_records kept 200
check "nothing of the stream is lost, doubled or reordered" client_finish
