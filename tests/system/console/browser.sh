#!/usr/bin/env bash
# The dashboard in headless Chromium (browser.py). SCREENSHOTS=DIR keeps a picture of each page.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
command -v "${CHROMIUM:-chromium}" >/dev/null || skip_all "chromium is not installed"
run_cases browser.py
