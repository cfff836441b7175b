#!/usr/bin/env bash
# Each job of the console in headless Chromium, on three secured nodes. SCREENSHOTS=DIR keeps pictures of each page.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
command -v "${CHROMIUM:-chromium}" >/dev/null || skip_all "chromium is not installed"
run_python_test "$@"
