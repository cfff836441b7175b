#!/usr/bin/env bash
# One user fills what all share (common/budgets.def). The others are still served, and the log and a metric name the limit.
# shellcheck source=tests/security/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
SKIFF_SERVER=${SKIFF_SERVER:-$skiff} run_security_test "$@"
