#!/usr/bin/env bash
# How long acks=all pauses when one of three nodes becomes unhealthy. Prints lines for the results of bench.sh.
#
#   tests/bench/pauses.sh [FAULT...]
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../support/rig.sh"
[[ -e $tools/disk-fault.so ]] || make -s -C "$root" build/release/disk-fault.so >&2
python3 -B "$root/tests/bench/pauses.py" "$work" "$skiff" "$tools/skiff" "$@"
