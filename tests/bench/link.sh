#!/usr/bin/env bash
# What a link costs beside a follower and MirrorMaker 2, its lag, and the time of a promotion.
#
#   tests/bench/link.sh [cpu|lag|promotion]...
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../support/rig.sh"
"$root/tests/compat/clients/mirror-maker/setup" || exit
PYTHONPATH=$PYTHONPATH:$root/tests/system/link python3 "$root/tests/bench/link.py" "$work" "$skiff" "$tools/skiff" "$root" "$@"
