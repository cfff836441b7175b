#!/usr/bin/env bash
# skiff consume: which schema decodes a record, the marks, the filters, the decoders, formats, and several topics.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
