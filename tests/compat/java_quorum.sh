#!/usr/bin/env bash
# kafka-metadata-quorum adds and removes controllers. It takes the directory id from meta.properties. Nodes 0 and 1 are only controllers,
# node 2 is a broker, too.
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
. "$root/tests/support/voters.sh"
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"

tool() { "$root/tests/compat/kafka-tool.sh" kafka-metadata-quorum "$@"; }
on_broker() { tool --bootstrap-server "$bootstrap" "$@"; }
on_controller() { tool --bootstrap-controller "$(controller_address_of 0)" "$@"; }
directory_of() { quorum status | awk -v id="$1" '$1 == id { print $4 }'; }

configure_roles 3 3 2
for node in 0 1 2; do use_seeds "$node" 0 && cluster restart "$node"; done
must "one voter, two learners" await 60 shows '^1 +learner' quorum status
check "add-controller on a controller's port" shows 'Added controller 1' on_controller --command-config "$(config_of 1)" add-controller
check "add-controller on a broker" shows 'Added controller 2' on_broker --command-config "$(config_of 2)" add-controller
check "not twice" fails_with DuplicateVoterException on_broker --command-config "$(config_of 2)" add-controller
check "describe shows three voters and their addresses" \
  shows "CurrentVoters: .*\"id\": 0.*\"id\": 1.*\"id\": 2.*CONTROLLER://$(controller_address_of 2)" on_broker describe --status
check "remove-controller needs the right directory" fails_with VoterNotFoundException on_broker remove-controller -i 0 -d "$(directory_of 1)"
check "it removes the active controller, also on its own port" shows 'Removed +KRaft controller 0' on_controller remove-controller -i 0 -d "$(directory_of 0)"
check "two are left" await 30 voters_are 1,2
