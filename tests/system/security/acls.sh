#!/usr/bin/env bash
# ACLs as an operator uses them, and the audit log.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_security_test
