#!/usr/bin/env bash
# regressions.sh [FILE]: Skiff gives the responses in FILE or regressions.txt. sequences.sh checks that these are Kafka's.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
act_like_kafka
. "$root/tests/compat/oracle/brokers.sh"
command -v python3 >/dev/null || skip_all "python3 is not installed"

start_broker start_cluster 1
"$root/tests/compat/oracle/oracle.py" replay "$bootstrap" "${1:-$root/tests/compat/oracle/regressions.txt}" || failures=1
