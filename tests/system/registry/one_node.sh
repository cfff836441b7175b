#!/usr/bin/env bash
# The registry's HTTP, its limits and settings, and a _schemas that another registry has written.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test
