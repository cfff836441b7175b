#!/usr/bin/env bash
# The oldest compiler that builds Skiff: gcc 11, of Ubuntu 22.04 and RHEL 9.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
command -v gcc-11 >/dev/null || skip_all "gcc-11 is not installed"

must "it builds without a warning" make -s -k -C "$root" -j1 CC=gcc-11 WERROR=1 MODE=release B=build/gcc-11 build/gcc-11/skiff
skiff=$root/build/gcc-11/skiff
start_cluster 1
check "and its node makes a topic" "$skiff" topics --bootstrap-server "$bootstrap" --create --topic orders
