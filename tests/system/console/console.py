#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Each job of the console in headless Chromium, on three secured nodes. SCREENSHOTS=DIR keeps pictures of each page.

The cases share one cluster and one tab, and run in their order. Arguments choose cases by a part of their names.
"""

import contextlib
import datetime
import json
import os
import struct
import subprocess
import sys
import time
import traceback
from urllib.parse import quote

import wire_cases
from console_tab import MARKUP, ConsoleTab
from node_process import Node
from rig import TOOL, check, eventually, finish, require_programs, tool, write
from secured import PLAIN_USERS, Visitor, secured_cluster
from wire_peer import ask_any
from wire_transact import transact

require_programs(os.environ.get("CHROMIUM", "chromium"))
DENIED = "uthoriz"
IDLE_GROUP = "idle " + MARKUP
HOUR_AGO_MS = int(time.time() - 3600) * 1000
FIELDS = [{"name": "id", "type": "long"}, {"name": "item", "type": "string", "doc": MARKUP}]
NOTE = {"name": "note", "type": ["null", "string"], "default": None}

cluster = secured_cluster(3, {"transaction.partition.verification.enable": "false", "default.replication.factor": 3, "num.shards": 2,
                             "iceberg.warehouse": "file://" + os.getcwd(), "iceberg.command.config": os.path.abspath("admin.properties")})
cluster.nodes[1].settings["admin.http.command.config"] = cluster.client_config
cluster.start()
started_s = time.monotonic()
skiff = cluster.run
api = Visitor(cluster.nodes[0])
assert api.log_in("admin") == 200


def order_schema(*more):
    return json.dumps({"type": "record", "name": "Order", "fields": [*FIELDS, *more]})


def get(path):
    status, answer = api.ask(path)
    assert status == 200, answer
    return answer.get("output", answer)


def visit(page, *texts):
    tab.visit(f"https://{api.address}/#{page}", *texts)


def log_in(user, password=None):
    visit("overview", "Skiff")
    tab.until(lambda: "Log out" in tab.text() or "Password" in tab.text(), "the frame")
    if "Log out" in tab.text():
        tab.activate("Log out")
    tab.fill(user=user, password=password or PLAIN_USERS[user])
    tab.press("Enter")
    tab.sees("Log out")


def append(topic, records):
    """One batch of (milliseconds after HOUR_AGO_MS, key, value[, headers]) in partition 0."""
    raw = b"".join(wire_cases.record(i, *rest, timestamp_delta=ms) for i, (ms, *rest) in enumerate(records))
    batch = wire_cases.batch([b""] * len(records), records=raw, timestamp=HOUR_AGO_MS, latest=HOUR_AGO_MS + records[-1][0])
    ask_any(cluster.peers, "Produce", 9, {**wire_cases.produce(None, 9, batch, topic, 0), "TimeoutMs": 30000})


def sees_orders(numbers):
    script = r"[...document.querySelectorAll('.record .value')].flatMap((e) => e.innerText.match(/(?<=order.: )\d+/) ?? []).map(Number)"
    tab.until(lambda: tab.js(script) == list(numbers), list(numbers))


def search(**values):
    tab.fill(**values)
    tab.activate("Show")


def offsets_of(group):
    return [row["offset"] for row in get("/commands/group/describe?name=" + quote(group, safe=""))[0]["partitions"]]


def start_consumer(*words):
    command = [TOOL, "consume", *words, "--bootstrap-server", cluster.address, "--command-config", "consumer.properties"]
    with open(cluster.client_config) as admin:
        write("consumer.properties", admin.read() + "client.id=client " + MARKUP.replace("\\", "\\\\") + "\n")
    consumer = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=log)
    stack.callback(consumer.kill)
    return consumer


# ---- as a super user ----


def case_a_link_leads_through_the_login_to_its_view():
    visit("access?tab=quotas", "Password")
    tab.press("admin", "Tab", "wrong", "Enter")
    tab.sees("The name or the password is wrong")
    tab.check_screens("login")
    tab.fill(password=PLAIN_USERS["admin"])
    tab.press("Enter")
    tab.sees("There is no quota", "Log out")
    assert tab.js("document.cookie") == ""


def case_a_topic_is_created_and_changed():
    visit("topics", "Create a topic")
    tab.submit("Create a topic", "Create", "retention.mss", name="orders", partitions=2, retention="3d", settings="retention.mss=1")
    tab.check_screens("topic-create")
    tab.fill(settings="max.message.bytes = 2MB")
    tab.activate("Create")
    tab.sees("The topic orders is created", "Partitions\n2\nReplicas\n3", "No records here")
    tab.activate("Settings")
    tab.sees("259200000 (3 days)")
    tab.submit("Edit", "Save", "43200000 (12 h)", row="retention.ms\t259200000", value="12h")
    tab.check_screens("topic-settings")
    tab.submit("Edit", "Save", "back to its default", row="max.message.bytes", unset=True)
    tab.submit("Add a setting", "Save", "schema.check is set", setting="schema.check", value="none")
    own = {row["setting"]: row["value"] for row in get("/commands/topic/config?name=orders") if row["source"] == "topic"}
    assert own == {"retention.ms": "43200000", "schema.check": "none"}, own
    tab.activate("Partitions")
    tab.submit("Add partitions", "Add", "Partitions\n3", partitions=3)
    tab.check_screens("topic-partitions")


def case_records_are_browsed_by_page_offset_and_time():
    append("orders", [(n * 1000, b"customer-%d" % (n % 20), b'{"order": %d, "item": "rope"}' % n) for n in range(60)])
    append("orders", [(60000, MARKUP.encode(), MARKUP.encode(), [(MARKUP.encode(), b"trace-7")]), (61000, b"\0\xff", b"w" * 500)])
    visit("topics/orders", "25 records, the newest first")
    tab.focus("document.querySelectorAll('summary')[1]", "a record")
    tab.press("Enter")
    tab.sees(f"{MARKUP}: trace-7", "00 ff")
    tab.check_screens("records")
    tab.activate("Older records")
    sees_orders(range(59, 11, -1))
    search(start="offset", offset=5)
    sees_orders(range(5, 30))
    tab.call("Emulation.setTimezoneOverride", timezoneId="Asia/Shanghai")
    moment = datetime.datetime.fromtimestamp(HOUR_AGO_MS / 1000 + 57, datetime.timezone(datetime.timedelta(hours=8)))
    tab.fill(start="time")
    tab.js(f"document.querySelector('[name=time]').value = '{moment:%Y-%m-%dT%H:%M:%S}'")
    tab.activate("Show")
    sees_orders([57, 58, 59])
    tab.call("Emulation.setTimezoneOverride", timezoneId="UTC")
    tab.visit(tab.js("location.href"), "the oldest first")
    sees_orders([57, 58, 59])


def case_records_are_searched_by_key_value_and_header():
    visit("topics/orders", "the newest first")
    search(search="customer-3", **{"in": "exact"})
    sees_orders([43, 23, 3])
    search(search="customer-1", start="oldest", **{"in": "key"})
    sees_orders([1, *range(10, 20), 21, *range(30, 40), 41, 50, 51])
    search(search='": 42', **{"in": "value"})
    sees_orders([42])
    search(search="trace-7")
    tab.sees("0 records found among 62.")
    search(**{"in": "header"})
    tab.sees("1 record found among 62.", MARKUP)


def case_a_search_goes_through_two_million_records():
    skiff("topic", "create", "clicks", "--replication-factor", 1)
    append("clicks", [(0, None, b"needle")])
    skiff("producer-perf-test", "--topic", "clicks", "--num-records", 2_000_000, "--record-size", 8, "--throughput", -1)
    visit("topics/clicks?search=needle", "1 record found among 2,000,001.")


def case_records_are_followed_and_sent():
    visit("topics/orders?start=live", "Following")
    tab.submit("Send a record", "Send", "Written to partition 1 at offset 0", key="k", partition=1, value='{"order": 77}', headers="a: b")
    tab.until(lambda: '"order": 77' in tab.js("document.querySelector('.record').innerText"), "the record on top")
    append("orders", [(62000, None, b'{"order": 78}')])
    tab.sees('"order": 78')
    tab.activate("Stop")
    tab.submit("Send a record", "Send", "at offset 1", key="k", partition=1, tombstone=True)
    sent = [(each["value"], each["headers"]) for each in get("/topics/orders/records?partition=1")["records"]]
    assert sent == [('{"order": 77}', [{"key": "a", "value": "b"}]), (None, [])], sent


def case_schemas_are_registered_compared_and_deleted():
    visit("schemas", "No schemas yet")
    for subject in "orders-value", MARKUP:
        visit("schemas", "Register a schema")
        tab.submit("Register a schema", "Register", "Version 1", name=subject, schema=order_schema())
    tab.submit(
        "New version", "Register", "incompatible with an earlier version:\nAt", schema=order_schema({"name": "price", "type": "int"})
    )
    tab.check_screens("schema-register")
    tab.fill(schema=order_schema(NOTE))
    tab.activate("Register")
    tab.sees("Changes from version 1 to 2", '+       "name": "note",')
    assert tab.js("document.querySelector('del')") is None
    tab.submit("Compatibility", "Save", "Compatibility\nFULL", level="FULL")
    tab.check_screens("schema")
    visit("schemas", MARKUP, "orders-value")
    tab.check_screens("schemas")
    tab.activate(MARKUP)
    tab.submit("Delete", "Delete", "is deleted", confirmation=MARKUP)
    assert [each["name"] for each in get("/schemas")["subjects"]] == ["orders-value"]


def case_records_are_encoded_decoded_and_searched_by_their_schema():
    visit("topics/orders?partition=2", "No records here")
    tab.submit("Send a record", "Send", "field id", partition=2, value='{"id": "x", "item": "rope"}')
    tab.check_screens("send")
    tab.fill(value=json.dumps({"id": 2**63 - 1, "item": MARKUP}))
    tab.activate("Send")
    tab.sees("Written to partition 2", '{"id": 9223372036854775807,')
    assert api.ask("/topics/orders/records?partition=2", struct.pack(">bi", 0, 999) + b"x")[0] == 200
    search(search='"id":92233')
    tab.sees("1 record found among 2.")
    search(search="")
    tab.sees("2 records, the newest")
    for index in 0, 1:
        tab.focus(f"document.querySelectorAll('summary')[{index}]", "a record")
        tab.press("Enter")
    tab.sees('"id": 9223372036854775807', "AVRO, schema", "not in the topic's format")
    tab.check_screens("records-decoded")


def case_a_group_shows_members_and_rebalances():
    consumer = start_consumer("orders", "--group", MARKUP)
    visit("groups", MARKUP, "stable")
    tab.activate(MARKUP)
    tab.activate("Members")
    tab.sees(f"client {MARKUP}", "orders")
    tab.check_screens("group-members")
    tab.activate("Rebalances")
    tab.sees("joined")
    tab.check_screens("group-rebalances")
    tab.submit("Reset offsets", "Preview", "can be reset only while it has none")
    visit("access?tab=connections", f"client {MARKUP}", "TLS, PLAIN")
    tab.check_screens("connections")
    consumer.terminate()


def case_a_group_is_reset_after_a_preview():
    skiff("group", "reset", IDLE_GROUP, "--topic", "orders:0", "--to", 10, "--yes")
    skiff("topic", "create", "__share_group_state", "--replica-assignment", 2)  # goes offline with that node later
    skiff("group", "reset", "workers", "--share", "--topic", "orders:0", "--to", 60, "--yes")
    visit("topics/orders?tab=groups", "empty\t0\t53", "share")
    tab.check_screens("topic-groups")
    visit("groups", IDLE_GROUP, "share\tempty\t0\t3")
    tab.check_screens("groups")
    tab.activate(IDLE_GROUP)
    tab.sees("Lag\n53")
    tab.submit("Reset offsets", "Preview", "skip 53 records", target="latest")
    tab.fill(target="shift", shift=-4)
    tab.activate("Preview")
    tab.sees("orders-0: 10 → 6 (repeats 4)")
    tab.check_screens("group-reset")
    assert offsets_of(IDLE_GROUP) == [10]
    tab.activate("Reset")
    tab.sees("1 offset reset", "Lag\n57")
    assert offsets_of(IDLE_GROUP) == [6]


def case_charts_show_what_happened_before_the_page_was_opened():
    path = "/history?group=" + quote(IDLE_GROUP, safe="")
    assert eventually(lambda: time.sleep(1) or get(path)["lag"][-2] == 57, 120), get(path)
    skiff("group", "reset", IDLE_GROUP, "--to", 50, "--yes")
    assert eventually(lambda: get(path)["lag"][-1] == 13), get(path)
    visit("groups/" + quote(IDLE_GROUP, safe=""), "peak 57")
    tab.check_screens("group")
    tab.focus("document.querySelector('.chart')", "the chart")
    tab.press("ArrowLeft")
    tab.sees(" at ")
    history = get("/history?topic=clicks")
    spans = [(after - before) / 1000 for before, after in zip(history["times"], history["times"][1:], strict=False)]
    total = sum((rate or 0) * span for rate, span in zip(history["records_in"][1:], spans, strict=True))
    assert 1_990_000 < total, total
    visit("topics/clicks?tab=traffic", "Records in", "peak")
    tab.check_screens("topic-traffic")
    visit("overview", "has no members, and is 13 records behind", "peak", "active controller")
    assert tab.js("document.querySelectorAll('.chart .line').length") == 3
    tab.check_screens("overview")


def case_users_acls_and_quotas_are_managed():
    visit("access", "There is no SCRAM user")
    tab.submit("Create a user", "Create", "SCRAM-SHA-512\tIts ACLs", name=MARKUP, password="first")
    tab.submit("Password", "Save", "The password is changed", password="second, " + MARKUP)
    tab.check_screens("users")
    tab.activate("ACLs")
    tab.submit("Add ACLs", "Add", "at least one operation", name=MARKUP, resource="orders")
    tab.fill(Read=True, Write=True)
    tab.check_screens("acl-add")
    tab.activate("Add")
    tab.sees("allow\tWrite\tTopic\torders")
    tab.submit(
        "Add ACLs", "Add", f"deny\tAll\tGroup\t{MARKUP} prefix", name=MARKUP, deny="1", type="group", resource=MARKUP, prefix="1", All=True
    )
    tab.check_screens("acls")
    for row in "Write", "prefix":
        tab.submit("Remove", "Remove it", "The ACL is removed", row=row)
        tab.misses(row)
    assert [acl["operation"] for acl in get("/commands/acl/list")] == ["READ"]
    tab.activate("Quotas")
    tab.submit("Set a quota", "Save", "producer_byte_rate", "MiB/s", user="(default)", client_id=MARKUP, value="10MB")
    tab.check_screens("quotas")


def case_transactions_are_shown_and_ended():
    skiff("topic", "create", "ledger")
    transact(cluster.peers, "ledger", MARKUP, "commit", "abort", "open")
    visit("topics/ledger", "3 records and 2 markers", "committed", "aborted", "an open transaction")
    tab.check_screens("records-transactions")
    visit("transactions", "ongoing")
    tab.check_screens("transactions")
    tab.activate(MARKUP)
    tab.sees("ledger-0")
    tab.check_screens("transaction")
    tab.submit("Terminate", "Terminate it", "its producer is fenced", "No partition is in an open transaction")
    given = ask_any(cluster.peers, "InitProducerId", 4, {"TransactionalId": "lost", "TransactionTimeoutMs": 900000})
    fields = {"attributes": 0x10, "timestamp": HOUR_AGO_MS, "pid": given["ProducerId"], "epoch": given["ProducerEpoch"], "sequence": 0}
    ask_any(cluster.peers, "Produce", 9, wire_cases.produce(None, 9, wire_cases.batch([b"x"], **fields), "ledger", transactional="lost"))
    visit("transactions?tab=hanging", "ledger-0")
    tab.check_screens("hanging")
    tab.submit("Abort", "Abort it", "The transaction is aborted", "No transaction has been open")


def case_a_link_is_paused_and_resumed():
    source = Node("source", {"PLAINTEXT": "PLAINTEXT"}, {}).start()
    assert tool("topic", "create", "copied", "-b", source.address("PLAINTEXT"))[0] == 0
    skiff("link", "create", "old", "--source", source.address("PLAINTEXT"), "--topic", "copied")
    visit("links", "copying")
    tab.submit("Pause", "Pause", "copied-0: paused")
    tab.check_screens("links")
    tab.submit("Resume", "Resume", "copies again", "copying")


def case_a_table_shows_its_rows_and_why_it_is_stopped():
    visit("tables", "No tables")
    skiff("topic", "create", "lake", "iceberg.mode=append", "iceberg.commit.ms=1000")
    skiff("topic", "create", "uncompacted", "iceberg.mode=latest")
    visit("tables", "running", "stopped", "cleanup.policy=compact", "ATTACH")
    tab.check_screens("tables")
    skiff("topic", "delete", "lake", "uncompacted", "--yes")
    for topic in "lake", "uncompacted":
        skiff("topic", "purge", topic, "--yes")


def case_a_node_shows_its_disks_partitions_and_settings():
    visit("overview", "Node 1")
    tab.activate("Node 1")
    tab.sees("node1.data", "online")
    tab.check_screens("node")
    tab.activate("Partitions")
    tab.sees("orders")
    tab.activate("Settings")
    tab.fill(filter="jaas")
    tab.sees("sasl.jaas.config\thidden")
    tab.fill(filter="log.cleaner.backoff")
    tab.submit("Edit", "Save", "120000 (2 min)\tnode", row="log.cleaner.backoff.ms", value="2m")


# ---- as a user who lacks the right ----


def state_of_cluster():
    lists = [get("/commands/" + path) for path in ("acl/list", "user/list", "quota/list", "topic/config?name=orders")]
    lists.append([each["id"] for each in get("/commands/topic/deleted")])
    topics = [(each["name"], each["partition_count"], each["records"]) for each in get("/topics")["topics"] if not each["internal"]]
    return lists, topics, offsets_of(IDLE_GROUP), get("/schemas/versions?name=orders-value"), get("/links")["links"][0]["state"]


def case_a_user_without_rights_sees_nothing():
    log_in("viewer")
    tab.sees("may not Describe the cluster")
    tab.check_screens("denied-overview")
    for page, words in {
        "topics": "no topic that you may see",
        "topics/orders": "may not Describe the topic",
        "groups": "no group that you may see",
        "groups/workers": DENIED,
        "schemas": "No schemas",
        "schemas/orders-value": "is denied",
        "access": DENIED,
        "access?tab=acls": DENIED,
        "access?tab=quotas": DENIED,
        "access?tab=connections": "Describe",
        "transactions": "no transactional id that you may see",
        "nodes/1?tab=settings": DENIED,
        "links": "no links",
    }.items():
        visit(page, words)
        tab.misses(MARKUP)


def case_a_user_who_may_only_look_changes_nothing():
    transact(cluster.peers, "ledger", "clerk", "open")
    skiff("topic", "create", "gone")
    skiff("topic", "delete", "gone", "--yes")
    skiff("acl", "add", "viewer", "--operation", "Describe,DescribeConfigs", "--topic", "*", "--group", "*", "--cluster")
    skiff("acl", "add", "viewer", "--operation", "Describe", "--transactional-id", "*")
    before, logged = state_of_cluster(), len(cluster.audit(event="http", principal="User:viewer", allowed=False))
    visit("topics/orders", "User:viewer may not Read the topic")
    tab.check_screens("denied-records")
    group = "groups/" + quote(IDLE_GROUP, safe="")
    jobs = [
        ("topics", "Create a topic", "Create", {"name": "mine"}),
        ("topics?tab=deleted", "Undelete", "Undelete it", {}),
        ("topics?tab=deleted", "Purge", "Purge it", {"confirmation": "gone"}),
        ("topics/orders?tab=settings", "Edit", "Save", {"value": "1d", "row": "43200000"}),
        ("topics/orders?tab=partitions", "Add partitions", "Add", {"partitions": 9}),
        ("topics/orders?tab=groups", "Send a record", "Send", {"value_format": "", "value": "x"}),
        ("topics/orders?tab=groups", "Empty", "Empty it", {"confirmation": "orders"}),
        ("topics/orders?tab=groups", "Delete", "Delete it", {"confirmation": "orders"}),
        (group, "Delete", "Delete it", {"confirmation": IDLE_GROUP}),
        ("schemas", "Register a schema", "Register", {"name": "orders-value", "schema": order_schema(NOTE)}),
        ("schemas/orders-value", "Compatibility", "Save", {"level": "NONE"}),
        ("schemas/orders-value", "Delete", "Delete", {"confirmation": "orders-value"}),
        ("access", "Create a user", "Create", {"name": "friend", "password": "x"}),
        ("access", "Password", "Save", {"password": "x"}),
        ("access", "Delete", "Delete it", {"confirmation": MARKUP}),
        ("access?tab=acls", "Add ACLs", "Add", {"name": "viewer", "resource": "*", "All": True}),
        ("access?tab=acls", "Remove", "Remove it", {}),
        ("access?tab=quotas", "Set a quota", "Save", {"user": "admin", "value": "1"}),
        ("access?tab=quotas", "Remove", "Remove it", {}),
        ("transactions/clerk", "Terminate", "Terminate it", {}),
        ("links", "Pause", "Pause", {}),
    ]
    for page, opener, _, values in jobs:
        if opener not in ("Create a topic", "Register a schema", "Terminate"):  # brokers cannot tell these rights beforehand
            visit(page, opener)
            tab.is_refused(opener, "User:viewer may not do this: it needs", values.get("row", ""))
    visit(group, "Lag\n13")
    tab.is_refused("Reset offsets", "it needs Read on the group")
    tab.check_screens("denied-button")
    # Without an answer about the rights, the buttons are offered, and the brokers refuse.
    no_rights = "const real = fetch; window.fetch = (path, more) => (path.startsWith('rights') ? Promise.reject() : real(path, more))"
    tab.call("Page.enable")
    script = tab.call("Page.addScriptToEvaluateOnNewDocument", source=no_rights)
    for page, opener, button, values in jobs:
        visit(page, opener)
        tab.submit(opener, button, **values)
        if opener == "Send a record":
            tab.insist(button)
        tab.until(lambda: tab.js("Boolean(document.querySelector('dialog [role=alert]'))"), f"a refusal of {opener}")
    visit(group, "Lag\n13")
    tab.submit("Reset offsets", "Preview", "read 50 records again")
    tab.activate("Reset")
    tab.sees(DENIED)
    tab.check_screens("denied-reset")
    tab.call("Page.removeScriptToEvaluateOnNewDocument", **script)
    assert (after := state_of_cluster()) == before, (before, after)
    refused = cluster.audit(event="http", principal="User:viewer", allowed=False)[logged:]
    assert len([line for line in refused if line["operation"] != "Read"]) == len(jobs) + 1, [line["operation"] for line in refused]


def case_a_user_with_markup_reads_what_an_acl_allows_until_it_is_deleted():
    log_in(MARKUP, "second, " + MARKUP)
    visit("topics/orders?partition=0", "25 records", "Size\n–")
    tab.check_screens("user")
    assert cluster.audit(event="http", principal="User:" + MARKUP, operation="Read", resource="orders", allowed=True)
    skiff("user", "delete", MARKUP, "--yes")
    tab.sees("Your session has ended")


def case_a_visitor_of_a_node_with_its_own_login_is_led_to_the_form():
    url = f"https://{cluster.nodes[1].settings['admin.http.listener']}/#topics/orders"
    tab.visit(url, "Offsets\n67", "Log in to do this")
    tab.check_screens("visitor")
    tab.activate("Delete")
    tab.activate("Log in")
    tab.sees("Go on without a login")
    tab.press("admin", "Tab", PLAIN_USERS["admin"], "Enter")
    tab.sees("25 records")
    assert tab.js("location.href") == url


# ---- as a super user again ----


def case_things_are_emptied_deleted_and_undeleted():
    log_in("admin")
    visit("groups/" + quote(IDLE_GROUP, safe=""), "Lag\n13")
    tab.submit("Delete", "Delete it", "is deleted", confirmation=IDLE_GROUP)
    assert IDLE_GROUP not in [group["name"] for group in get("/groups")["groups"]]
    visit("access?tab=quotas", MARKUP)
    tab.submit("Remove", "Remove it", "There is no quota")
    skiff("user", "create", MARKUP, text="x")
    tab.activate("Users")
    tab.submit("Delete", "Delete it", "There is no SCRAM user", confirmation=MARKUP)
    visit("topics/orders", "Offsets\n67")
    tab.submit("Delete", "Delete it", "up to 67 records", confirmation="order")
    tab.check_screens("topic-delete")
    tab.fill(confirmation="orders")
    tab.activate("Delete it")
    tab.sees("The topic orders is deleted", "Kept until")
    tab.check_screens("topics-deleted")
    tab.submit("Purge", "Purge it", "gone for good", row="gone", confirmation="gone")
    tab.submit("Undelete", "Undelete it", "The topic orders is back", "No deleted topic", row="orders")
    visit("topics/orders", "Offsets\n67")
    tab.submit("Empty", "Empty it", "Offsets\n0", "No records here", confirmation="orders")


def case_each_change_is_in_the_audit_log_with_its_user():
    done = {line["operation"] for line in cluster.audit(event="http", principal="User:admin", status=200)}
    verbs = {
        "topic": "create config alter empty delete undelete purge",
        "group": "reset delete",
        "user": "create set-password delete",
        "acl": "add remove",
        "quota": "set delete",
        "txn": "terminate abort",
        "link": "pause resume",
        "node": "config",
    }
    expected = {f"/commands/{noun}/{verb}" for noun, names in verbs.items() for verb in names.split()}
    expected |= {"Login", "Logout", "Read", "Write", "/schemas/register", "/schemas/compatibility", "/schemas/delete"}
    assert done == expected, done ^ expected


def case_a_problem_links_to_its_partition_and_its_steps():
    skiff("topic", "create", "single", "--replica-assignment", ",".join("2" if n == 57 else "0" for n in range(60)))
    skiff("topic", "delete", "clicks", "--if-exists", "--yes")
    cluster.nodes[2].process.kill()
    visit("overview", "have no leader, such as single-57", "active controller\n", "Node 2 does not answer, so its part is missing")
    tab.misses("No controller is active")
    tab.check_screens("overview-trouble")
    tab.activate("Partition single-57")
    tab.until(lambda: (tab.js("document.querySelector('tr.marked')?.innerText") or "").startswith("57\toffline"), "the marked row")
    tab.check_screens("partition")
    tab.js("history.back()")
    tab.activate("Steps for SkiffPartitionsOffline")
    tab.sees("No running broker is known to have all acknowledged records")
    assert tab.js("document.querySelector('li > pre') !== null")
    tab.check_screens("runbook")
    tab.activate("give up the records")
    tab.sees("Give up lost records", "are lost")
    visit("runbook", "Secure a cluster", "Before you begin")
    tab.check_screens("runbook-index")
    for address in tab.js("[...document.querySelectorAll('.prose div > a')].map((a) => a.hash)"):
        tab.js(f"location.hash = {json.dumps(address)}")
        tab.until(lambda: tab.js("document.querySelector('.prose details') !== null"), address)
        assert not any(mark in tab.text() for mark in ("```", "](", "**", "<!--")), tab.text()
    visit("groups", "workers")
    assert eventually(lambda: time.monotonic() > started_s + 61, 90)  # nodes that start within a minute get no warning
    cluster.nodes[2].start()
    visit("overview", "min ago, so its part before that is missing")


def case_ten_thousand_topics():
    for first in range(0, 10_000, 1000):
        topics = [{"Name": f"many-{n}", "NumPartitions": 1, "ReplicationFactor": 1} for n in range(first, first + 1000)]
        ask_any(cluster.peers, "CreateTopics", 5, {"TimeoutMs": 60000, "Topics": topics})
    assert eventually(lambda: sum(each["records"] == 0 for each in api.ask("/topics")[1].get("topics", [])) >= 10_000, 300)
    for page, words in ("topics", "1 to 50 of 10,0"), ("topics/many-9999", "No records here"), ("overview", "active controller"):
        began = time.monotonic()
        visit(page, words)
        tab.misses("Asking")
        print(f"# {page} with 10,000 topics: {time.monotonic() - began:.1f} s")
    visit("topics", "1 to 50 of 10,0")
    tab.activate("Next")
    tab.sees("51 to 100 of")
    tab.activate("Size")
    tab.sees("1 to 50 of", "Size ↓")
    tab.check_screens("topics")
    tab.fill(filter="many-999")
    tab.visit(tab.js("location.href"), "many-9999", "Size ↓")
    assert tab.js("document.querySelectorAll('tbody tr').length") == 11


def case_no_script_and_no_worker_has_failed():
    failures = [each for each in tab.complaints() if each["params"].get("entry", {}).get("source") != "network"]
    failures += [line for node in cluster.nodes for line in node.log().splitlines() if not line.startswith(("[20", "skiff 0"))]
    assert not failures, failures[:9]


with contextlib.ExitStack() as stack:
    log = stack.enter_context(open("programs.log", "w"))
    tab = stack.enter_context(contextlib.closing(ConsoleTab(log)))
    tab.call("Security.setIgnoreCertificateErrors", ignore=True)  # the test's own authority
    for name, case in list(globals().items()):
        if not name.startswith("case_") or (sys.argv[1:] and not any(word in name for word in sys.argv[1:])):
            continue
        try:
            case()
            check(name[len("case_") :].replace("_", " "), True)
        except Exception:
            check(name[len("case_") :].replace("_", " "), False, traceback.format_exc())
finish()
