#!/usr/bin/env bash
# Commands do not wait by the wall clock. They see it an hour ahead of the kernel's, as if it were set back whenever a wait begins.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
verifier=$tools/skiff
echo 3600 >"$work/clock"
with_wrong_clock() { SKIFF_CLOCK=$work/clock LD_PRELOAD=$tools/disk-fault.so "$@"; }
has_second_member() { on_cluster consumer-groups --describe --all-groups --state | grep -E -- '-group .* 2 *$'; }

start_quick_cluster 1
with_wrong_clock start_verify canary --bootstrap-server "$bootstrap" --rate 10
check "the member that sleeps first joins its group" await 60 has_second_member
signal_verify canary TERM
ends_with canary 0 'OK: no anomaly'
