#!/usr/bin/env bash
# alone
# What the wheel's cluster adds to a test: its start, its stop and the removal of its data.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
must "the wheel unpacks" python3 -m zipfile --extract "$root"/build/dist/skiff_kafka-*"$(uname -m)".whl "$work"

for limit in 1:30 3:150; do
  ms=$(PYTHONPATH=$work python3 -c '
import skiff_kafka, statistics, sys, timeit
seconds = timeit.repeat(lambda: skiff_kafka.Kafka(int(sys.argv[1])).stop(), number=1, repeat=50)
print(round(1000 * statistics.median(seconds)))' "${limit%:*}")
  check "nodes=${limit%:*} takes under ${limit#*:} ms: the median is $ms" test "$ms" -lt "${limit#*:}"
done
