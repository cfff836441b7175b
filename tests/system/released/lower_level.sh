#!/usr/bin/env bash
# docs/operate/upgrade.md#from-a-lower-level, with clusters that the last release runs below skiff.version 9.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
# shellcheck source=tests/system/released/lib.sh
. "$root/tests/system/released/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the other version is Skiff's"
build_released "$last_release" || skip_all "$why_not"
PYTHONPATH=$PYTHONPATH:$root/tests/system/security TEST_WORK=$work python3 "$root/tests/system/released/lower_level.py" "$released"
