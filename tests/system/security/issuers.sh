#!/usr/bin/env bash
# OAUTHBEARER with issuers that behave as real ones do: firewalls, redirects, unusual claims.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
