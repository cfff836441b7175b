#!/usr/bin/env bash
# The private APIs of Skiff's tools and their released forms: who may ask, before a login, and with malformed bodies.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test "$@"
