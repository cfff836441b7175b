#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The console of a cluster without security: on a desktop and on a phone, by keyboard, with markup wherever a client chooses the text.
console.py has all of its jobs. SCREENSHOTS=DIR keeps a picture of each page."""
import contextlib
import http.server
import os
import subprocess
import threading
from urllib.parse import quote

from dashboard_rig import BOOTSTRAP, MARKUP, address, append, ask, cluster, commit, create, run_cases, same, until
from console_tab import ConsoleTab
from rig import finish, require_programs

require_programs(os.environ.get("CHROMIUM", "chromium"))
LONG_NAME = "averylongname" * 19


def visit(page, *texts, node=0):
    tab.visit(f"http://{address(node)}/#{page}", *texts)


def fill_cluster():
    create("orders")
    create("clicks", 3)
    create(LONG_NAME)
    append("orders", 0, [(n * 1000, b"customer-%d" % (n % 20), b'{"order": %d, "item": "rope"}' % n) for n in range(50)])
    append("orders", 0, [(50000, MARKUP.encode(), MARKUP.encode(), [(MARKUP.encode(), MARKUP.encode())]), (51000, b"\0\xff", b"w" * 500)])
    commit("billing", "orders", 10)
    commit("..", "orders", 52)


def case_the_overview_shows_nodes_and_traffic():
    visit("overview", "active controller", "peak", *BOOTSTRAP.split(","))
    tab.check_screens("open-overview")


def case_the_keyboard_leads_to_a_topic_and_a_refresh_keeps_the_focus():
    tab.activate("Topics")
    tab.sees("orders", LONG_NAME)
    tab.check_screens("open-topics")
    tab.fill(filter="ORD")
    tab.focus("document.querySelector('td a')", "the topic")
    tab.sees("0/s")
    tab.press("Enter")
    tab.sees("25 records, the newest first")


def case_only_requests_after_a_key_count_as_use_of_a_session():
    def polls():
        sent = [each["params"]["request"] for each in tab.events if each["method"] == "Network.requestWillBeSent"]
        return ["X-Skiff-Poll" in request["headers"] for request in sent if request["url"].endswith("/cluster")]

    visit("overview", "active controller")
    tab.call("Network.enable")
    tab.until(lambda: tab.text() and polls(), "a poll")
    same(set(polls()), {True})
    tab.press("Tab")
    tab.until(lambda: tab.text() and any(is_used(each) for each in tab.events), "a request that is no poll")
    tab.call("Network.disable")
    visit("topics/orders", "25 records, the newest first")


def is_used(event):
    return event["method"] == "Network.requestWillBeSent" and "X-Skiff-Poll" not in event["params"]["request"]["headers"]


def case_records_stay_text_and_are_searched_and_sent():
    tab.focus("document.querySelectorAll('summary')[1]", "a record")
    tab.press("Enter")
    tab.sees(f"Copy the key\n{MARKUP}\n", f"Copy the value\n{MARKUP}\nheaders\n{MARKUP}: {MARKUP}", "00 ff")
    tab.check_screens("open-records")
    tab.fill(search="customer-3")
    tab.press("Enter")
    tab.sees("3 records found among 52.")
    tab.submit("Send a record", "Send", "Written to partition 0 at offset 52", "4 records found", key="customer-3", value="x")


def case_groups_show_their_lag_and_their_names_stay_text():
    visit("groups", "billing", MARKUP, "stable", " min")
    tab.check_screens("open-groups")
    visit(f"groups/{quote(MARKUP, safe='')}?tab=members", f"client {MARKUP}")
    visit("groups/..?tab=members", "No consumer is connected")


def case_only_a_node_that_allows_it_shows_records_and_makes_changes():
    visit("topics/orders", "admin.http.records=read", node=2)
    tab.submit("Delete", "Close")
    tab.activate("Empty")
    tab.sees("admin.http.changes=true")
    tab.check_screens("open-off")
    visit("topics", "orders")
    tab.submit("Create a topic", "Create", "The topic fresh is created", "No records here", name="fresh")


def case_the_browser_has_no_complaint_and_would_refuse_markup():
    same([each for each in tab.complaints() if not each["params"].get("entry", {}).get("url", "").endswith("/schemas")], [])  # there is no registry
    same(tab.js("try { document.body.innerHTML = '<b>x</b>' } catch (error) { error.name }"), "TypeError")


def case_forms_want_units_and_ask_before_records_go():
    def retention():
        return next(row["value"] for row in ask("/commands/topic/config?name=orders")["output"] if row["setting"] == "retention.ms")

    visit("topics", "orders")
    tab.submit("Create a topic", "Create", "needs a unit, such as 30d", name="invoices", retention="30")
    tab.fill(retention="", settings="retention.ms=30")
    tab.activate("Create")
    tab.sees("all future records of topic invoices")
    ask("/topics/invoices", status=404)
    visit("topics/orders?tab=settings", "retention.ms")
    tab.submit("Edit", "Save", "Value in milliseconds", "about 53 record(s) of topic orders", row="retention.ms\t604800000", value="30")
    tab.fill(deletes=True)
    tab.fill(value="40")
    tab.misses("Delete these records")
    tab.activate("Save")
    tab.sees("Delete these records")
    same(retention(), "604800000")
    tab.fill(deletes=True)
    tab.activate("Save")
    tab.sees("retention.ms is changed")
    same(retention(), "40")


def case_a_form_of_another_site_sends_nothing():
    class OtherSite(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            action = f"http://{address(0)}/topics/{LONG_NAME}/records"
            self.wfile.write(f"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n<form method=post action={action}><button>Go</button>".encode())

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), OtherSite) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        tab.call("Page.navigate", url=f"http://127.0.0.1:{server.server_port}/")
        tab.sees("Go")
        tab.js("document.forms[0].submit()")
        until(lambda: tab.call("Target.getTargetInfo")["targetInfo"]["url"].endswith("/records"))
        tab.sees("other web sites are refused")
        server.shutdown()
    same(ask(f"/topics/{LONG_NAME}")["records"], 0)


def case_a_lost_quorum_and_a_lost_node_are_explained():
    cluster.nodes[1].kill()
    cluster.nodes[2].kill()
    visit("overview", "No controller is active", "Do not empty any disk")
    tab.check_screens("open-trouble")
    cluster.nodes[0].kill()
    tab.sees("This node does not answer")


fill_cluster()
with contextlib.ExitStack() as stack:
    log = stack.enter_context(open("programs.log", "w"))
    consumer = subprocess.Popen(["kcat", "-q", "-b", BOOTSTRAP, "-X", f"client.id=client {MARKUP}", "-G", MARKUP, "clicks"], stdout=log, stderr=log)
    stack.callback(consumer.kill)
    tab = stack.enter_context(contextlib.closing(ConsoleTab(log)))
    run_cases(globals())
finish()
