#!/usr/bin/env bash
# A table that is resumed after two unclean elections, of which the second brings back a record at an offset that the table has passed.
# Also tables whose logs have the same end after such an election as before it.
# shellcheck source=tests/system/tables/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
run_python_test "$@"
