#!/usr/bin/env bash
# OAUTHBEARER with issuers that behave as real ones do: firewalls, redirects, unusual claims.
# shellcheck source=tests/security/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_security_test "$@"
