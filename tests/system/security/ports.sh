#!/usr/bin/env bash
# No config lets strangers in without a word: certificates, settings that cannot be obeyed, HTTP, the image.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
