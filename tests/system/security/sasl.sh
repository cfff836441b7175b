#!/usr/bin/env bash
# Every SASL mechanism on a real node, with the attacks of Kafka's CVEs.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test
