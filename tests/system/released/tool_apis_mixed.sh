#!/usr/bin/env bash
# Tools, a link's brokers and its source, each of today or of the release that lacks the private APIs of the tools.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
# shellcheck source=tests/system/released/lib.sh
. "$root/tests/system/released/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the other version is Skiff's"
build_released f6ffa4a2 || skip_all "$why_not"
PYTHONPATH=$PYTHONPATH:$root/tests/system/link run_python_test "$released"
