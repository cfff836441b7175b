"""The page as a person uses it: on a desktop and on a phone, by keyboard, with markup wherever a client chooses the text."""
import base64
import contextlib
import datetime
import http.server
import json
import os
import pathlib
import subprocess
import sys
import threading
from urllib.parse import quote

from chromium import Chromium
from cluster import BOOTSTRAP, DIR, HOUR_AGO_MS, MARKUP, PEERS, address, append, ask, cluster, commit, create, run, run_cases, same, until
from wire_peer import ROOT
from wire_transact import transact

SCREENS = {"phone": (360, 740, "dark"), "desktop": (1280, 800, "light")}
LONG_NAME = "averylongname" * 19


def sees(*texts):
    until(lambda: all(text in (tab.js("document.body?.innerText") or "") for text in texts))


def visit(page, *texts, node=0):
    tab.call("Page.navigate", url=f"http://{address(node)}/#{page}")
    sees(*texts)


def focus(selector):
    tab.js(f"document.querySelector({json.dumps(selector)}).focus()")


def sees_orders(numbers):
    script = r"[...document.querySelectorAll('.record')].flatMap((r) => r.innerText.match(/(?<=order.: )\d+/) ?? []).map(Number)"
    until(lambda: tab.js(script) == list(numbers))


def check_screens(name):
    """Nothing is wider than the screen, the colours follow the system, and no text of a client has become an element."""
    for screen, (width, height, scheme) in SCREENS.items():
        tab.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=screen == "phone")
        tab.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        if folder := os.environ.get("SCREENSHOTS"):
            picture = tab.call("Page.captureScreenshot", captureBeyondViewport=True)["data"]
            pathlib.Path(folder, f"{name}-{screen}.png").write_bytes(base64.b64decode(picture))
        same(tab.js(f"[...document.querySelectorAll('body *')].filter((e) => e.getBoundingClientRect().right > {width}).map((e) => e.tagName)"), [])
        same(tab.js(r"getComputedStyle(document.body).backgroundColor.match(/\d+/)[0] < 128"), scheme == "dark")
    same(tab.js("[window.ran, document.querySelector('main img, main script')]"), [None, None])


def fill_cluster():
    create("orders")
    create("clicks", 3)
    create(LONG_NAME)
    append("orders", 0, [(n * 1000, b"customer-%d" % (n % 20), b'{"order": %d, "item": "rope"}' % n) for n in range(50)])
    append("orders", 0, [(50000, MARKUP.encode(), MARKUP.encode(), [(MARKUP.encode(), MARKUP.encode())]), (51000, b"\0\xff", b"w" * 500)])
    commit("billing", "orders", 10)
    commit("..", "orders", 52)


def case_the_overview_shows_nodes_and_throughput():
    visit("overview", "active controller", *BOOTSTRAP.split(","))
    until(lambda: ask("/topics/clicks/records", b"click") and tab.js("parseFloat(document.querySelector('.tile strong').innerText) > 0"))
    check_screens("overview")


def case_the_keyboard_leads_to_a_topic_and_a_refresh_keeps_the_focus():
    tab.press("Tab", "Tab", "Enter")
    sees("orders", LONG_NAME)
    check_screens("topics")
    tab.press("Tab", "ORD", "Tab")
    sees("0/s")
    tab.press("Enter")
    sees("20 records, the newest first")


def case_records_stay_text():
    sees(f"key\n{MARKUP}\nvalue\n{MARKUP}\nheader\n{MARKUP}: {MARKUP}", "00 ff", "All of it")
    check_screens("records")


def case_records_are_browsed_by_page_offset_time_and_key():
    focus(".row button")
    tab.press("Enter")
    sees_orders(range(31, 11, -1))
    focus("[name=way]")
    tab.press("ArrowDown", "ArrowDown", "Tab", "5", "Enter")
    sees_orders(range(5, 25))
    focus(".row button")
    tab.press("Enter")
    sees_orders(range(25, 45))
    focus("[name=way]")
    tab.call("Emulation.setTimezoneOverride", timezoneId="Asia/Shanghai")
    moment = datetime.datetime.fromtimestamp(HOUR_AGO_MS / 1000 + 47, datetime.timezone(datetime.timedelta(hours=8)))
    tab.js(f"document.querySelector('[name=time]').value = '{moment:%Y-%m-%dT%H:%M:%S}'")
    tab.press("ArrowDown", "Tab", "Enter")
    sees_orders([47, 48, 49])
    check_screens("time")
    focus("[name=way]")
    tab.press("ArrowDown", "Tab", "customer-3", "Enter")
    sees_orders([3, 23, 43])


def case_a_record_is_sent():
    focus("summary")
    tab.press("Enter", "Tab", "customer-3", "Tab", '{"order": 99}', "Tab", "Enter")
    sees("Written to partition 0 at offset 52")
    sees_orders([3, 23, 43, 99])
    check_screens("send")


def case_markers_and_aborted_records_are_labelled():
    create("ledger")
    transact(PEERS, "ledger", "clerk", "commit", "abort", "open")
    visit("topics/ledger", "3 records and 2 markers", "committed", "aborted", "an open transaction", "Consumers skip this offset")
    check_screens("transactions")


def case_groups_show_their_lag_and_their_names_stay_text():
    until(lambda: any(group["state"] == "Stable" for group in ask("/groups")["groups"]))
    visit("groups", "billing", MARKUP, "min)")
    check_screens("groups")
    visit("groups/" + quote(MARKUP, safe=""), "stable", f"client {MARKUP}")
    check_screens("group")
    visit("groups/..", "No consumer is connected")


def case_the_page_says_how_to_switch_records_on():
    visit("topics/orders", "admin.http.records=read", node=2)
    check_screens("off")
    visit("topics/orders", "admin.http.records=write", "customer-3", node=1)


def case_the_browser_has_no_complaint_and_would_refuse_markup():
    same(tab.complaints(), [])
    same(tab.js("try { document.body.innerHTML = '<b>x</b>' } catch (error) { error.name }"), "TypeError")


def case_a_form_of_another_site_sends_nothing():
    class OtherSite(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            action = f"http://{address(0)}/topics/{LONG_NAME}/records"
            self.wfile.write(f"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n<form method=post action={action}><button>Go</button>".encode())

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), OtherSite) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        tab.call("Page.navigate", url=f"http://127.0.0.1:{server.server_port}/")
        sees("Go")
        tab.js("document.forms[0].submit()")
        until(lambda: tab.call("Target.getTargetInfo")["targetInfo"]["url"].endswith("/records"))
        sees("other web sites are refused")
        server.shutdown()
    same(ask(f"/topics/{LONG_NAME}")["records"], 0)


def case_a_link_shows_its_topics_and_what_blocks_it():
    visit("links", "No links")
    source = (f"{ROOT}/deploy/local-cluster.sh", "--dir", DIR.parent / "source")
    stack.callback(run, source[0], "stop", *source[1:])
    run(source[0], "start", "--nodes", 1, "--port", 0, "--wait", *source[1:])
    brokers = run(source[0], "bootstrap", *source[1:]).decode().strip()
    run("kcat", "-P", "-b", brokers, "-t", "copied", stdin=b"x\n")
    for words in (["create", "old", "--source", brokers], ["pause", "old"]):
        run(f"{ROOT}/build/release/skiff", "link", *words, "--topic", "copied", "--bootstrap-server", BOOTSTRAP)
    sees(f"From {brokers}", "A promotion is blocked", "copied-0: paused")
    check_screens("links")


def case_a_lost_quorum_and_a_lost_node_are_explained():
    cluster("kill", 1)
    cluster("kill", 2)
    visit("overview", "no active controller", "Do not empty any disk")
    check_screens("trouble")
    cluster("kill", 0)
    sees("This node does not answer")


fill_cluster()
with contextlib.ExitStack() as stack:
    log = stack.enter_context(open(DIR.parent / "programs.log", "w"))
    consumer = subprocess.Popen(["kcat", "-q", "-b", BOOTSTRAP, "-X", f"client.id=client {MARKUP}", "-G", MARKUP, "clicks"], stdout=log, stderr=log)
    stack.callback(consumer.kill)
    tab = stack.enter_context(contextlib.closing(Chromium(log)))
    sys.exit(run_cases(globals()))
