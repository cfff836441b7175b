#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""skiff produce: records that are sent again, and what it points out before it writes."""

import base64
import json
import os
import re
import struct
import time
from decimal import Decimal

import secured_node
from rig import finish, matches, same, write
from secured_node import User

node = secured_node.start()
os.environ["TMPDIR"] = os.path.dirname(os.path.abspath(write("empty", "")))
admin = User(node)
KEYS = b"".join(b"key-%d:v\n" % number for number in range(40))

NOW_MS = int(time.time() * 1000)
ORDER = {
    "type": "record",
    "name": "Order",
    "fields": [{"name": n, "type": t} for n, t in (("id", "long"), ("note", "string"), ("price", "double"))],
}


def create(topic, *settings, partitions=1):
    admin.lines("topic", "create", topic, "--partitions", partitions, *settings)


def read(topic, *options):
    return admin.objects("consume", topic, "-e", *options)


def warnings(done):
    """Every change names its cluster, which is no warning."""
    return [line for line in done.stderr.decode().splitlines() if "changing cluster" not in line]


def register(subject, schema, suffix="avsc"):
    text = schema if isinstance(schema, str) else json.dumps(schema)
    return admin.objects("schema", "register", subject, write(f"schema.{suffix}", text))[0]["id"]


def test_partitioners():
    for ours, theirs in (("murmur2", "murmur2_random"), ("crc32", "consistent_random"), ("fnv1a", "fnv1a_random")):
        create(ours, partitions=7)
        places = [
            sorted((each["line"], each["partition"]) for each in admin.objects("produce", ours, "--key-separator", ":", *how, data=KEYS))
            for how in (["-X", f"partitioner={theirs}"], ["--partitioner", ours])
        ]
        same(f"{ours} chooses the partitions that librdkafka's {theirs} does", *places)
    tombstone = ("produce", "crc32", "-", "--null", "-", "--key")
    said = admin.run(*tombstone, "key-1").said
    matches("a key that is elsewhere is pointed out", r"^0 .*has records in partition \d.*--partitioner crc32", said)
    matches("also after a tombstone has missed it", "--partitioner crc32", admin.run(*tombstone, "key-1").said)
    matches("and a key that is not in the sample", "^0 .*keys follow the partitioner crc32", admin.run(*tombstone, "older").said)
    same("its own partitioner is taken in silence", [], warnings(admin.run(*tombstone, "key-1", "--partitioner", "librdkafka")))
    same("many keys get one warning", 1, len(warnings(admin.run("produce", "fnv1a", "--key-separator", ":", data=KEYS))))
    admin.lines("configs", "--alter", "--user", "bob", "--add-config", "SCRAM-SHA-512=[password=bob-sesame]")
    admin.lines("acls", "--add", "--allow-principal", "User:bob", "--topic", "crc32", "--operation", "Write")
    done = User(node, "bob", "bob-sesame", "SCRAM-SHA-512").run(*tombstone, "key-1")
    same("a user who may not read learns nothing of the keys", (0, []), (done.returncode, warnings(done)))


def test_timestamps():
    create("timed", "message.timestamp.before.max.ms=30d", "retention.ms=7d", "retention.by.arrival=false")
    said = admin.run("produce", "timed", "a", "--timestamp", "2001-02-03").said
    matches("a timestamp that the topic refuses is not sent", r"^1 Wrote 0 .*2001-02-03.*30d old. Raise message.timestamp.before", said)
    matches("one behind the retention gets a warning", "^0 .*deleted soon", admin.run("produce", "timed", "a", "--timestamp", "9d").said)
    create("kept", "retention.ms=-1")
    admin.lines("produce", "kept", "a", "--timestamp", "2001-09-09T01:46:40Z")
    same("--timestamp", [10**12], [each["timestamp"] for each in read("kept")])
    create("stamped", "message.timestamp.type=LogAppendTime")
    matches("a topic may replace it", "^0 .*replaces the timestamps", admin.run("produce", "stamped", "a", "--timestamp", "1h").said)


def test_advice():
    create("checked", "schema.check=content")
    register("checked-value", '"string"')
    register("stranger", '"int"')
    matches("plain bytes get the advice to encode", "^1 .*--encode adds it", admin.run("produce", "checked", "a").said)
    said = admin.run("produce", "checked", "1", "--subject", "stranger").said
    matches("encoded ones do not", "^1 (?!.*--encode).*not in the topic's subject", said)


def test_unchecked_parts():
    words = r'version 1 of loose-value has parts that .* cannot check, and lets pass: the pattern "\(a"'
    matches(
        "register names what cannot be checked",
        words,
        admin.run("schema", "register", "loose-value", "-", "--type", "json", data=b'{"pattern":"(a"}').said,
    )
    matches("so does a new topic with the check", words, admin.run("topic", "create", "loose", "schema.check=content").said)
    matches("and a change of the setting", words, admin.run("topic", "config", "loose", "schema.check=content").said)


def resend(topic, lines, *options):
    data = lines if isinstance(lines, bytes) else "".join(json.dumps(line) + "\n" for line in lines).encode()
    return admin.run("produce", topic, "--records", *options, data=data)


def saved(topic, *options):
    return admin.run("consume", topic, "-e", "--json", *options).stdout


def stored(topic, *members):
    """Without decoding, in the order of the partitions."""
    records = sorted(read(topic, "--raw"), key=lambda each: (each["partition"], each["offset"]))
    return [[each[member] for member in members or ("partition", "timestamp", "headers", "key", "value")] for each in records]


def last(topic):
    return admin.objects("consume", topic, "--last", 1)[0]


def binary(data):
    return {"base64": base64.b64encode(data).decode()}


def like_jq(text):
    """Sorts the members, spreads them over lines, and rounds each number to a double."""
    return b"".join(json.dumps(json.loads(line, parse_int=float), indent=2, sort_keys=True).encode() + b"\n" for line in text.splitlines())


def test_exact_copy():
    for topic, partitions in (("source", 3), ("copy", 3), ("narrow", 1)):
        create(topic, partitions=partitions)
    headers = [{"key": "a", "value": None}, {"key": "a", "value": ""}, {"key_base64": "/w==", "value": binary(b"\xfe\0")}]
    lines = [
        {"partition": 0, "timestamp": NOW_MS, "headers": [], "key": None, "value": 'two\nlines, \0 "é😀"'},
        {"partition": 1, "timestamp": NOW_MS - 1, "headers": [], "key": "", "value": None},
        {"partition": 2, "timestamp": NOW_MS - 2, "headers": headers, "key": binary(b"\xff"), "value": ""},
    ]
    same("records are written from lines", "0 Wrote 3 records to source.\n", resend("source", lines, "--keep-partitions").said[:29])
    headers[2]["key"] = "\ufffd"
    same("with all their parts", [list(line.values()) for line in lines], stored("source"))
    done = resend("copy", b"\xef\xbb\xbf" + saved("source").replace(b"\n", b"\r\n\r\n"), "--keep-partitions")
    same("a copy is the same, also from a file of Windows", (stored("source"), []), (stored("copy"), warnings(done)))
    said = resend("narrow", lines, "--keep-partitions").said
    matches(
        "a partition that the topic lacks", "^1 Wrote 1 .*line 2: it is of partition 1, but topic narrow has the partitions 0 to 0", said
    )
    resend("narrow", json.dumps(lines, indent=1).encode(), "-H", "again=1", "--timestamp", "2h")
    same("an array, with another header", [{"key": "again", "value": "1"}], stored("narrow", "headers")[1][0])
    same("and another timestamp", [False, True, True, True], [time < NOW_MS - 3600_000 for (time,) in stored("narrow", "timestamp")])
    moved = [{"topic": "copy", "partition": partition, "key": "new", "value": "v"} for partition in (0, 1)]
    matches("a record that would change its partition", "^0 .*comes from partition .*--keep-partitions", resend("copy", moved).said)


def test_bad_lines():
    for name, text, words in (
        ("a plain value", b'{"id":1}', 'line 1: it has no member "value"'),
        ("a line that is cut short", b'{"value":"a"}\n{"value":"b",\n{"value":"c"}', "Wrote 1 .*line 2: it is not valid JSON"),
        ("an end within a record", b'{"value":"a"}\n\n{\n"value":"b"', "Wrote 1 .*line 3: it is not valid JSON"),
        ("Latin-1", b'{"value":"\xe9"}', "not UTF-8"),
        ("bad base64", b'{"value":{"base64":"!"}}', "its value must be in base64"),
        ("headers as an object", b'{"value":"a","headers":{"a":"b"}}', "its headers must be an array"),
        ("a truncated record", b'{"value":"a","truncated":true}', "the console has truncated it"),
    ):
        matches(f"{name} is refused", f"^1 .*{words}", resend("narrow", text).said)
    lines = [
        {"value": None, "transaction": "committed", "marker": True},
        {"value": "a", "transaction": "aborted"},
        {"value": "b", "vaule": 1},
    ]
    words = '^0 Wrote 1 .*line 3: its member "vaule".*1 transaction marker was left out.*1 record of aborted'
    matches("markers and aborted records are left out, and a misspelt member is named", words, resend("narrow", lines).said)


def test_corrections():
    create("orders")
    id_ = register("orders-value", ORDER)
    admin.lines("produce", "orders", "--encode", '{"id":9007199254740992,"note":"é","price":1.0}')
    line, original = saved("orders"), stored("orders", "value")[0]
    done = resend("orders", like_jq(line))
    same("a line that jq has only reformatted keeps its bytes", original, stored("orders", "value")[-1])
    same("without a note", [], warnings(done))
    done = resend("orders", like_jq(line.replace("é".encode(), b"new")))
    same("a correction is encoded", {"id": 2**53, "note": "new", "price": 1}, last("orders")["value"])
    matches("which is said", f"encoded anew, by schema {id_} of orders-value", done.said)
    resend("orders", line.replace(b"9007199254740992", b"9007199254740995"))
    same("a corrected last digit counts", 9007199254740995, last("orders")["value"]["id"])
    record = json.loads(line)
    said = resend("orders", [record | {"value": {"id": "x", "note": "", "price": 0}}]).said
    matches("a wrong correction is refused", f"^1 Wrote 0 .*does not fit schema {id_}: field id", said)
    matches("a value that has become null is pointed out", "^0 .*as a tombstone", resend("orders", [record | {"value": None}]).said)
    same("null makes a tombstone", [None], stored("orders", "value")[-1])

    good = {"id": 1, "note": "", "price": 0.0}
    done = admin.run("produce", "orders", json.dumps(good), json.dumps(good))
    same("plain JSON gets one warning", 1, len(warnings(done)))
    matches("with the advice to encode", "^0 .*record 1: its value is not in the format of topic orders.*--encode", done.said)
    bad = last("orders")
    for name, lines, options in (("JSON in its place", [bad | {"value": good}], []), ("--encode", [bad], ["--encode"])):
        resend("orders", [record, *lines], *options)
        same(f"a bad record is repaired by {name}", (good, id_), (last("orders")["value"], last("orders")["value_schema_id"]))


def without(line, member):
    return re.sub(b',"%s":"[^"]*"' % member.encode(), b"", line)


def test_long_numbers():
    create("ids")
    register("ids-value", {"type": "array", "items": {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 18}})
    admin.lines("produce", "ids", "--encode", "[5,1.000000000000000001]")
    line = saved("ids")
    typed = line.replace(b"1.000000000000000001", b"1")
    elsewhere = base64.b64encode(b"\0\0\0\0\x63" + base64.b64decode(json.loads(line)["value_base64"])[5:]).decode()
    for name, text, options in (
        ("that jq has rounded", like_jq(line), []),
        ("that has also moved", like_jq(re.sub(rb"\[5[.0]*,", b"[", line)), []),
        ("that the user may have typed", typed, []),
        ("on the way from another registry", [json.loads(line) | {"value_base64": elsewhere}], ["--encode"]),
    ):
        words = r'^1 Wrote 0 .*had 1.000000000000000001 and now has 1\b.*remove the member "value_base64"'
        matches(f"a number {name} is refused", words, resend("ids", text, *options).said)
    resend("ids", without(typed, "value_base64"))
    same("without the bytes, the typed number is stored", [5, 1], json.loads(saved("ids").splitlines()[1], parse_float=Decimal)["value"])
    resend("ids", re.sub(rb"\[5[.0]*,", b"[1,", line))
    value = json.loads(saved("ids").splitlines()[2], parse_float=Decimal)["value"]
    same("a typed number never gets the digits of another", [1, Decimal("1.000000000000000001")], value)

    create("vectors")
    register("vectors-value", {"type": "array", "items": "double"})
    numbers = [1 / number for number in range(3, 40000)]
    admin.run("produce", "vectors", "--encode", data=json.dumps(numbers).encode())
    resend("vectors", [last("vectors") | {"value": numbers[1:]}])
    same("doubles do not count as rounded", True, last("vectors")["value"] == numbers[1:])


def test_older_lines():
    record = read("orders")[0]
    raw, value = {"base64": record["value_base64"]}, record["value"]
    resend("orders", [{"topic": "orders", "key": None, "value": value, "value_schema_id": record["value_schema_id"]}])
    same("a line of the older consume is encoded by its id", [raw], stored("orders", "value")[-1])
    decoded = {"schema_id": record["value_schema_id"], "schema_type": "AVRO", "json": json.dumps(value)}
    same("the older download has its bytes", [], warnings(resend("orders", [{"value": raw, "decoded_value": decoded}])))
    changed = value | {"note": "changed"}
    for line in ({"value": changed, "decoded_value": decoded}, {"value": raw, "decoded_value": decoded | {"json": json.dumps(changed)}}):
        resend("orders", [record, line])
        same("and can be corrected in either place", changed, last("orders")["value"])


def test_protobuf():
    create("events")
    id_ = register("events-value", 'syntax = "proto3"; message A { string s = 1; } message B { int32 n = 1; string s = 2; }', "proto")
    header = {"key": "__value_schema_id", "value": binary(struct.pack(">bi", 0, id_) + b"\2\2")}
    resend("events", [{"value": "\x12\1x\x78\7", "headers": [header]}], "--keep-bytes")
    resend("events", saved("events", "--defaults"))
    same("unknown fields stay, also in a line with defaults", [["\x12\1x\x78\7"]] * 2, stored("events", "value"))
    corrected = read("events")[0] | {"value": {"s": "y"}}
    words = '^1 Wrote 0 .*would lose the field with the number 15, which its schema lacks.*remove the member "value_base64"'
    matches("a correction would drop them, and is refused", words, resend("events", [corrected]).said)
    matches("so is --encode", words, resend("events", saved("events"), "--encode").said)
    create("nested")
    nested = register("nested-value", 'syntax = "proto2"; message N { optional N n = 1; optional string s = 2; }', "proto")
    for data, words in ((b"\x0a\2\x18\1", "3, which its schema lacks"), (b"\x12\1\xff", "2, whose bytes are not UTF-8")):
        resend("nested", [{"value": binary(struct.pack(">bib", 0, nested, 0) + data)}], "--keep-bytes")
        matches(f"and the loss of field {words}", f"^1 Wrote 0 .*{words}", resend("nested", [last("nested") | {"value": {}}]).said)
    del corrected["value_base64"]
    resend("events", [corrected])
    same("a correction keeps the message, and the id in its header", "\x12\1y", stored("events", "value")[-1][0])
    decoded = {"schema_id": id_, "json": '{"s":"x"}'}
    said = resend("events", [{"value": "\x12\1z", "decoded_value": decoded, "headers": [header]}]).said
    matches("a download whose two forms differ is refused", "^1 .*remove the one that you have not corrected", said)
    said = resend("events", [{"value": {"s": "y"}, "value_schema_id": id_}]).said
    matches("an older line must tell its message", "^1 .*fits several messages", said)


def test_other_meanings():
    for topic in ("shop", "people", "backup"):
        create(topic)
    for subject, field in ((":.shop:shop-value", "count"), (":.staff:people-value", "age")):
        register(subject, {"type": "record", "name": "R", "fields": [{"name": field, "type": "int", "default": 0}]})
    admin.lines("produce", "shop", "--encode", '{"count":3}')
    line = saved("shop")
    matches("an id that names another schema there", '^1 Wrote 0 .*would be read as {"age":3}', resend("people", line).said)
    matches("or none of the topic's", "^1 Wrote 0 .*means something else in topic orders", resend("orders", line).said)
    matches("a topic without a format gets a warning", "^0 Wrote 1 .*may not be in the format of topic backup", resend("backup", line).said)
    for options in (["--raw"], ["--decoder", "hex"]):
        words = '^1 Wrote 0 .*would be read as {"age":3}.*--decoder registry.*--keep-bytes'
        matches(f"a line of {options[0]} cannot show its meaning", words, resend("people", saved("shop", *options)).said)
    foreign = json.loads(line) | {"value_base64": base64.b64encode(b"\0\0\0\0\x63\6").decode(), "value_schema_id": 99}
    matches("an id of another registry", "^1 Wrote 0 .*cannot be compared.*--encode.*--keep-bytes", resend("shop", [foreign]).said)
    resend("shop", [foreign], "--encode")
    same("--encode gives it this registry's", *stored("shop", "value"))
    matches("--keep-bytes sends it with a warning", "^0 Wrote 1 .*is not in the format", resend("shop", [foreign], "--keep-bytes").said)


def test_decoders():
    create("numbers")
    resend("numbers", [{"key": binary(b"\xff\1"), "value": binary(struct.pack(">q", 2**60 + 1))}])
    line = saved("numbers", "--key-decoder", "hex", "--decoder", "long")
    resend("numbers", line + line.replace(b"ff 01", b"ff 02").replace(b"%d" % (2**60 + 1), b"-2"))
    records = stored("numbers", "key", "value")
    same("a decoder's text is kept, or written back", [records[0], [binary(b"\xff\2"), binary(struct.pack(">q", -2))]], records[1:])


def test_plain_json():
    create("plain")
    admin.lines("produce", "plain", '{"id": 9007199254740993, "seats": -2}')
    line = saved("plain", "--decoder", "json")
    resend("plain", line + line.replace(b":-2", b":2"))
    expected = [['{"id": 9007199254740993, "seats": -2}'], ['{"id":9007199254740993,"seats":2}']]
    same("plain JSON keeps its bytes, or is corrected", expected, stored("plain", "value")[1:])
    matches("but not rounded", "^1 Wrote 0 .*had 9007199254740993", resend("plain", like_jq(line)).said)


def test_json_that_breaks_its_schema():
    create("priced")
    id_ = register("priced-value", {"type": "object", "properties": {"total": {"minimum": 0}}}, "json")
    resend("priced", [{"value": binary(struct.pack(">bi", 0, id_) + b'{"id": 7, "total": -5}')}])
    line = saved("priced")
    matches("it is sent with a warning", "^0 Wrote 1 .*is not in the format", resend("priced", like_jq(line)).said)
    same("byte for byte", *stored("priced", "value"))
    resend("priced", [last("priced") | {"value": last("priced")["value"] | {"total": 5}}])
    same("or corrected", ({"id": 7, "total": 5}, False), (last("priced")["value"], "value_bad" in last("priced")))
    matches("but only to what fits", "^1 Wrote 0 .*does not fit", resend("priced", line.replace(b":-5", b":-6")).said)
    admin.lines("topic", "config", "priced", "schema.check=content")
    matches("and a checked topic gets none", "^1 Wrote 0 .*would fail the schema check", resend("priced", line).said)


def test_id_of_two_contexts():
    same("another context has the first id, too", register("checked-value", '"string"'), register(":.twin:checked-value", '"bytes"'))
    admin.run("produce", "checked", "--encode", '"a"')
    resend("checked", [last("checked") | {"value": "b"}])
    same("the line's subject says which schema encodes a correction", "b", last("checked")["value"])


def test_schema_file():
    create("bare")
    resend("bare", [{"value": binary(b"\2\6NEW" + struct.pack("<d", 0.5))}])
    line = saved("bare", "--schema", write("bare.avsc", json.dumps(ORDER)))
    done = resend("bare", json.dumps(json.loads(line), indent=2).encode())
    same("a line of --schema keeps its bytes", ([], stored("bare", "value")[:1] * 2), (warnings(done), stored("bare", "value")))
    corrected = line.replace(b"NEW", b"OLD")
    matches("its correction needs a schema", "^1 Wrote 0 .*schema file. Give --subject", resend("bare", corrected).said)
    resend("orders", corrected, "--subject", "orders-value")
    same("and is encoded by that", "OLD", last("orders")["value"]["note"])


def resume_file(done):
    return re.findall(r"--resume (/\S+)", done.said)[0]


def test_refused_before_sending():
    create("strict", "schema.check=content", partitions=3)
    create("lenient", "schema.check=id")
    create("keyed", "cleanup.policy=compact")
    own = struct.pack(">bi", 0, register("strict-value", '"long"'))
    register("lenient-value", '"long"')
    good = {"value": binary(own + b"\2")}
    for topic, bad, words in (
        ("strict", b"oops", "has no schema id"),
        ("strict", own, "would fail the schema check"),
        ("lenient", b"\0\0\0\0\x63\2", "would fail the schema check"),
    ):
        done = resend(topic, [good, good, {"value": binary(bad)}, good], "--keep-bytes")
        matches(f"a copy to {topic} stops before {bad}", f"^1 Wrote 2 .*line 3: its value {words}.*up to line 2\n", done.said)
    said = resend("lenient", [good, good, {"value": binary(own)}, good], "--keep-bytes", "--resume", resume_file(done)).said
    matches("it goes on from there, with what the topic takes", "^0 Wrote 2 .*2 records were skipped", said)
    done = resend("keyed", json.dumps([{"key": "a", "value": "1"}, {"key": "b", "value": "2"}, {"value": "3"}]).encode())
    matches("records of one line are counted", "^1 Wrote 2 .*it has no key.*up to record 2\n", done.said)
    for path in (resume_file(done), write("garbled", "target strict\nthrough input\n")):
        matches("another file is refused", "^1 .*not the file that a stopped copy", resend("strict", [good], "--resume", path).said)


def test_large_records():
    create("roomy", "max.message.bytes=3000000")
    lines = [{"value": "x" * size} for size in (1, 2_000_000, 4_000_000, 1)]
    matches("the topic's limit counts", "^1 Wrote 2 .*line 3 for topic roomy has failed.*up to line 2\n", resend("roomy", lines).said)


def test_refused_by_the_broker():
    """bob may not read the topic's settings, so only the broker finds the record without a key."""
    bob = User(node, "bob", "bob-sesame", "SCRAM-SHA-512")
    for bad in (0, 4, 1500):
        topic = f"unseen-{bad}"
        create(topic, "cleanup.policy=compact", partitions=3)
        admin.lines("acls", "--add", "--allow-principal", "User:bob", "--topic", topic, "--operation", "Write")
        lines = [{"topic": "t", "partition": n % 3, "offset": n // 3, "key": str(n), "value": str(n)} for n in range(6000)]
        lines[bad]["key"] = None

        def copy(lines, *options, topic=topic):
            data = "".join(json.dumps(line) + "\n" for line in lines).encode()
            return bob.run("produce", topic, "--records", "--keep-partitions", "-X", "batch.num.messages=50", *options, data=data)

        done = copy(lines)
        written = [int(value) for (value,) in stored(topic, "value")]
        runs = [[number for number in written if number % 3 == partition] for partition in range(3)]
        same("no partition has a hole", [list(range(p, 3 * len(run), 3)) for p, run in enumerate(runs)], runs)
        matches("one failure is told", "^1 (?!.*(has failed.*has failed|Fatal|No broker)).*has failed", done.said)
        resume = ["--resume", resume_file(done)] if written else []
        if written:
            with open(resume[1]) as file:
                end, gaps = re.findall(r"up to line (\d+)(.*)", file.read())[0]
            missing = {n for low, high in re.findall(r"(\d+)-?(\d*)", gaps) for n in range(int(low), int(high or low) + 1)}
            same("the lines that are named are those written", True, set(range(1, int(end) + 1)) - missing == {n + 1 for n in written})
        lines[bad]["key"] = "found"
        for _ in range(2 if resume else 1):
            copy(sorted(lines, key=lambda line: -line["partition"]), *resume)
        values = [int(value) for (value,) in stored(topic, "value")]
        same("--resume completes the copy, in any mix of partitions", True, values == sorted(range(6000), key=lambda n: n % 3))


def test_key_versions():
    create("rekeyed")
    for doc in "old", "new":
        register("rekeyed-key", {"type": "record", "name": "K", "doc": doc, "fields": [{"name": "id", "type": "int"}]})
    said = admin.run("produce", "rekeyed", "-", "--null", "-", "--encode-key", "--key", '{"id": 1}').said
    matches("a tombstone misses the keys of older schemas, and says so", "^0 .*whose key has version 2", said)
    same("a decoded key is found as it was typed", ["null"], admin.lines("consume", "rekeyed", "-e", "--key", '{"id": 1}'))


for test in [function for name, function in globals().items() if name.startswith("test_")]:
    test()
node.stop()
finish()
