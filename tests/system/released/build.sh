#!/usr/bin/env bash
# Builds the released commits before the tests that run them. Where the history lacks one, those tests say so.
root=$(cd "$(dirname "$0")/../../.." && pwd)
. "$root/tests/system/released/lib.sh"
build_released e05a83b || true
