#!/usr/bin/env bash
# After kill -9 today's node reads only the end of its open segment. A released node recovers the same directory.
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"
. "$root/tests/system/released/saved.sh"

read_bytes() { node_log 0 | sed -n 's/.* and read \([0-9]*\) bytes of their batches/\1/p' | tail -n 1; }

configure_roles 1 1 0
# With a journal the release would give up its claim after a crash (journal.sh), and this is the only replica.
printf '%s\n' log.journal.bytes=0 replica.high.watermark.checkpoint.interval.ms=100 >>"$work/cluster/0/server.properties"
must "the release founds the cluster" run_as "${programs[old]}"
cluster stop 0
must "today's node takes over" run_as "${programs[new]}"
save_and_kill
must "the release starts" run_as "${programs[old]}"
check "and has every record" has_all 3050
must "it takes more" produce 3051 3100
cluster kill 0
must "today's node starts" run_as "${programs[new]}"
check "and has every record" has_all 3100
must "it saves more" eval 'produce 3101 6000 && await 60 is_saved 6000 && produce 6001 6010'
cluster kill 0
must "and starts after kill -9" run_as "${programs[new]}"
check "it has read little of its 6 MB" test "$(read_bytes)" -lt 400000
check "and has every record" has_all 6010
((failures == 0))
