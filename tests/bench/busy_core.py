#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Three nodes take records on one core, beside ten busy processes. Prints the longest wait, and fails if a leadership moves.

  tests/bench/busy_core.py [SECONDS]

Any other load on that core can make the nodes pause for so long that they are rightly replaced.
"""
import os
import re
import subprocess
import sys
import time

from rig import check, finish, same
from unhealthy import IDS, Health

SECONDS = int(sys.argv[1]) if sys.argv[1:] else 600


def changes() -> list[object]:
    return [*(health.partition(i, i) for i in IDS),
            *re.findall(r".*(?:demoted|is fenced|is cut off|is the active controller).*", cluster.logs())]


os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
health = Health("node", {}, has_proxies=False)
cluster = health.cluster
before = changes()
busy = [subprocess.Popen(["timeout", "--foreground", str(SECONDS), "sh", "-c", "while :; do :; done"]) for _ in range(10)]
waits, refused = [], 0
try:
    while busy[0].poll() is None:
        began = time.monotonic()
        refused += not health.takes_record(len(waits) % 3, 0, 60)
        waits.append(time.monotonic() - began)
finally:
    for process in busy:
        process.terminate()
        process.wait()
print(f"# {len(waits)} records in {SECONDS} s; the longest wait was {max(waits) * 1000:.0f} ms")
check("every record is acknowledged", refused == 0, f"{refused} were refused")
same("leaders, ISRs and the active controller stay", before, changes())
finish()
