#!/usr/bin/env bash
# Logins at the console with a certificate, and with OpenID Connect at a small issuer. security/keycloak.sh has a real one, in Chromium.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
