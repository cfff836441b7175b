#!/usr/bin/env bash
# TLS, logins and ACLs at the registry's port.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test
