# shellcheck shell=bash
# Takes the README's picture again: bash tests/system/console/screenshot.sh
# shellcheck source=tests/system/console/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_cases screenshot.py
