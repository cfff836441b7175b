#!/usr/bin/env bash
# The scope of a link's ACLs and quotas, their withdrawal, and the audit log's lines for what nodes change by themselves.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
