"""See screenshot.sh."""

import base64
import math
import subprocess
import time
from pathlib import Path

from cluster import BOOTSTRAP, ROOT, address, commit, create, kcat, run
from console_tab import ConsoleTab

TRAFFIC_S = 420  # the charts have a point for each minute
PERF_TEST = [f"{ROOT}/build/release/skiff", "producer-perf-test", "--bootstrap-server", BOOTSTRAP, "--topic=orders", "--record-size=200"]

for topic, partitions, count in ("orders", 6, 48_000), ("payments", 3, 31_000), ("shipments", 3, 12_000):
    create(topic, partitions)
    kcat("-P", "-K:", "-t", topic, stdin=b"".join(b'%d:{"order": %d}\n' % (n, n) for n in range(count)))
commit("billing", "orders", 7_900)
commit("accounting", "payments", 10_000)

tab = ConsoleTab(subprocess.DEVNULL)
try:
    tab.call("Emulation.setDeviceMetricsOverride", width=1100, height=780, deviceScaleFactor=1, mobile=False)
    tab.call("Emulation.setScrollbarsHidden", hidden=True)
    until_s = time.monotonic() + TRAFFIC_S
    while (left_s := until_s - time.monotonic()) > 0:
        rate = 1000 + int(400 * math.sin(left_s / 50))
        if left_s < 15 and not tab.text():
            tab.visit(f"http://{address(0)}/", "peak")
        run(*PERF_TEST, "--num-records", 2 * rate, "--throughput", rate)
        kcat("-C", "-t", "orders", "-o", -rate // 2, "-e")
    Path(ROOT, "docs/images/dashboard.png").write_bytes(base64.b64decode(tab.call("Page.captureScreenshot")["data"]))
finally:
    tab.close()
