#!/usr/bin/env bash
# A node as the child of a service manager or of a test suite: see supervised.py.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own options"
command -v python3 >/dev/null || skip_all "python3 is not installed"
python3 "$root/tests/system/process/supervised.py" "$skiff" "$probe"
