#!/usr/bin/env bash
# Records in headless Chromium: found, read and sent again. RECORDS=N is the size of the topic with the three bad ones. Arguments choose
# cases by a part of their names. SCREENSHOTS=DIR keeps pictures of each view.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
command -v "${CHROMIUM:-chromium}" >/dev/null || skip_all "chromium is not installed"
run_python_test "$@"
