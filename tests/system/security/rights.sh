#!/usr/bin/env bash
# Every served API at every version, asked without the right.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_security_test
