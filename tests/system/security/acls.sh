#!/usr/bin/env bash
# ACLs as an operator uses them, and the audit log.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test
