#!/usr/bin/env bash
# A table that is resumed after two unclean elections, of which the second brings back a record at an offset that the table has passed.
# shellcheck source=tests/system/tables/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_python_test "$@"
