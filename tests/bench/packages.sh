#!/usr/bin/env bash
# What the wheel's cluster adds to a test: its start, its stop and the removal of its data.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
must "the wheel unpacks" python3 -m zipfile --extract "$root"/build/dist/skiff_kafka-*"$(uname -m)".whl "$work"

PYTHONPATH=$work python3 -c '
import skiff_kafka, statistics, timeit
for nodes, target_ms in (1, 30), (3, 150):
    ms = [1000 * seconds for seconds in timeit.repeat(lambda: skiff_kafka.Kafka(nodes).stop(), number=1, repeat=50)]
    print(f"nodes={nodes}: the median is {statistics.median(ms):.0f} ms ({min(ms):.0f} to {max(ms):.0f}), and the target is {target_ms} ms")
' || failures=1
