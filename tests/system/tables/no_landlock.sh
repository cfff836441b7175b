#!/usr/bin/env bash
# A node on a kernel without Landlock says that the writer of tables and the console's workers are less confined.
# shellcheck source=tests/system/tables/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_python_test "$@"
