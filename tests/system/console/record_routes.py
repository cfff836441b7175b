#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The console's routes that filter, decode, export and send records again, and the one that tells a user's rights."""

import base64
import json
import struct
import zlib

from record_rig import ORDER, PAYMENTS, TIME_MS, api, append, ask, cluster, content, create, equal, order, run_cases, skiff, stored
from rig import eventually, write
from secured import Visitor
from wire_transact import transact

ODD_HEADERS = [(b"\xff:", b"\0\1"), (b"none", None), (b"twice", b"1"), (b"twice", b"")]


def send(topic, body=b"", status=200, **query):
    return ask(f"/topics/{topic}/records", body, status, **query)


def last(topic, **query):
    return stored(topic, **{"from": -1}, **query)[0]


def offsets(topic, **query):
    return [record["offset"] for record in stored(topic, **query)]


def pages(topic, is_backward, **query):
    """All of a scan, in the order in which they were read."""
    path, query = f"/topics/{topic}/records", {**query, "backward": int(is_backward)}
    read = [ask(path, **query)]
    while read[-1]["previous" if is_backward else "more"]:
        read.append(ask(path, **query, **({"to": read[-1]["previous"]} if is_backward else {"from": read[-1]["next"]})))
    return read


def bytes_of(record):
    return base64.b64decode(record["value"]["base64"])


def case_a_filter_asks_about_decoded_fields():
    create("orders", 1, ORDER)
    skiff("produce", "orders", "--encode", *(order(number) for number in range(99, 105)))
    append("orders", [(None, order(7).encode())])
    equal(offsets("orders", filter='value.status == "NEW" and value.total > 100'), [3])
    equal(offsets("orders", search="cannot be decoded", **{"in": "auto"}), [6])
    equal(offsets("orders", search="cannot be decoded"), [])
    equal((offsets("orders", search='"id": 104', decode=1), offsets("orders", search='"id": 104')), ([5], []))
    equal(ask("/topics/orders/records", filter="value.stauts == 1")["unseen_field"], "value.stauts")
    wrong = ask("/topics/orders/records", status=400, filter="value.status == NEW")
    equal((wrong["parameter"], wrong["at"], "needs quotes" in wrong["error"]), ("filter", 16, True))


def case_records_have_their_schema_their_times_and_their_mark():
    good, bad = (record["decoded_value"] for record in stored("orders", value_decoder="auto", **{"from": 5}))
    equal((good["subject"], good["version"], good["schema_type"], "mark" in good), ("orders-value", 1, "AVRO", False))
    equal(good["times"], [{"path": ["placed"], "ms": TIME_MS + 104, "kind": "instant"}])
    equal((bad["mark"], "json" in bad, "orders-value" in bad["error"]), ("bad", False, True))
    assert "decoded_value" not in last("orders") and "times" not in stored("orders", decode=1)[0]["decoded_value"]


def case_a_decoder_is_chosen():
    create("counts")
    append("counts", [(struct.pack(">i", -2), struct.pack(">q", 2**63 - 1)), (b"k", b"short")])
    first, second = stored("counts", key_decoder="int", value_decoder="long")
    equal((first["decoded_key"]["json"], first["decoded_value"]["json"], second["decoded_value"]["mark"]), ("-2", str(2**63 - 1), "bad"))
    assert "must be one of" in ask("/topics/counts/records", status=400, value_decoder="xml")["error"]
    skiff("group", "reset", "readers", "--topic", "counts", "--to", 1, "--yes")
    assert "readers" in last("__consumer_offsets", key_decoder="auto")["decoded_key"]["json"]
    assert "decoded_key" not in last("__consumer_offsets", decode=1)


def case_a_cursor_may_have_a_time_or_the_end_for_a_partition():
    create("timed", 2)
    for step in range(4):
        append("timed", [(None, b"%d" % step)], step % 2, timestamp=TIME_MS + step)
    equal([record["value"] for record in stored("timed", backward=1, to=f"0:latest,1:@{TIME_MS + 2}")], ["0", "1", "2"])
    equal([record["value"] for record in stored("timed", **{"from": f"0:@{TIME_MS + 1},1:latest"})], ["2"])
    ask("/topics/timed/records", status=400, to="0:soon")


def case_a_slow_search_ends_within_a_batch():
    create("slow")
    append("slow", [(None, json.dumps([number] * 3000).encode()) for number in range(1000)], attributes=1)
    wanted = [0, 63, 64, 500, 999]
    for is_backward in False, True:
        read = pages("slow", is_backward, filter=" or ".join(f"value[*] == {number}" for number in wanted), scan_ms=100)
        equal(sorted(record["offset"] for page in read for record in page["records"]), wanted)
        equal((len(read) > 1, sum(page["covered_records"] for page in read)), (True, 1000))


def case_keys_that_are_longs_cost_few_lookups_and_known_ids_are_still_decoded():
    framed = bytes_of(stored("orders")[0])
    longs = [(struct.pack(">q", (1000 + number) << 24), b"v") for number in range(1000)]
    create("accounts")
    append("accounts", [(framed, b"first"), *longs, (framed, b"last"), (b"\0\1\2\3\4 binary", b"odd")], attributes=1)
    # A page ends after its time, so the command reads here. It has the same reader.
    printed = skiff("consume", "accounts", "--json", "--exit-at-end", "--where", 'key contains "rope" or key contains "binary"')
    found = [json.loads(line) for line in printed.splitlines() if line.startswith("{")]
    equal([record["value"] for record in found], ["first", "last", "odd"])
    assert "not looked up" in found[2]["key_error"], found[2]


def case_records_with_old_timestamps_do_not_hide_their_partition():
    for size, late in (5000, 1), (5000, 3), (12000, 2):
        topic = f"late-{size}-{late}"
        create(topic, 2)
        for step in range(60):
            append(topic, [(None, b"x" * size)], step % 2, timestamp=TIME_MS + step)
        append(topic, [(None, b"y" * size)], times=late, timestamp=TIME_MS - 3_600_000)
        partitions = [record["partition"] for record in stored(topic, **{"from": -25})]
        assert partitions.count(0) >= 12, (topic, partitions)


def case_a_page_ends_where_its_decoded_records_fill_it():
    point = {"type": "record", "name": "Point", "fields": [{"name": "n" * 100, "type": "int"}]}
    create("series", 1, json.dumps({"type": "array", "items": point}))
    skiff("produce", "series", "--encode", text=(json.dumps([{"n" * 100: 1}] * 5000) + "\n") * 10)
    for is_backward in False, True:
        read = pages("series", is_backward, decode=1)[:: -1 if is_backward else 1]
        equal([record["offset"] for page in read for record in page["records"] if "json" in record["decoded_value"]], list(range(10)))
        equal((len(read), sum(page["covered_records"] for page in read)), (2, 10))


def case_a_record_is_sent_again_byte_for_byte():
    create("odd")
    create("copies", 3)
    append("odd", [(b"\0\xff", bytes(range(256)), ODD_HEADERS), (b"", None), (None, b"")])
    for record in stored("odd"):
        sent = send("copies", source=f"odd:0:{record['offset']}", partition=2)
        equal((content(last("copies")), sent["partition"], sent["timestamp"] > TIME_MS), (content(record), 2, True))
    send("copies", source="odd:0:0", keep="key,value,headers,timestamp", partition=1)
    equal(last("copies", partition=1)["timestamp"], TIME_MS)


def case_only_the_parts_that_are_given_change():
    original = stored("odd")[0]
    send("odd", b"new", source="odd:0:0", keep="key,headers")
    equal(content(last("odd")), (original["key"], "new", original["headers"]))
    ask("/topics/odd/records", b"", source="odd:0:0", keep="value", source_header=[1, 0], header="a:b")
    equal(content(last("odd")), (None, original["value"], [*original["headers"][1::-1], {"key": "a", "value": "b"}]))
    send("odd", source="odd:0:0", keep="", source_header=["1-3", 0])
    equal(last("odd")["headers"], [*original["headers"][1:], original["headers"][0]])


def case_a_value_that_is_encoded_anew_loses_the_header_with_its_old_schema():
    framed = base64.b64decode(stored("orders")[0]["value"]["base64"])
    append("orders", [(None, framed[5:], [(b"__value_schema_id", framed[:5]), (b"trace", b"7")])])
    send("orders", order(1).encode(), source="orders:0:7", keep="key,headers", value_subject="orders-value", value_version=1, check=1)
    sent = last("orders", decode=1)
    equal((json.loads(sent["decoded_value"]["json"])["id"], sent["headers"]), (1, [{"key": "trace", "value": "7"}]))


def case_an_edit_names_its_schema_as_its_source_does():
    counter = {"type": "record", "name": "Counter", "fields": [{"name": "n", "type": "int"}]}
    create("frames", 1, json.dumps(counter))
    skiff("produce", "frames", "--encode", '{"n": 5}')
    prefix = bytes_of(last("frames"))[:5]
    append("frames", [(None, b"\x0a", [(b"__value_schema_id", prefix)]), (None, b"\x0a"), (None, b"\x0a\x0a")])
    edit = {"keep": "key,headers", "value_subject": "frames-value", "value_version": "source"}
    for offset in 1, 2:
        send("frames", b'{"n": 6}', source=f"frames:0:{offset}", **edit)
        equal((bytes_of(last("frames")), last("frames")["headers"]), (b"\x0c", stored("frames")[offset]["headers"]))
    assert "does not decode the source's value" in send("frames", b'{"n": 6}', 400, source="frames:0:3", **edit)["error"]
    counter["fields"].append({"name": "more", "type": "int", "default": 9})
    skiff("schema", "register", "frames-value", write("schema.txt", json.dumps(counter)))
    skiff("schema", "delete", "frames-value", "--version", 1, "--yes")
    send("frames", b'{"n": 6}', source="frames:0:0", check=1, **edit)
    equal(bytes_of(last("frames")), prefix + b"\x0c")


def case_json_that_breaks_its_schema_is_shown_and_corrected():
    create("totals", 1, '{"type": "object", "properties": {"total": {"minimum": 0}}}', "json")
    skiff("produce", "totals", "--encode", '{"total": 1}')
    prefix = bytes_of(last("totals"))[:5]
    append("totals", [(None, prefix + b'{"total": -5}')])
    shown = last("totals", decode=1)["decoded_value"]
    equal((shown["json"], shown["mark"], "total" in shown["error"]), ('{"total":-5}', "bad", True))
    edit = {"source": "totals:0:1", "keep": "key,headers", "value_subject": shown["subject"], "value_version": "source", "check": 1}
    send("totals", b'{"total":-4}', 400, **edit)
    send("totals", b'{"total":5}', **edit)
    equal(bytes_of(last("totals")), prefix + b'{"total":5}')


def case_a_record_in_the_place_of_the_one_that_was_seen_is_neither_sent_nor_exported():
    create("reborn")
    append("reborn", [(b"anna", b"v")])
    place = f"0:0:{last('reborn')['checksum']}"
    send("reborn", source=f"reborn:{place}")
    skiff("topic", "delete", "reborn", "--yes")
    create("reborn")
    append("reborn", [(b"bob", b"v")])
    assert "another record" in send("reborn", status=404, source=f"reborn:{place}")["error"]
    assert "another record" in ask("/topics/reborn/lines", records=place)["records"][0]["error"]
    equal(offsets("reborn"), [0])


def case_an_uncommitted_record_does_not_become_a_committed_one():
    create("pay")
    create("paid")
    transact(cluster.peers, "pay", "clerk", "abort", "commit", "open")
    answers = ask("/topics/pay/lines", records="0:0,0:2,0:4")["records"]
    equal([each.get("transaction") for each in answers], ["aborted", None, "pending"])
    skiff("produce", "paid", "--records", text="".join(each["line"] for each in answers))
    assert "was aborted" in send("paid", status=409, source="pay:0:0", check=1)["error"]
    assert "may still be aborted" in send("paid", status=409, source="pay:0:4", check=1)["error"]
    send("paid", source="pay:0:2", check=1)
    equal([record["value"] for record in stored("paid")], ["commit", "commit"])


def case_a_check_knows_the_partition_of_an_old_source():
    create("grown", 2)
    home = 1 - send("grown", b"v", key="anna")["partition"]
    offset = send("grown", b"v", key="anna", partition=home)["offset"]
    append("grown", [(None, b"newer")] * 300, home)
    tombstone = {"source": f"grown:{home}:{offset}", "keep": "key", "tombstone": 1, "check": 1}
    assert f"may delete nothing: its key has records in partition {home}" in send("grown", status=409, **tombstone)["error"]
    send("grown", partition=home, **tombstone)


def case_a_check_warns_of_a_timestamp_that_will_not_last():
    create("aged")
    append("aged", [(b"k", b"v")], timestamp=86_400_000)
    copy = {"source": "aged:0:0", "keep": "key,value,timestamp", "check": 1}
    send("aged", **copy)
    cases = ("brief", "retention.ms=86400000", "deleted soon"), ("stamped", "message.timestamp.type=LogAppendTime", "replaced")
    for topic, setting, words in cases:
        skiff("topic", "create", topic, setting, "retention.by.arrival=false")
        assert words in send(topic, status=409, **copy)["error"]
        send(topic, source="aged:0:0", check=1)


def case_a_wrong_request_to_send_again_writes_nothing():
    before = last("odd")
    for status, words, body, query in [
        (404, "no such record", b"", {"source": "odd:0:99"}),
        (404, "no such record", b"", {"source": "odd:9:0"}),
        (404, "no topic", b"", {"source": "none:0:0"}),
        (400, "TOPIC:PARTITION:OFFSET", b"", {"source": "odd:0"}),
        (400, "the body has no effect", b"x", {"source": "odd:0:0"}),
        (400, "key has no effect", b"", {"source": "odd:0:0", "key": "k"}),
        (400, "keep must have", b"", {"source": "odd:0:0", "keep": "time"}),
        (400, "need source", b"", {"keep": "key"}),
        (400, "4 headers", b"", {"source": "odd:0:0", "keep": "", "source_header": 4}),
        (400, "4 headers", b"", {"source": "odd:0:0", "keep": "", "source_header": "2-1"}),
        (400, "needs source", b"{}", {"value_subject": "orders-value", "value_version": "source"}),
        (400, "need value_subject", b"", {"value_version": 1}),
        (400, "partitioner must be", b"", {"partitioner": "md5"}),
    ]:
        error = send("odd", body, status, **query)["error"]
        assert words in error, error
    equal(last("odd"), before)


def case_a_record_that_is_too_large_for_the_page_is_sent_whole_and_never_exported_cut():
    create("large")
    append("large", [(None, b"a" * (2 << 20))], attributes=1)
    append("large", [(None, b"b" * (5 << 20) + b"end")], attributes=1)
    send("large", source="large:0:1")
    equal(offsets("large", search="bend", **{"from": 2}), [2])
    assert stored("large")[0]["truncated"]
    answer = ask("/topics/large/lines", records="0:1,0:7,0:0,0:2")
    huge, missing, whole = answer["records"]
    equal(("line" in huge, "3 MiB" in huge["error"], "no such record" in missing["error"]), (False, True, True))
    equal((len(json.loads(whole["line"])["value"]), answer["complete"]), (2 << 20, False))


def case_lines_are_those_of_consume():
    for topic in "odd", "orders":
        records = ",".join(f"0:{offset}" for offset in offsets(topic))
        printed = skiff("consume", topic, "--json", "--exit-at-end").splitlines(keepends=True)
        equal([each["line"] for each in ask(f"/topics/{topic}/lines", records=records)["records"]], [x for x in printed if x[0] == "{"])
    ask("/topics/odd/lines", status=400, records="0:0,x")


def case_a_check_warns_of_the_format_and_of_the_partition_at_once():
    create("keyed", 4, ORDER)
    home = zlib.crc32(b"erik") % 4
    send("keyed", order(1).encode(), key="erik", partitioner="crc32", value_subject="keyed-value", check=1)
    error = send("keyed", order(2).encode(), 409, key="erik", check=1)["error"]
    assert "value is not in the topic's format" in error and f"in partition {home}" in error, error
    equal([record["partition"] for record in stored("keyed")], [home])
    equal(send("keyed", key="erik", tombstone=1, partitioner="crc32", check=1)["partition"], home)
    assert send("keyed", b"x", key="erik")["partition"] != home


def case_the_example_of_a_topic_can_be_sent():
    create("payments", 1, PAYMENTS, "protobuf")
    equal(ask("/topics/odd/format"), {"key": {"subject": None}, "value": {"subject": None}})
    equal(ask("/topics/payments/format")["value"]["messages"], ["shop.Payment", "shop.Refund"])
    for topic, query in ("orders", {}), ("payments", {"value_message": "shop.Refund"}):
        value = ask(f"/topics/{topic}/format", **query)["value"]
        send(topic, value["example"].encode(), value_subject=value["subject"], check=1, **query)
    equal(last("payments", decode=1)["decoded_value"]["message"], "shop.Refund")


def case_an_edit_that_would_drop_an_unknown_field_is_refused():
    framed = base64.b64decode(last("payments")["value"]["base64"])
    append("payments", [(None, framed + b"\x78\7")])
    edit = {"source": f"payments:0:{last('payments')['offset']}", "keep": "key,headers", "value_subject": "payments-value"}
    assert "value would lose the field with the number 15" in send("payments", b"{}", status=409, check=1, **edit)["error"]
    send("payments", b"{}", **edit)


def case_a_user_copies_only_from_what_it_may_read_and_the_audit_log_has_both_topics():
    viewer = Visitor(cluster.nodes[0])
    equal(viewer.log_in("viewer"), 200)
    skiff("acl", "add", "viewer", "--operation", "Write", "--topic", "copies", "--topic", "odd")
    assert "may not Read the topic 'odd'" in send("copies", status=403, user=viewer, source="odd:0:0")["error"]
    assert "may not Read the topic 'odd'" in ask("/topics/odd/lines", status=403, user=viewer, records="0:0")["error"]
    skiff("acl", "add", "viewer", "--operation", "Read", "--topic", "odd", "--group", "readers")
    send("copies", user=viewer, source="odd:0:0", check=1)
    done = {"event": "http", "principal": "User:viewer", "status": 200}
    assert eventually(lambda: {(x["operation"], x["resource"]) for x in cluster.audit(**done)} >= {("Write", "copies"), ("Read", "odd")})
    skiff("acl", "add", "viewer", "--operation", "Read", "--topic", "counts")
    send("counts", status=403, user=viewer, source="counts:0:0")

    def refusals():
        lines = cluster.audit(**{**done, "status": 403})
        return {(x["operation"], x["resource"], x["allowed"]) for x in lines}

    assert eventually(lambda: len(refusals()) >= 3), refusals()
    equal(refusals(), {("Read", "odd", False), ("Write", "counts", False), ("Read", "counts", True)})
    denied = {each["name"]: each["operations"] for each in ask("/rights", user=viewer, topic=["odd", "orders"], group="readers")["denied"]}
    equal(denied["odd"], ["Create", "Delete", "Alter", "DescribeConfigs", "AlterConfigs"])
    equal(denied["readers"], ["Delete", "DescribeConfigs", "AlterConfigs"])
    equal((denied["orders"], denied[None]), (["Read", "Write", "Delete", "Alter", "Describe"], ["Alter", "Describe"]))
    equal(ask("/rights", user=api, topic="none", group="none"), {"denied": []})


run_cases(globals())
