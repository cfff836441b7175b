# shellcheck shell=bash
# Takes the README's picture again: bash tests/system/dashboard/screenshot.sh
# shellcheck source=tests/system/dashboard/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_cases screenshot.py
