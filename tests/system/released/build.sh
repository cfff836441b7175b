#!/usr/bin/env bash
# Builds the last release before the tests that run it. Where the history lacks it, those tests say so.
root=$(cd "$(dirname "$0")/../../.." && pwd)
. "$root/tests/system/released/lib.sh"
build_released "$last_release" || true
