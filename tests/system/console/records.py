#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Records in headless Chromium: found, read and sent again. RECORDS=N is the size of the topic with the three bad ones. Arguments choose
cases by a part of their names. SCREENSHOTS=DIR keeps pictures of each view.

The cases share one node and one tab.
"""

import base64
import contextlib
import json
import os
import pathlib
import struct
import time
import zlib
from urllib.parse import quote, urlencode

from console_tab import MARKUP, ConsoleTab
from record_rig import ORDER, PAYMENTS, api, append, cluster, content, create, equal, order, run_cases, skiff, stored
from rig import require_programs, write
from secured import PLAIN_USERS
from wire_transact import transact

require_programs(os.environ.get("CHROMIUM", "chromium"))
LONG_SEARCH_S = 900  # a search gets only a small share of a busy machine
RECORDS = int(os.environ.get("RECORDS", "3000"))
BAD = "not in the topic's format"
EXACT = '{"id": 9223372036854775807, "price": 0.10000000000000000001, "name": "Jos\\u00e9", "to": {"city": "Oslo", "zip": [1, 2]}}'


def visit(topic, *texts, **values):
    tab.visit(f"https://{api.address}/#topics/{topic}?{urlencode(values, quote_via=quote)}", *texts)


def log_in(user):
    tab.visit(f"https://{api.address}/#topics", "Skiff")
    tab.until(lambda: "Log out" in tab.text() or "Password" in tab.text(), "the frame")
    if "Log out" in tab.text():
        tab.activate("Log out")
    tab.fill(user=user, password=PLAIN_USERS[user])
    tab.press("Enter")
    tab.sees("Log out")


def toggle_record(text):
    """Opens or closes the first record whose line has this text."""
    tab.focus(f"[...document.querySelectorAll('summary.line')].find((e) => e.innerText.includes({json.dumps(text)}))", text)
    tab.press("Enter")


def search(text, *texts, **values):
    tab.fill(search=text, **values)
    tab.activate("Show")
    tab.sees(*texts, seconds=LONG_SEARCH_S)


def texts_of(selector):
    return tab.js(f"[...document.querySelectorAll({json.dumps(selector)})].map((e) => e.innerText)")


def value_of(name):
    return tab.until(lambda: tab.js(f"document.querySelector('dialog [name={name}]')?.value"), name)


def copied(title):
    tab.activate(title)
    tab.sees("Copied.")
    return tab.js("document.querySelector('#toast').replaceChildren(), navigator.clipboard.readText()")


def downloaded(topic):
    tab.activate("Download")
    path = pathlib.Path(f"{topic}.jsonl")
    tab.until(path.exists, "the file")
    return path


def fill_orders():
    create("orders", 6, ORDER)
    for third in range(3):
        numbers = range(third, RECORDS - 3, 3)
        append("orders", [(b"bad-%d" % third, [order(5, status="PAYED").encode(), b"\0\0\0\0\1\2", b"\xca\xfe\xba\xbe"][third])], 2 * third)
        lines = "".join(f"customer-{number % 1000}\t{order(number)}\n" for number in numbers)
        skiff("produce", "orders", "--encode", "--key-separator", "\\t", "--header", "source=web", text=lines)


def case_three_bad_records_are_found_and_one_is_corrected():
    visit("orders", "25 records, the newest first")
    tab.check_screens("records-list")
    began = time.monotonic()
    tab.activate("Cannot be decoded")
    tab.sees(f"3 records found among {RECORDS:,}.", seconds=LONG_SEARCH_S)
    print(f"# {RECORDS:,} records searched in {time.monotonic() - began:.1f} s")
    equal(sorted(texts_of(".record .key")), ["bad-0", "bad-1", "bad-2"])
    equal(texts_of(".line .badge"), [BAD] * 3)
    toggle_record("bad-0")
    tab.sees("orders-value has a schema")
    tab.check_screens("records-bad")
    equal([json.loads(line)["value_bad"] for line in downloaded("orders").read_text().splitlines()], [True] * 3)
    tab.submit("Edit and send", "Send", "field status")
    tab.check_screens("send-edit")
    tab.fill(value=value_of("value").replace("PAYED", "PAID"), keeps_partition=True)
    tab.activate("Send")
    tab.sees("Written to partition 0", "3 records found")
    tab.activate("Show it")
    tab.sees("1 record, the oldest first", "bad-0", '"status": "PAID"')
    assert BAD not in tab.text()


def case_a_long_search_shows_progress_and_stops():
    create("long")
    append("long", [(None, b"needle")])
    append("long", [(None, b"z" * (1 << 20))] * 30, times=20, attributes=1)  # more than two requests scan
    visit("long", "Partitions\n1", start="offset", offset=601)
    tab.call("Fetch.enable", patterns=[{"urlPattern": "*&to=*"}])  # holds each request but the first
    search("needle", "not searched yet", start="")
    assert 0 < tab.js("document.querySelector('progress').position") < 1
    tab.check_screens("records-searching")
    tab.activate("Stop")
    tab.sees("Search on", "0 records found")
    tab.call("Fetch.disable")
    tab.activate("Search on")
    tab.sees("1 record found among 601.", seconds=LONG_SEARCH_S)


def case_a_filter_has_help_errors_at_its_field_and_columns():
    visit("orders", "the newest first")
    tab.activate("Help")
    tab.activate('value.status == "NEW" and value.total > 100')
    tab.press("Enter")
    tab.sees("25 records found among", "not searched yet")
    tab.check_screens("records-help")
    tab.activate("Help")
    tab.activate("Decoders and columns")
    tab.fill(columns="value.status, status")
    tab.press("Enter")
    tab.sees("“status” is not a field")
    tab.fill(columns="value.status, value.placed, value.items[0].name, header.source")
    tab.press("Enter")
    tab.visit(tab.js("location.href"), "25 records found among")
    status, placed, *others = texts_of(".record:first-child .cell")
    equal((status, placed[:13], others), ('"NEW"', "2026-01-01 01", ['"rope"', "web"]))
    tab.check_screens("records-columns")
    search('key == "é" and value.status == NEW', 'A text needs quotes: write "NEW"')
    equal((texts_of(".search-error mark"), tab.js("document.querySelector('[name=search]').ariaInvalid")), (["NEW"], "true"))
    tab.check_screens("records-error")
    search('value.stauts == "NEW"', "0 records found", "None of these records has value.stauts")
    assert "needs quotes" not in tab.text()


def case_a_tree_is_exact_folds_by_keyboard_and_is_copied():
    create("plain")
    append("plain", [(b"k", EXACT.encode(), [(b"source", b"web")]), (b"other", b"{}")])
    visit("plain", "2 records")
    toggle_record("Oslo")
    tab.sees('"id": 9223372036854775807\n"price": 0.10000000000000000001\n"name": "José"\n', '"city": "Oslo"\n')
    tab.focus("document.querySelector('.tree summary')", "a branch")
    tab.press("ArrowDown", "ArrowLeft")
    tab.misses("0: 1\n")
    tab.press("ArrowUp", "Enter")
    tab.misses('"city": "Oslo"\n')
    tab.press("ArrowRight")
    tab.sees('"city": "Oslo"\n')
    equal("".join(copied("Copy the value").split()), "".join(EXACT.split()))
    tab.js("navigator.clipboard.writeText = undefined")  # as without HTTPS
    equal(json.loads(copied("Copy as JSON"))["value"], EXACT)
    tab.js("document.querySelector('.tree details .column').click()")
    equal((texts_of(".record .cell"), tab.js("location.hash")), (["–", '"Oslo"'], "#topics/plain?columns=value.to.city"))


def case_search_finds_whatever_a_record_shows():
    create("payments", 1, PAYMENTS, "protobuf")
    skiff("produce", "payments", "--encode", '{"cents": 5}')
    skiff("produce", "payments", "--encode", "--message", "Refund", '{"reason": "torn", "method": "CASH"}')
    append("plain", [(b"\0\xfe", b"\1\2\xff", [(b"id", b"\0\7")])])
    for topic, text in ("plain", "Oslo"), ("plain", "00 fe"), ("payments", '"5"'), ("orders", "customer"):
        visit(topic, "the oldest first", start="oldest")
        toggle_record(text)
        for shown in tab.until(lambda: tab.js(SHOWN_TEXTS), "the opened record"):
            assert stored(topic, search=shown, zone=60, limit=1, **{"in": "auto"}), f"{shown!r} is not found in {topic}"
    assert texts_of(".date")[0].startswith("2026-01-01 01:00:00.1")
    tab.check_screens("records-tree")
    visit("payments", "1 record found among 2.", search='"method": "CARD"')


SHOWN_TEXTS = """[...document.querySelectorAll('.record[open] :is(.leaf, .date, pre, .time)')].flatMap((e) =>
  e.matches('.leaf') ? [[...e.querySelectorAll(':scope > span:not(.date)')].map((each) => each.textContent).join('')] : e.textContent
).filter((text, _, all) => all.length > 1 && !/^\\d+: /.test(text))"""


def case_a_column_shows_what_the_filter_of_its_path_finds():
    create("named", 1, 'syntax = "proto3"; message Order { int32 order_id = 1; repeated string tags = 2; }', "protobuf")
    skiff("produce", "named", "--encode", '{"order_id": 5, "tags": ["a", "b"]}')
    append("named", [(None, b'{"a": 1, "a": 2, "it\'s": 3, "orderId": 4}', [(b"h", b"1"), (b"h", b"2")])])
    shown = {
        "value.order_id": ["5", "–"],
        "value.tags[*]": ['"a", "b"', "–"],
        "Value.a": ["–", "2"],
        "value['it\\'s']": ["–", "3"],
        "header.h": ["–", "1, 2"],
    }
    visit("named", "2 records", start="oldest", columns=", ".join(shown))
    tab.check_screens("records-paths")
    for i, (path, cells) in enumerate(shown.items()):
        equal(texts_of(".record .cell")[i :: len(shown)], cells)
        equal([record["offset"] for record in stored("named", filter=f"{path} exists")], [1 - cells.index("–")])


def case_json_that_breaks_its_schema_is_a_tree_and_is_edited_among_many_headers():
    create("totals", 1, '{"type": "object", "properties": {"total": {"minimum": 0}}}', "json")
    skiff("produce", "totals", "--encode", '{"total": 1}')
    prefix = base64.b64decode(stored("totals")[0]["value"]["base64"])[:5]
    append("totals", [(None, b'{"total": -5}', [(b"__value_schema_id", prefix), *((b"h%d" % i, b"v") for i in range(70))])])
    visit("totals", BAD)
    toggle_record("-5")
    tab.sees('"total": -5\n', "totals-value version 1")
    tab.check_screens("records-misfit")
    tab.activate("Edit and send")
    tab.fill(value='{"total":5}', headers=value_of("headers").replace("h9: v", "h9: w"))
    tab.activate("Send")
    tab.sees("at offset 2")
    original, sent = stored("totals")[1:]
    original["headers"][10]["value"] = "w"
    equal(content(sent), (None, '{"total":5}', original["headers"]))


def case_a_huge_value_takes_little_of_the_page():
    create("huge")
    wide = {"text": "x" * 300_000, "list": list(range(50_000)), "deep": json.loads("[" * 400 + "]" * 400)}
    append("huge", [(b"wide", json.dumps(wide).encode())])
    append("huge", [(b"cut", b"y" * (2 << 20) + b"end")], attributes=1)
    visit("huge", "the newest first")
    toggle_record("wide")
    tab.sees("50,000 items", "298,002 more characters")
    tab.focus("document.querySelector('.tree summary')", "the list")
    tab.press("Enter")
    tab.activate("… 49,900 more")
    tab.sees("199: 199", "49,800 more")
    assert tab.js("document.querySelectorAll('.record *').length") < 5000
    toggle_record("wide")
    toggle_record("cut")
    tab.sees("too large to be shown whole")
    assert "Copy the value" not in tab.text() and "Edit and send" not in tab.text()
    tab.check_screens("records-huge")
    tab.submit("Send again", "Send", "at offset 2")
    equal([record["offset"] for record in stored("huge", search="yend", **{"from": 2})], [2])


def case_decoders_are_chosen_and_numbers_are_edited_as_numbers():
    create("counts")
    append("counts", [(b"rope", struct.pack(">q", 2**53 + 1)), (b"sail", b"many")])
    visit("counts", "00 20 00 00 00 00 00 01")
    tab.activate("Decoders and columns")
    tab.fill(key_decoder="hex", value_decoder="long")
    tab.activate("Apply")
    tab.sees("72 6f 70 65", "9007199254740993", "does not fit the decoder")
    tab.check_screens("records-decoders")
    toggle_record("9007199254740993")
    tab.submit("Edit and send", "Send", "a whole number from", value="1.5")
    tab.fill(value=-2)
    tab.activate("Send")
    tab.sees("at offset 2")
    equal(content(stored("counts")[2]), ("rope", {"base64": "//////////4="}, []))
    append("counts", [(b"bare", b"\x08\x07")])
    skiff("schema", "register", "shop.Payment", write("payment.proto", PAYMENTS))
    tab.fill(value_decoder="schema", value_subject="shop.Payment")
    tab.activate("Apply")
    tab.visit(tab.js("location.href"), '"cents": "7"')
    tab.check_screens("records-subject")
    skiff("group", "reset", "billing", "--topic", "counts", "--to", 1, "--yes")
    visit("__consumer_offsets", '"group": "billing"')
    toggle_record("billing")
    tab.check_screens("records-internal")


def case_the_send_form_has_an_example_and_warns():
    create("keyed", 4, ORDER)
    visit("keyed", "No records here")
    tab.activate("Send a record")
    assert '"status": "NEW"' in value_of("value")
    tab.fill(key="erik", partitioner="crc32")
    tab.check_screens("send-new")
    tab.activate("Send")
    tab.sees(f"Written to partition {zlib.crc32(b'erik') % 4}", '"status": "NEW"')
    tab.submit("Send a record", "Send", f"Its value is {BAD}", "its key has records in partition", key="erik", value_format="")
    tab.check_screens("send-warning")
    equal(len(stored("keyed")), 1)
    tab.insist("Send")
    tab.sees("2 records, the newest first", BAD)


def case_an_edit_keeps_the_protobuf_message_and_what_was_not_edited():
    create("refunds", 1, PAYMENTS, "protobuf")
    visit("refunds", "No records here")
    tab.activate("Send a record")
    tab.fill(value_message="shop.Refund", key_format="hex", key="00 ff")
    tab.activate("Example value")
    tab.until(lambda: "reason" in value_of("value"), "the example")
    tab.activate("Send")
    tab.sees("1 record, the newest first")
    toggle_record("reason")
    tab.submit("Edit and send", "Send", "at offset 1", value='{"reason": "wet"}')
    sent = stored("refunds", decode=1)[1]
    equal(
        (sent["key"], sent["decoded_value"]["message"], sent["decoded_value"]["json"]),
        ({"base64": "AP8="}, "shop.Refund", '{"reason":"wet"}'),
    )


def case_an_edit_keeps_the_line_ends():
    create("lines")
    append("lines", [(b"k", b"MSH|1\rPID|2\r\nOBX|3\n")])
    visit("lines", "1 record")
    toggle_record("MSH")
    tab.submit("Edit and send", "Send", "at offset 1", value="MSH|1\nPID|7\nNTE|8\nOBX|3\n")
    equal(stored("lines")[1]["value"], "MSH|1\rPID|7\r\nNTE|8\r\nOBX|3\n")
    visit("lines", "no schema to check", search="cannot be decoded")


def case_an_edit_is_encoded_in_the_context_of_its_record():
    for subject, field in ("ages-value", "age"), (":.shop:stock-value", "count"), (":.shop:stock-value", "amount"):
        schema = {"type": "record", "name": "R", "fields": [{"name": field, "type": "int", "default": 0}]}
        skiff("schema", "register", subject, write("r.avsc", json.dumps(schema)))
    create("stock")
    skiff("produce", "stock", "--subject", ":.shop:stock-value", "--version", 1, '{"count": 3}')
    visit("stock", '{"count": 3}')
    toggle_record("count")
    tab.submit("Edit and send", "Send", "at offset 1", value='{"count": 4}')
    equal(stored("stock")[1]["value"], {"base64": "AAAAAAEI"})  # the id 1 of that context, and 4


def case_records_with_markup_and_odd_bytes_stay_text_and_are_sent_again():
    marked = json.dumps({MARKUP: [MARKUP]}).encode()
    create("odd")
    create("copies", 3)
    append("odd", [(MARKUP.encode(), marked, [(MARKUP.encode(), b"\0"), (b"a", MARKUP.encode()), (b"none", None)]), (b"gone", None)])
    visit("odd", "2 records", columns=f"value[{json.dumps(MARKUP)}], header.a")
    toggle_record("window.ran")
    tab.sees(f"a: {MARKUP}", json.dumps(MARKUP))
    tab.check_screens("records-markup")
    tab.activate("Send again")
    tab.fill(topic="copies", keeps_partition=True, keeps_time=True)
    tab.check_screens("send-again")
    tab.activate("Send")
    tab.sees("Written to partition 0 of copies")
    original = stored("odd")[0]
    equal(stored("copies"), [original])
    tab.activate("Edit and send")
    tab.fill(headers="a: b", header_2=True)
    tab.check_screens("send-markup")
    tab.activate("Send")
    tab.sees("at offset 2")
    equal(content(stored("odd")[2]), (MARKUP, marked.decode(), [original["headers"][0], {"key": "a", "value": "b"}]))
    toggle_record("window.ran")
    toggle_record("gone")
    tab.submit("Edit and send", "Send", "at offset 3", key="gone too")
    equal(content(stored("odd")[3]), ("gone too", None, []))
    search(f"key == {MARKUP}", "A value is missing here")
    tab.check_screens("records-markup-error")


def case_a_download_is_what_produce_reads_and_has_no_uncommitted_record():
    create("ledger")
    create("restored")
    append("ledger", [(b"\xff", b"\0first", [(b"\xfe", None)]), (b"gone", None)])
    transact(cluster.peers, "ledger", "clerk", "abort", "commit", "open")
    visit("ledger", "5 records and 2 markers")
    path = downloaded("ledger")
    tab.sees("The download has 3 of 5 records")
    tab.check_screens("records-download")
    skiff("produce", "restored", "--records", text=path.read_text())
    equal(list(map(content, stored("restored"))), [content(x) for x in stored("ledger") if x["value"] not in ("abort", "open")])
    toggle_record("open transaction")
    tab.submit("Send again", "Send", "may still be aborted")
    tab.check_screens("send-uncommitted")


def case_a_user_with_few_rights_is_told_beforehand():
    skiff("acl", "add", "viewer", "--operation", "Read", "--topic", "orders")
    skiff("acl", "add", "viewer", "--operation", "Write", "--topic", "orders-fixed")
    create("orders-fixed")
    log_in("viewer")
    visit("orders", "25 records")
    for title, right in ("Send a record", "Write"), ("Empty", "Delete"), ("Delete", "Delete"):
        tab.is_refused(title, f"it needs {right} on the topic orders")
        tab.close_dialog()
    toggle_record("customer")
    tab.check_screens("records-viewer")
    tab.activate("Send again")
    tab.sees("User:viewer may not do this: it needs Write on the topic orders")
    tab.check_screens("send-denied")
    tab.fill(topic="orders-fixed")
    tab.activate("Send")
    tab.sees("Written to partition 0 of orders-fixed")
    skiff("acl", "add", "viewer", "--operation", "Write", "--topic", "orders")
    tab.activate("Send a record")
    tab.sees("Send a record to orders")


def case_no_script_has_failed():
    equal([each for each in tab.complaints() if each["params"].get("entry", {}).get("source") != "network"], [])


fill_orders()
with open("programs.log", "w") as log, contextlib.closing(ConsoleTab(log)) as tab:
    tab.call("Security.setIgnoreCertificateErrors", ignore=True)  # the test's own authority
    tab.call("Emulation.setTimezoneOverride", timezoneId="Europe/Oslo")
    tab.call("Emulation.setFocusEmulationEnabled", enabled=True)
    tab.call("Browser.grantPermissions", permissions=["clipboardReadWrite", "clipboardSanitizedWrite"])
    tab.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=os.getcwd())
    log_in("admin")
    run_cases(globals())
