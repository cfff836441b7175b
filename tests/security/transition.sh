#!/usr/bin/env bash
# Three nodes go from plaintext to TLS, SASL and ACLs, one at a time and under load.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_security_test
