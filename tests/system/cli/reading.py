#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""skiff consume: which schema decodes a record, the marks, the filters, the decoders, formats, and several topics."""

import http.server
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import threading
import time
import urllib.parse
import urllib.request
import uuid

import wire_cases as w
from features import why_lacking
from node_process import Node
from rig import SERVER, check, finish, matches, reserve_port, same, write
from terminal_output import shown_by
from wire_peer import Peer

REGISTRY = f"127.0.0.1:{reserve_port()}"
node = Node("node", {"PLAINTEXT": "PLAINTEXT"}, {"schema.registry.listener": REGISTRY}).start()
ADDRESS = node.address("PLAINTEXT")
peer = Peer(ADDRESS)
NOW_MS = int(time.time() * 1000)
created = set()
asked_paths = []


def command(*words):
    return [SERVER, *map(str, words), "-b", ADDRESS]


def run(*words, **options):
    """`said` is the status, a blank, stdout and stderr."""
    done = subprocess.run(command(*words), capture_output=True, timeout=120, check=False, **options)
    done.said = f"{done.returncode} {(done.stdout + done.stderr).decode(errors='replace')}"
    return done


def read(*words):
    return run("consume", "-e", *words)


def objects(*words):
    return [json.loads(line) for line in read(*words, "--json").stdout.splitlines()]


def send(topic, *values, key=None, headers=(), partition=0, timestamp=NOW_MS):
    if topic not in created:
        created.add(topic)
        peer.insist("CreateTopics", 7, w.create(peer, "=" + topic, partitions=2))
    records = b"".join(w.record(delta, key, value, headers) for delta, value in enumerate(values))
    peer.insist("Produce", 12, w.produce(peer, 12, w.batch(values, records=records, timestamp=timestamp), topic, partition))
    return topic


def call(method, path, body):
    headers = {"Content-Type": "application/json", "Confluent-Accept-Unknown-Properties": "true"}
    request = urllib.request.Request(f"http://{REGISTRY}{path}", json.dumps(body).encode(), headers, method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
        return json.load(response)


def register(subject, schema, **more):
    text = schema if isinstance(schema, str) else json.dumps(schema)
    return call("POST", f"/subjects/{subject}/versions", {"schema": text, **more})["id"]


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


def framed(schema_id, data=b"\6"):
    return struct.pack(">bi", 0, schema_id) + data


def test_without_schemas():
    same("a topic without schemas is read in silence", "0 text\n", read(send("plain", b"text")).said)
    check("and the registry's topic is not created for it", b"_schemas" not in run("topic", "list", "--json").stdout)


def test_contexts():
    ids = [register("people-value", record("Person", age="int")), register(":.shop:orders-value", record("Order", count="int"))]
    same("each context counts from 1", [1, 1], ids)
    same("a record has the schema of its own context", '0 {"count":3}\n', read(send("orders", framed(1))).said)
    same("and so has one of the default context", '0 {"age":3}\n', read(send("people", framed(1))).said)
    same("the URL may name the context", '0 {"count":3}\n', read("orders", "--registry", f"{REGISTRY}/contexts/.shop").said)
    call("PUT", "/config/sales-value", {"alias": ":.shop:orders-value"})
    same("and so may an alias", '0 {"count":3}\n', read(send("sales", framed(1))).said)
    said = read(send("bytes", framed(1))).said
    matches("without a subject the default context is a guess", '^0 {"age":3}.*people-value or that of :.shop:orders', said)
    same("but its context can be chosen", '0 {"count":3}\n', read("bytes", "--subject", ":.shop:").said)
    same("also the default one", '0 {"age":3}\n', read("bytes", "--subject", ":.:").said)
    same("or its subject", '0 {"age":3}\n', read("bytes", "--subject", "people-value").said)
    matches("which must exist", "^1 .*schema of peple-value is needed", read("bytes", "--subject", "peple-value").said)
    register(":.test:orders-value", record("Order", pieces="int"))
    matches("two contexts with the subject are pointed out", r'^0 {"count":3}.*or that of :\.test:orders-value', read("orders").said)
    call("DELETE", "/subjects/:.test:orders-value", {})
    call("DELETE", "/subjects/:.test:orders-value?permanent=true", {})


def test_references():
    register("unit", {"type": "enum", "name": "Unit", "symbols": ["GRAM", "KILO"]})
    register(":.shop:unit", {"type": "enum", "name": "Unit", "symbols": ["KILO", "GRAM"]})
    load = register(":.shop:loads-value", record("Load", unit="Unit"), references=[{"name": "Unit", "subject": "unit", "version": 1}])
    send("loads", framed(load, b"\2"))
    for how in (["--encode"], ["--subject", ":.shop:loads-value"]):
        run("produce", "loads", "-p", 0, *how, '{"unit":"GRAM"}')
    same("a reference is encoded in its own context", (framed(load, b"\2") + b"\n") * 3, read("loads", "--raw").stdout)
    same("and decoded in it", "0 " + '{"unit":"GRAM"}\n' * 3, read("loads").said)


def test_other_subjects():
    register("filler-value", '"string"')  # from here on, only the default context has the ids
    paid, named = register("payments-value", record("Payment", cents="int")), register("com.acme.Note", record("Note", size="int"))
    stream = register("stream-com.acme.Seen", record("Seen", times="int"))
    said = read(send("blobs", framed(paid))).said
    matches("another topic's schema is unsure", '^0 {"cents":3}.*may not be theirs.*under payments-value', said)
    same("unless the user asks for it", '0 {"cents":3}\n', read("blobs", "--decoder", "registry").said)
    same("TopicRecordNameStrategy is sure", '0 {"times":3}\n', read(send("stream", framed(stream))).said)
    said = read(send("notes", framed(named), framed(named))).said
    matches("RecordNameStrategy is decoded, with one note", '^0 ({"size":3}\n){2}[^\n]*may not be theirs[^\n]*\n$', said)
    line = objects(send("payments.DLT", framed(paid)))[0]
    same("so is a topic that is named after another", ({"cents": 3}, True), (line["value"], "value_warning" in line))
    said = read(send("letters", framed(paid), headers=[(b"__connect.errors.topic", b"payments")])).said
    same("a dead letter that names its topic is sure", '0 {"cents":3}\n', said)
    number = framed(paid, b"\x80\x80\1")
    matches("a long is not taken for a record", "^0 \0.*may be a number", read(send("payments-sum", number)).said)
    same("and has a decoder", f"0 {struct.unpack('>q', number)[0]}\n", read("payments-sum", "--decoder", "long").said)
    guid = uuid.UUID(call("POST", "/subjects/:.shop:orders-value", {"schema": json.dumps(record("Order", count="int"))})["guid"])
    said = read(send("by-guid", b"\6", headers=[(b"__value_schema_id", b"\1" + guid.bytes)])).said
    same("a GUID needs no context", '0 {"count":3}\n', said)
    return paid, stream


def import_schema(context, subject, schema_id, schema):
    call("PUT", f"/mode/:.{context}:", {"mode": "IMPORT"})
    register(f":.{context}:{subject}", schema, id=schema_id, version=1)


def test_same_ids():
    """Other contexts get the ids of the default one."""
    event, user = register("com.acme.Event", record("Event", n="int")), register("users-value", record("User", age="int"))
    register("carts-value", record("Cart", total="int"))
    import_schema("a", "unrelated-value", event, record("Other", x="int"))
    line = objects(send("events", framed(event)))[0]
    same("an unrelated context does not hide a schema of no topic", ({"n": 3}, True), (line["value"], "value_warning" in line))
    import_schema("b", "events-value", event, record("Event", a="int", b="int"))
    lines = objects(send("events", framed(event, b"\2\4")))
    wanted = [({"n": 3}, True), ({"a": 1, "b": 2}, True)]
    same("nor does the topic's subject there, and both are unsure", wanted, [(each["value"], "value_warning" in each) for each in lines])
    import_schema("c", "carts-value", user, record("Cart", pieces="int"))
    same("a second subject of the topic does not excuse a stranger", True, objects(send("carts", framed(user)))[0].get("value_bad"))
    same("unless its context is chosen", '0 {"pieces":3}\n', read("carts", "--subject", ":.c:").said)


def test_marks(paid, other):
    send("payments", framed(paid), b'{"cents":3}', framed(other), framed(paid, b"\x80"), None)
    done = read("payments")
    same("a pipe gets bad records as they are", b'{"cents":3}\n{"cents":3}\n', done.stdout[:24])
    matches("with a note each", "^0 .*offset 1 .* no schema id.*offset 2 .*not under payments-value.*offset 3 .*cents", done.said)
    same("JSON has a mark", [None, True, True, True, None], [each.get("value_bad") for each in objects("payments")])
    for how in (["--print", "error"], ["--format", "%E\\n"]):
        same(f"{how[0]} has the reason", [False, True, True, True, False], [bool(x) for x in read("payments", *how).stdout.splitlines()])
    found = read("payments", "--where", "cannot be decoded", "--print", "offset").said
    matches("a filter finds them", "^0 1\n2\n3\n.*3 records found among 5\n$", found)
    same("--raw does not judge", b"", read("payments", "--raw").stderr)
    down = ("--registry", f"127.0.0.1:{reserve_port()}")
    same("nothing is bad while the registry is down", [], [each for each in objects("payments", *down) if "value_bad" in each])
    said = read("payments", "--where", "cannot be decoded", *down).said
    matches("and a search says that it cannot tell", "^1 .*0 records found among 5.*4 of them could not be tested: no response", said)
    said = run("consume", "payments", "-n", 1, "--where", "value.cents == 3", *down).said
    matches("at once, if it has no end", "^1 .*cannot be tested are left out, the first at offset 0 ", said)
    search = ("payments", "-g", "audit", "--where", "value.cents == 3", "--print", "offset")
    matches("a group stops before such a record", "^1 .*group audit stops before offset 0 ", read(*search, *down).said)
    matches("so its next run finds it", "^0 0\n1\n", read(*search).said)
    if reason := why_lacking("pseudo-terminals"):
        check(f"a terminal shows the mark in the line # SKIP {reason}", True)
        return
    shown = shown_by(command("consume", "payments", "-n", 2))
    same("a terminal shows the mark in the line", b'{"cents":3}\r\n[cannot be decoded] {"cents":3}\r\n', shown)


class OtherRegistry(http.server.BaseHTTPRequestHandler):
    """Looks an id up as Confluent's AbstractSchemaRegistry.getSchemaKeyUsingContexts() does. Under /old it cannot list an id's subjects."""

    SCHEMAS = (("people-value", record("Person", age="int")), (":.shop:orders-value", record("Order", count="int")))

    def find(self, asked):
        if asked.startswith(":."):
            return [each for each in self.SCHEMAS if (each[0] if each[0][0] == ":" else ":.:" + each[0]).startswith(asked)]
        return [each for each in self.SCHEMAS if each[0].split(":")[-1] == asked] or [self.SCHEMAS[0]]

    def do_GET(self):
        url = urllib.parse.urlparse(self.path)
        asked_paths.append(url.path)
        found = self.find(urllib.parse.parse_qs(url.query).get("subject", [""])[0])
        answers = {"/contexts": [".", ".shop"]}
        if url.path.startswith("/many/schemas/"):
            answers[url.path] = [{"subject": "many-value", "version": 1}] if url.path.endswith("versions") else {"schema": '"int"'}
        for subject, schema in found[:1]:
            answers["/schemas/ids/1"] = answers["/old/schemas/ids/1"] = {"schema": json.dumps(schema)}
            answers["/schemas/ids/1/versions"] = [{"subject": subject, "version": 1}]
        body = json.dumps(answers.get(url.path, {"error_code": 404, "message": "HTTP 404 Not Found"})).encode()
        self.send_response(200 if url.path in answers else 404)
        self.end_headers()
        self.wfile.write(b"no backend" if url.path.startswith("/proxy/") else body)

    def log_message(self, *_):
        pass


def test_other_registry():
    with http.server.HTTPServer(("127.0.0.1", 0), OtherRegistry) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        url = f"127.0.0.1:{server.server_port}"
        same("another registry is asked with the subject", '0 {"count":3}\n', read("orders", "--registry", url).said)
        matches("and its fallback on the default context is not trusted", '^0 {"age":3}.*may not be', read("bytes", "--registry", url).said)
        matches("one that names no subjects is unsure", '^0 {"count":3}.*does not say', read("orders", "--registry", url + "/old").said)
        asked_paths.clear()
        read("orders", "--registry", url + "/proxy")
        same("a proxy's 404 is an outage, so the search for the schema ends there", ["/proxy/schemas/ids/1"], asked_paths)
        send("many", *[framed(schema_id) for schema_id in range(1, 1021)] * 2)
        asked_paths.clear()
        began = time.monotonic()
        same("a topic may have more schemas than are kept", "0 " + "3\n" * 2040, read("many", "--registry", url + "/many").said)
        check("most of them are fetched once", len(asked_paths) < 2 * 1020 + 400)
        minutes = (time.monotonic() - began + 1) // 60  # The command's clock counts whole seconds.
        check("the list of contexts is fetched once a minute", 1 <= asked_paths.count("/many/contexts") <= 1 + minutes)
        server.shutdown()


def test_hanging_registry():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        said = read("plain", "--json", "--registry", f"127.0.0.1:{silent.getsockname()[1]}").said
    matches("a plain topic hardly waits", r'^0 {.*"value":"text"}\n[^\n]*not checked.* after \d{3} milliseconds[^\n]*\n$', said)


def test_without_registry():
    bare = Node("bare", {"PLAINTEXT": "PLAINTEXT"}, {}).start()
    at = ("-b", bare.address("PLAINTEXT"))
    subprocess.run([SERVER, "topic", "create", "blobs", *at], capture_output=True, check=True)
    subprocess.run([SERVER, "produce", "blobs", "--file", "-", *at], input=b"\0begins like an id", capture_output=True, check=True)
    done = subprocess.run([SERVER, "consume", "blobs", "-e", "-w", "contains 'x'", *at], capture_output=True, check=False)
    same("without a registry, binary data is searched as bytes", 0, done.returncode)
    bare.stop()


def test_unordered_times():
    def span(topic, *more):
        return run("consume", topic, "--from", "50m", "--until", "30m", *more).said

    for topic, ages in (("copied", (60, 40, 20, 55, 35, 15)), ("jitter", (51, 49.6, 50.4, 29.6, 30.4, 29))):
        for minutes in ages:
            send(topic, b"%g" % minutes, timestamp=int((time.time() - minutes * 60) * 1000))
    same("a span has its records, although clocks differ", "0 49.6\n30.4\n", span("jitter"))
    matches("a copy is read to its end", "^0 40\n35\n.*not in order", span("copied"))
    same("--from alone leaves older records out", "0 40\n20\n35\n15\n", read("copied", "--from", "50m").said)


def test_filters():
    schema = 'syntax = "proto3"; message P { int64 order_id = 1; M method = 2; enum M { CARD = 0; CASH = 1; } }'
    card = register("cards-value", schema, schemaType="PROTOBUF")
    send("cards", framed(card, b"\0\x08\1"), framed(card, b"\0\x08\2\x10\1"), headers=[(b"source", b"web")])
    same("a search finds a default, and prints the record as before", '0 {"orderId":"1"}\n', read("cards", "--filter", "CARD").said)
    same("--defaults prints it", '0 {"orderId":"1","method":"CARD"}\n', read("cards", "-n", 1, "--defaults").said)
    said = read("cards", "-w", "value.order_id > 1 and header.source contains 'WEB'", "--filter", "source=web").said
    matches("a condition counts what it has searched", '^0 {"orderId":"2","method":"CASH"}\n.*1 record found among 2\n$', said)
    matches("a misspelt field is named", "^0 .*no record that was tested has value.metod", read("cards", "-w", "value.metod == 1").said)
    said = read("cards", "-w", "value.städte == Köln").said
    error = '2 skiff consume: --where: a text needs quotes: write "Köln"\n  value.städte == Köln\n'
    same("an error points to its place", error + " " * 18 + "^\n", said)


def test_interrupted_search():
    """The reader waits for its full pipe, so it is stopped before its end."""
    for _ in range(3):
        send("long", *[b"x" * 1000] * 100)
    with subprocess.Popen(command("consume", "long", "-e", "--filter", "x"), stdout=subprocess.PIPE, stderr=subprocess.PIPE) as reader:
        reader.stdout.readline()
        reader.send_signal(signal.SIGINT)
        errors = reader.communicate(timeout=120)[1].decode()
    matches("^C says how far a search got", r"found among (\d+); not searched: partition 0 from offset \1 to 299\n", errors)


def test_decoders():
    write("order.avsc", json.dumps(record("Box", width="int", unit="Unit")))
    write("unit.avsc", json.dumps({"type": "enum", "name": "Unit", "symbols": ["CM"]}))
    said = read(send("boxes", b"\6\0", framed(77, b"\x08\0")), "--schema", "order.avsc", "--reference", "unit.avsc").said
    same("a file decodes with and without a prefix", '0 {"width":3,"unit":"CM"}\n{"width":4,"unit":"CM"}\n', said)
    os.makedirs("acme/shop")
    write("acme/base.proto", 'syntax = "proto3"; package acme; message Size { int32 n = 1; }')
    write("acme/shop/box.proto", 'syntax = "proto3";\r\nimport "acme/base.proto";\r\nmessage A {} message B { acme.Size size = 1; }')
    proto = (send("protos", b"\x0a\2\x08\5", key=b"\0\0\0\7"), "--schema", "acme/shop/box.proto")
    said = read(*proto, "--message", "B", "--key-decoder", "int", "--print", "key,value").said
    same("a .proto file finds its imports", '0 7\t{"size":{"n":5}}\n', said)
    matches("its message must exist", "^1 .*C", read(*proto, "--message", "C").said)
    write("box.json", '{"properties": {"n": {"minimum": 1}}}')
    found = read(send("texts", b'{"n": 1}', b'{"n": 0}', b"{"), "--schema", "box.json", "-w", "undecodable", "--print", "offset")
    same("a JSON Schema file finds what does not fit", b"1\n2\n", found.stdout)
    same("and so does the decoder for JSON", b"{\n", read("texts", "--decoder", "json", "-w", "undecodable").stdout)


def test_formats():
    send("shown", b"one", None, b"", key=b"k", headers=[(b"a", b"1"), (b"b", None)])
    send("shown", b"\0\xff")
    form = "%t [%p] at %o, %T: %k (%K) %s (%S) %R %h 100%%\\t\\x21\\n"
    if shutil.which("kcat"):
        theirs = subprocess.run(["kcat", "-b", ADDRESS, "-C", "-t", "shown", "-e", "-q", "-f", form], capture_output=True, check=True)
        same("--format prints what kcat does", theirs.stdout, read("shown", "--format", form).stdout)
    else:
        check("--format prints what kcat does # SKIP kcat is not installed", True)
    said = read("shown", "-n", 1, "--format", "%i %v{hex} %k{base64raw} %V{little16}%o{hex8} %H%h{ %k=%v} %{%d{strftime[%Y]}%}").said
    same("and takes rpk's modifiers", f"0 1 6f6e65 aw \3\00000 2 a=1 b= {{{time.gmtime(NOW_MS / 1000).tm_year}}}", said)
    seconds, ms = run("consume", "shown", "-n", 1, "--format", "%d{strftime[%s]} %d", env=os.environ | {"TZ": "JST-9"}).stdout.split()
    same("the seconds since 1970 do not depend on the time zone", ms[:-3], seconds)
    matches("an unknown one is an error", r"^2 .*%v takes \{hex\}", read("shown", "--format", "%v{unpack[i]}").said)


def test_several_topics():
    send("log.a", b"a1", timestamp=NOW_MS - 600_000)
    send("log.b", b"b2", partition=1, timestamp=NOW_MS - 1000)
    send("log.a", b"a3")
    send("logxa", b"other")
    said = run("consume", "log.b", "log.a", "--last", 2, "--print", "topic,value").said
    same("several topics are merged by time", "0 log.b\tb2\nlog.a\ta3\n", said)
    same("a pattern chooses them", [b"a1", b"a3", b"b2"], sorted(read("-r", r"log\..").stdout.split()))
    names = [b"set-%d" % number for number in (7, 2, 9, 0, 5, 3, 8, 1)]
    for name in names:
        send(name.decode(), name)
    same("in whatever order the broker lists them", sorted(names), sorted(read("-r", "set-.").stdout.split()))
    matches("and must match one", "^1 .*no topic matches log", read("-r", "log").said)
    grouped = ("log.a", "log.b", "-g", "logs", "--from", "5m")
    same("a new group begins at --from, and can stop at the end", [b"a3", b"b2"], sorted(read(*grouped).stdout.split()))
    send("log.b", b"b4", partition=1)
    same("and goes on from there", "0 b4\n", read(*grouped).said)
    from_latest = ("logxa", "-g", "latest", "-c", write("latest.properties", "auto.offset.reset=latest"))
    same("its settings can make a group begin at the end", "0 ", read(*from_latest).said)
    send("logxa", b"between")
    same("and the next run gets what came in between", "0 between\n", read(*from_latest).said)
    found = objects("__consumer_offsets", "--decoder", "internal", "-w", "key.data.topic == 'log.b' and key.data.partition == 1")
    same("its commits can be read", [0, 1, 2], [each["value"]["data"]["offset"] for each in found])


def begin_late_reader():
    """It waits while the other tests run. It looks for new topics after five seconds, which is also its timeout for the registry's port."""
    send("late.1", None, partition=1)
    return subprocess.Popen(command("consume", "-r", r"late\..", "-n", 2), stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def end_late_reader(reader):
    send("late.2", framed(register("late.2-value", record("Late", seconds="int"))))
    same("a new topic is read, and decoded after a quiet time", b'null\n{"seconds":3}\n', reader.communicate(timeout=120)[0])


test_without_schemas()
with begin_late_reader() as late_reader:
    try:
        test_contexts()
        test_references()
        test_marks(*test_other_subjects())
        for test in (test_same_ids, test_other_registry, test_hanging_registry, test_without_registry, test_unordered_times):
            test()
        for test in (test_filters, test_interrupted_search, test_decoders, test_formats, test_several_topics):
            test()
        end_late_reader(late_reader)
    finally:
        late_reader.kill()
node.stop()
finish()
