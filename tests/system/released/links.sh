#!/usr/bin/env bash
# Links with the release that has skiff.version 8: its promoted partitions after an upgrade, and each verb with its tools, its nodes and
# today's in one cluster, and its cluster as the source. At the end the release must start on all that was written at its level.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
# shellcheck source=tests/system/released/lib.sh
. "$root/tests/system/released/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the other version is Skiff's"
build_released f6ffa4a2 || skip_all "$why_not"
PYTHONPATH=$PYTHONPATH:$root/tests/system/link TEST_WORK=$work \
  python3 "$root/tests/system/released/links.py" "$released" "$@"
