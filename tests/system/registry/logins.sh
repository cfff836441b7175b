#!/usr/bin/env bash
# TLS, logins and ACLs at the registry's port.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_registry_test
