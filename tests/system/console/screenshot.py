#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Takes the pictures of the console in docs/images again, in about eight minutes.

With PICTURES='console-*' it replaces only the files that match.
"""

import base64
import json
import math
import os
import subprocess
import time
from pathlib import Path
from urllib.parse import quote, urlencode

from console_tab import ConsoleTab
from dashboard_rig import BOOTSTRAP, address, cluster, commit, kcat, run
from rig import ROOT, TOOL, finish

TRAFFIC_S = 420  # the charts have a point for each minute
PERF_TEST = [TOOL, "producer-perf-test", "--bootstrap-server", BOOTSTRAP, "--topic=orders", "--record-size=200"]
CONSUMER = ["kcat", "-q", "-b", BOOTSTRAP, "-X", "client.id=billing-1", "-X", "auto.offset.reset=earliest", "-G", "billing", "orders"]
CONSUMED_PER_ROUND = 1900  # a round produces 1,200 to 2,800 records, so the lag rises and falls
INVOICE_FIELDS = {
    "id": "long",
    "status": {"type": "enum", "name": "Status", "symbols": ["NEW", "PAID", "OVERDUE"]},
    "total": {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2},
    "issued": {"type": "long", "logicalType": "timestamp-millis"},
    "items": {"type": "array", "items": "string"},
}


def take(name):
    """Saves what the tab shows, unless PICTURES leaves this picture out."""
    path = Path(ROOT, f"docs/images/{name}.png")
    if path.match(os.environ.get("PICTURES", "*")):
        path.write_bytes(base64.b64decode(tab.call("Page.captureScreenshot")["data"]))


def visit(page, *texts, height):
    tab.call("Emulation.setDeviceMetricsOverride", width=1100, height=height, deviceScaleFactor=1, mobile=False)
    tab.visit(f"http://{address(0)}/#{page}", *texts)


def create(topic, partitions):
    run(TOOL, "topic", "create", topic, "--partitions", partitions, "--replication-factor", 3, "-b", BOOTSTRAP)


def invoice(number):
    fields = {"id": number, "status": ("NEW", "PAID", "OVERDUE")[number % 3], "total": number * 37 % 200 + 0.25}
    fields |= {"issued": int(time.time() - 1000 + number) * 1000, "items": ["rope", "anchor", "sail"][: 1 + number % 2]}
    return f"customer-{number % 97}\t{json.dumps(fields)}\n"


def fill_invoices():
    create("invoices", 3)
    schema = Path("invoice.avsc")
    fields = [{"name": name, "type": kind} for name, kind in INVOICE_FIELDS.items()]
    schema.write_text(json.dumps({"type": "record", "name": "Invoice", "fields": fields}))
    run(TOOL, "schema", "register", "invoices-value", schema, "-b", BOOTSTRAP)
    lines = "".join(map(invoice, range(1000))).encode()
    run(TOOL, "produce", "invoices", "--encode", "--key-separator", "\\t", "--header", "source=web", "-b", BOOTSTRAP, stdin=lines)


def take_records():
    query = {"search": 'value.status == "NEW" and value.total > 100', "columns": "value.id, value.status, value.total"}
    visit(f"topics/invoices?{urlencode(query, quote_via=quote)}", "records found", height=900)
    tab.focus("document.querySelectorAll('summary.line')[1]", "a record")
    tab.press("Enter")
    tab.sees("issued", "Copy as JSON")
    tab.js("document.activeElement.blur(), scrollTo(0, 0)")
    take("console-records")


cluster.nodes[0].stop()
cluster.nodes[0].serve_http("schema.registry.listener")
cluster.nodes[0].start()
cluster.run("cluster", "wait")
for topic, partitions, count in ("orders", 6, 48_000), ("payments", 3, 31_000), ("shipments", 3, 12_000):
    create(topic, partitions)
    kcat("-P", "-K:", "-t", topic, stdin=b"".join(b'%d:{"order": %d}\n' % (n, n) for n in range(count)))
commit("accounting", "payments", 10_000)
fill_invoices()

tab = ConsoleTab(subprocess.DEVNULL)
consumer = subprocess.Popen(CONSUMER, stdout=subprocess.PIPE)  # it consumes only as fast as its output is read
try:
    tab.call("Emulation.setScrollbarsHidden", hidden=True)
    take_records()
    tab.call("Page.navigate", url="about:blank")
    for _ in range(45_000):
        consumer.stdout.readline()
    until_s = time.monotonic() + TRAFFIC_S
    while (left_s := until_s - time.monotonic()) > 0:
        rate = 1000 + int(400 * math.sin(left_s / 50))
        if left_s < 15 and not tab.text():
            visit("overview", "peak", height=855)
        run(*PERF_TEST, "--num-records", 2 * rate, "--throughput", rate)
        for _ in range(CONSUMED_PER_ROUND):
            consumer.stdout.readline()
    take("dashboard")
    visit("groups/billing", "billing-1", "peak", height=842)
    take("console-lag")
finally:
    consumer.kill()
    tab.close()
finish()
