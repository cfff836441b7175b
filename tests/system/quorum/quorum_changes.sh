#!/usr/bin/env bash
# One controller becomes three by itself. While records stream a fourth is added, the active one removed, and a disk replaced.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/support/voters.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own commands"

configure_roles 5 4 0
for node in 0 1 2 3 4; do use_seeds "$node" 0; done
for node in 1 2; do echo controller.quorum.auto.join.enable=true >>"$(config_of "$node")"; done
must "the first node starts" cluster restart 0
must "and is the only voter" await 30 voters_are 0
check "which cannot be removed" fails_with 'Node 0 is the only voter' quorum remove 0 --yes
for node in 1 2; do must "node $node starts" cluster restart "$node"; done
must "both join by themselves" await 30 voters_are 0,1,2
check "the first node asks for a config that names the others" await 10 has_logged 0 'names only itself'
same "they have joined in one change" 1 "$(node_log 0 | grep -c 'a change is in progress')"
must "three brokers serve" await 30 "$probe" ready 3 "$(address_of 0)"

client_start "$bootstrap" changes --rate 2000 --lines 10000
must "records stream" ask await-acks
for node in 3 4; do must "node $node starts" cluster restart "$node"; done
check "a controller without auto.join names the command" await 30 has_logged 3 'without a vote: 3\..*skiff quorum add'
check "a broker gets no vote" fails_with 'only a broker' quorum add 4
check "the controller gets one" shows '^3 +voter' quorum add 3
check "twice is once" shows '"voters":\[0,1,2,3\]' quorum add 3 --json
check "the first node is removed" shows '"voters":\[1,2,3\]' quorum remove 0 --yes --json
check "the log says by whom" shows 'client .* removed voter 0' cat "$work"/cluster/*/log
check "it follows without a vote" await 30 shows '^0 +learner' quorum status
must "all replicas are in sync" ask await-isr 3

for node in 0 1 2 3 4; do cluster kill "$node"; done
for node in 1 2 3 4; do cluster restart "$node"; done
must "without their only bootstrap server the others find each other" await 60 shows '^4 +broker' quorum status
cluster restart 0
must "every partition takes records" ask await-acks

directory_of_voter() { quorum status | awk -v id="$1" '$1 == id && $2 ~ /voter|leader/ { print $4 }'; }
has_new_directory() { voters_are 1,2,3 && [[ $(directory_of_voter 3) != "$old" ]]; }
old=$(directory_of_voter 3)
cluster kill 3
rm -rf "$work/cluster/3/data"
cluster restart 3
check "a voter with an empty disk gets its place back without a command" await 30 has_new_directory
check "nothing is lost, doubled or reordered" client_finish
