#!/usr/bin/env bash
# Three nodes go from plaintext to TLS, SASL and ACLs, one at a time and under load.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
# Its eighteen restarts under load are slow with sanitizers, so only SANITIZED=1 asks for them.
[[ -n ${SANITIZED-} ]] || SKIFF_SERVER=$skiff
run_python_test
