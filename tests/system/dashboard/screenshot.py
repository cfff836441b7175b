"""See screenshot.sh."""

import base64
import subprocess
from pathlib import Path

from chromium import Chromium
from cluster import BOOTSTRAP, ROOT, address, commit, create, kcat, run, until

PERF_TEST = [f"{ROOT}/build/release/skiff", "producer-perf-test", "--bootstrap-server", BOOTSTRAP, "--topic=orders", "--record-size=200"]

for topic, partitions, count in ("orders", 6, 48_000), ("payments", 3, 31_000), ("shipments", 3, 12_000):
    create(topic, partitions)
    kcat("-P", "-K:", "-t", topic, stdin=b"".join(b'%d:{"order": %d}\n' % (n, n) for n in range(count)))
commit("billing", "orders", 7_900)
commit("accounting", "payments", 10_000)

tab = Chromium(subprocess.DEVNULL)
try:
    tab.call("Emulation.setDeviceMetricsOverride", width=1000, height=725, deviceScaleFactor=1, mobile=False)
    tab.call("Emulation.setScrollbarsHidden", hidden=True)
    tab.call("Page.navigate", url=f"http://{address(0)}/")
    until(lambda: tab.js("document.querySelectorAll('tr').length > 3"))
    for count in range(20):  # traffic for the graphs
        run(*PERF_TEST, "--num-records", 4000 + 300 * (count % 7), "--throughput", 4000 + 300 * (count % 7))
        kcat("-C", "-t", "orders", "-o", "-1000", "-e")
    Path(ROOT, "docs/images/dashboard.png").write_bytes(base64.b64decode(tab.call("Page.captureScreenshot")["data"]))
finally:
    tab.close()
