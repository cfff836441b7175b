#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat:tests/system/console python3 -B
"""How long the console takes to search a topic of Avro records, beside `skiff consume` printing it. The target is twice that time.

tests/bench/console_scan.py [RECORDS]
"""

import subprocess
import sys
import time

from record_rig import ORDER, ask, cluster, create, order
from rig import TOOL, check, finish

RECORDS = int(sys.argv[1]) if sys.argv[1:] else 1_000_000  # far fewer would measure the start of the processes
ROUNDS = 3


def seconds_of(work):
    began = time.monotonic()
    work()
    return time.monotonic() - began


def scan():
    page = {"previous": "latest"}
    while page["previous"]:
        page = ask("/topics/orders/records", filter="value.total > 999", backward=1, to=page["previous"], scan_ms=1000)


def consume():
    command = [TOOL, "consume", "orders", "--exit-at-end", "-b", cluster.address, "-c", cluster.client_config]
    subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True)


create("orders", 6, ORDER)
for third in range(3):
    lines = (f"customer-{number % 1000}\t{order(number)}" for number in range(third, RECORDS, 3))
    cluster.produce("orders", lines, "--encode", "--key-separator", "\\t", "--header", "source=web")
of_scan, of_consume = (min(seconds_of(work) for _ in range(ROUNDS)) for work in (scan, consume))
check(f"the scan takes {of_scan:.2f} s, and consume {of_consume:.2f} s", of_scan <= 2 * of_consume)
finish()
