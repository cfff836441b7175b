#!/usr/bin/env bash
# Config providers, JAAS files, and what must not reach logs, files of others and terminals.
# shellcheck source=tests/security/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_security_test "$@"
