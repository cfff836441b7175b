#!/usr/bin/env bash
# A released cluster with zookeeper.connect, TLS, SASL and an authorizer is upgraded node by node, taken back, and stopped in between.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
# shellcheck source=tests/system/released/lib.sh
. "$root/tests/system/released/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the other version is Skiff's"
build_released f6ffa4a2 || skip_all "$why_not"
PYTHONPATH=$PYTHONPATH:$root/tests/system/security TEST_WORK=$work \
  python3 "$root/tests/system/released/implied_upgrade.py" "$released"
