#!/usr/bin/env bash
# No config lets strangers in without a word: certificates, settings that cannot be obeyed, HTTP, the image.
# shellcheck source=tests/security/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_security_test "$@"
