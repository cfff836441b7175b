#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""skiff produce, consume and schema, on a secured node."""

import json
import os
import shutil
import signal
import subprocess
import threading
import time

import secured_node
import wire_cases as w
from features import why_lacking
from rig import check, finish, matches, reserve_port, same, write
from secured_node import User
from terminal_output import shown_by
from wire_peer import Peer

node = secured_node.start()
admin = User(node)
peer = Peer(node.address("PLAINTEXT"))
NOW_MS, MINUTE_MS = int(time.time() * 1000), 60_000
ADDRESS = {"type": "record", "name": "Address", "fields": [{"name": "city", "type": "string"}]}
ORDER = {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}, {"name": "to", "type": "Address"}]}
ORDERS = ['{"id":9007199254740993,"to":{"city":"Oslo"}}', '{"id":2,"to":{"city":"Köln"}}']


def create(topic, partitions=1):
    peer.insist("CreateTopics", 7, w.create(peer, "=" + topic, partitions=partitions))


def send(topic, partition, values, minutes_ago=0, transactional=None, **header):
    batch = w.batch([str(value).encode() for value in values], timestamp=NOW_MS - minutes_ago * MINUTE_MS, **header)
    peer.insist("Produce", 12, w.produce(peer, 12, batch, topic, partition, transactional=transactional))


def send_in_transaction(topic, name, values, commits):
    """It stays open if `commits` is None."""
    init = {"TransactionalId": name, "TransactionTimeoutMs": 600000}
    peer.insist("FindCoordinator", 3, {"Key": name, "KeyType": 1})
    peer.insist("InitProducerId", 4, init)
    given = peer.must("InitProducerId", 4, init)
    own = {"TransactionalId": name, "ProducerId": given["ProducerId"], "ProducerEpoch": given["ProducerEpoch"]}
    send(topic, 0, values, transactional=name, attributes=0x10, pid=own["ProducerId"], epoch=own["ProducerEpoch"], sequence=0)
    if commits is not None:
        peer.insist("EndTxn", 5, {**own, "Committed": commits})
        peer.insist("InitProducerId", 4, init)  # succeeds when the markers are written


def test_terminal():
    name = "which cannot control a terminal"
    if reason := why_lacking("pseudo-terminals"):
        check(f"{name} # SKIP {reason}", True)
        return
    same(name, b"\\x1B[2J\\n\\xFF\r\n", shown_by(admin.command("consume", "plain", "-e", "-p", 0)))


def test_produce():
    create("plain", 3)
    same(
        "arguments are values", ["Wrote 2 records to plain."], admin.lines("produce", "plain", "a", "b", "-p", 2, "-k", "k", "-H", "h=1=2")
    )
    shown = admin.lines("consume", "plain", "-e", "--print", "partition,offset,key,headers,value")
    same("with their partition, key and header", ["2\t0\tk\th=1=2\ta", "2\t1\tk\th=1=2\tb"], shown)
    lines = b"\xef\xbb\xbfx\t1\r\n\r\ny\tgone\r\n"
    written = admin.objects("produce", "plain", "-p", 1, "--key-separator", "\\t", "--null", "gone", data=lines)
    same("a file from Windows reads like a clean one", [(1, 0), (3, 1)], [(each["line"], each["offset"]) for each in written])
    read = admin.objects("consume", "plain", "-e", "-p", 1)
    same("and has a tombstone", [("x", "1"), ("y", None)], [(each["key"], each["value"]) for each in read])
    admin.lines("produce", "plain", "-p", 0, "--file", "-", data=b"\x1b[2J\n\xff")
    same("a whole file is one value", b"\x1b[2J\n\xff\n", admin.run("consume", "plain", "-e", "-p", 0).stdout)
    test_terminal()
    matches("a typo creates no topic", r"^1 .*no topic plian \(did you mean plain\?\)", admin.run("produce", "plian", "a").said)
    matches("nor reads one", "^1 .*no topic plian", admin.run("consume", "plian").said)
    matches("a partition must exist", "^1 .*partitions 0 to 2", admin.run("produce", "plain", "a", "-p", 3).said)


def test_ranges():
    create("timed", 2)
    for minutes_ago in range(50, 0, -10):
        send("timed", minutes_ago // 10 % 2, [f"{minutes_ago}-{i}" for i in range(100)], minutes_ago)

    def values(*options):
        return admin.lines("consume", "timed", *options)

    same("--last merges the partitions by time", [f"20-{i}" for i in (98, 99)] + [f"10-{i}" for i in range(100)], values("--last", 102))
    same("it searches back as far as a filter needs", ["50-77", "40-77", "30-77", "20-77", "10-77"], values("--last", 9, "--filter", "-77"))
    same("and takes an end", ["30-99"], values("--last", 1, "--until", "25m"))
    same("--from and --until", ["30-99", "40-99"], sorted(values("--from", "45m", "--until", "25m", "--filter", "-99")))
    same("--offset and --max", ["30-0", "30-1"], values("-p", 1, "--offset", 100, "-n", 2))
    matches("an offset behind the end is an error", "^1 .*ends at offset 300", admin.run("consume", "timed", "-p", 1, "--offset", 301).said)
    same("a time behind the end gives nothing", [], values("--from", "1m", "-e"))
    first, second = values("-g", "readers", "-n", 200), values("-g", "readers", "-n", 300)
    same("a group goes on behind what it has printed", sorted(values("-e")), sorted(first + second))
    with subprocess.Popen(admin.command("consume", "timed", "--last", 1, "--follow"), stdout=subprocess.PIPE, text=True) as tail:
        seen = [tail.stdout.readline()]
        send("timed", 0, ["new"])
        seen.append(tail.stdout.readline())
        tail.send_signal(signal.SIGINT)
    same("--follow goes on until ^C", (["10-99\n", "new\n"], 130), (seen, tail.returncode))


def test_far_records() -> None:
    create("late")
    for values, minutes_ago in (["early"], 50), (range(5000), 10), (["late"], 40):
        send("late", 0, values, minutes_ago)
    for options in (), ("--last", 5):
        said = admin.run("consume", "late", "--until", "30m", *options).said
        matches("--until says that it has not looked at all records", "^0 early\n.*stopped before the end of the log", said)


def test_group_in_pipe() -> None:
    create("piped")
    for _ in range(3):
        send("piped", 0, ["x" * 1000] * 100)
    said = admin.run("consume", "piped", "-g", "copier", "-n", 1, "--json").said
    matches("a copy with a group is refused", "^1 .*group copier would commit each record that enters the pipe", said)
    command = admin.command("consume", "piped", "-g", "head", "-e")
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as reader:
        reader.stdout.readline()
        reader.stdout.close()
        errors = reader.stderr.read()
    left = len(admin.lines("consume", "piped", "-g", "head", "-e"))
    matches("a pipe that closes is told what is committed", f"ended early, but group head commits all {300 - left} records", errors)


def test_lost_records():
    """The reader waits for its full pipe, so it has fetched only a part when the topic is replaced."""
    create("replaced")
    for _ in range(20):
        send("replaced", 0, ["x" * 1000] * 100)
    slow = User(node, **{"queued.min.messages": "1", "max.partition.fetch.bytes": "1000"})
    command = slow.command("consume", "replaced", "-e", "--filter", "x")
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as reader:
        reader.stdout.readline()
        admin.lines("topic", "delete", "replaced", "--yes")
        create("replaced")
        errors = reader.communicate(timeout=120)[1]
    matches("a partition that ends too early is a failure", "^1 .*(missing|cannot continue)", f"{reader.returncode} {errors}")
    matches("and a search says how far it got", r"found among (\d+); not searched: partition 0 from offset \1 to 1999", errors)


def start_consumer(user, *words):
    return subprocess.Popen(user.command("consume", *words), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def test_overtaken_reader():
    create("expiring")
    for _ in range(20):
        send("expiring", 0, ["x" * 1000] * 100)
    slow = User(node, **{"queued.min.messages": "1", "max.partition.fetch.bytes": "1000"})
    with start_consumer(slow, "expiring", "-e") as reader:
        reader.stdout.readline()
        admin.lines("topic", "empty", "expiring", "-p", 0, "--before-offset", 1990, "--yes")
        count, errors = 1 + len(reader.stdout.readlines()), reader.stderr.read()
    expected = f"^1 .*offsets {count - 10} to 1989 of partition 0 were deleted"
    matches("records that are deleted ahead of the reader are named, and the rest is read", expected, f"{reader.returncode} {errors}")
    for _ in range(20):
        send("expiring", 0, ["x" * 1000] * 100)
    with start_consumer(slow, "expiring", "-e", "-g", "overtaken") as reader:
        reader.stdout.readline()
        admin.lines("topic", "empty", "expiring", "-p", 0, "--before-offset", 3990, "--yes")
        matches("a group that is overtaken is told", "offset is outside the log.*expiring", reader.communicate(timeout=120)[1])


def test_recreated_topic():
    """The readers are paused until the new topic has passed their offset, so they get no error."""
    create("again")
    send("again", 0, ["old"])
    with start_consumer(admin, "again") as alone, start_consumer(admin, "again", "-g", "again", "-n", 2) as member:
        for reader in alone, member:
            reader.stdout.readline()
            reader.send_signal(signal.SIGSTOP)
        admin.lines("topic", "delete", "again", "--yes")
        create("again")
        send("again", 0, ["first", "second"])
        for reader in alone, member:
            reader.send_signal(signal.SIGCONT)
        deadline = threading.Timer(60, alone.kill)
        deadline.start()
        check("a reader that follows gets the first record of a topic that was created anew", "first\n" in alone.stdout)
        deadline.cancel()
        alone.terminate()
        errors = member.communicate(timeout=120)[1]
    matches("a group is told of it", "^1 .*may have skipped its first records", f"{member.returncode} {errors}")


def test_recreated_topic_with_a_lower_leader_epoch():
    """The restart raises the epoch of the old topic."""
    for topic in "reborn", "lasting":
        admin.lines("topic", "create", topic, "--partitions", 2)
        admin.lines("produce", topic, "-p", 0, "old")
    node.stop()
    node.start()
    with start_consumer(admin, "reborn", "lasting", "--format", r"%t %s\n") as reader:
        deadline = threading.Timer(60, reader.kill)
        deadline.start()
        assert {reader.stdout.readline() for _ in range(2)} == {"reborn old\n", "lasting old\n"}
        admin.lines("topic", "delete", "reborn", "--yes")
        admin.lines("topic", "create", "reborn", "--partitions", 1)
        check("a reader notices a new topic with a lower leader epoch", any("read from its beginning" in line for line in reader.stderr))
        for topic in "reborn", "lasting":
            admin.lines("produce", topic, "-p", 0, "new")
            same(f"and then prints just the new record of {topic}", f"{topic} new\n", reader.stdout.readline())
        deadline.cancel()
        reader.terminate()


def test_reader_with_long_fetches():
    """librdkafka's own requests for metadata then wait for a fetch to end."""
    create("polled")
    send("polled", 0, ["old"])
    with start_consumer(User(node, **{"fetch.max.wait.ms": "3000"}), "polled") as reader:
        deadline = threading.Timer(90, reader.kill)
        deadline.start()
        assert reader.stdout.readline() == "old\n"
        admin.lines("topic", "delete", "polled", "--yes")
        create("polled")
        send("polled", 0, ["first", "second"])
        check("a reader with long fetches reads a recreated topic from its beginning", "first\n" in reader.stdout)
        admin.lines("topics", "--alter", "--topic", "polled", "--partitions", 2)
        send("polled", 1, ["added"])
        check("and it reads an added partition", "added\n" in reader.stdout)
        deadline.cancel()
        reader.terminate()


def test_recreated_topic_without_the_truststore():
    create("untrusted")
    send("untrusted", 0, ["old"])
    truststore = shutil.copy("ca.crt", "removed.crt")
    with start_consumer(User(node, **{"ssl.truststore.location": truststore}), "untrusted") as reader:
        reader.stdout.readline()
        os.remove(truststore)
        admin.lines("topic", "delete", "untrusted", "--yes")
        create("untrusted")
        errors = reader.communicate(timeout=120)[1]
    matches("a reader that cannot get a new consumer says so", "^1 .*removed.crt.*cannot continue reading", f"{reader.returncode} {errors}")


def test_group_keeps_its_place():
    create("tailed", 2)
    send("tailed", 0, range(5))
    send("tailed", 1, ["old"])
    admin.lines("group", "reset", "tail", "--topic", "tailed:0", "--to", 1, "--yes")
    admin.lines("topic", "empty", "tailed", "-p", 0, "--before-offset", 4, "--yes")
    said = admin.run("consume", "tailed", "-g", "tail", "--from-end", "-n", 1).said
    matches("--from-end skips nothing where the group has an offset", "^0 4\n.*offsets 1 to 3 of partition 0 of tailed were deleted", said)
    send("tailed", 1, ["between"])
    same("a partition that was quiet goes on where it began", ["between"], admin.lines("consume", "tailed", "-g", "tail", "-e"))


def test_group_stops_at_end():
    create("busy")
    for _ in range(3):
        send("busy", 0, ["x" * 1000] * 100)
    slow = User(node, **{"queued.min.messages": "1", "max.partition.fetch.bytes": "1000"})
    with subprocess.Popen(slow.command("consume", "busy", "-g", "batch", "-e"), stdout=subprocess.PIPE, text=True) as reader:
        reader.stdout.readline()
        send("busy", 0, ["later"])
        same("a group stops behind the records that were there", 299, len(reader.stdout.readlines()))
    same("and leaves the later ones to its next run", ["later"], admin.lines("consume", "busy", "-g", "batch", "-e"))


def test_transactions():
    create("paid")
    send_in_transaction("paid", "first", ["kept"], True)
    send_in_transaction("paid", "second", ["aborted"] * 40, False)
    same("the end may be a marker", ["kept"], admin.lines("consume", "paid", "-e"))
    send_in_transaction("paid", "third", ["open"] * 40, None)
    same("--last passes aborted and open transactions", ["kept"], admin.lines("consume", "paid", "--last", 1))
    same("unless they are wanted", ["open"], admin.lines("consume", "paid", "--last", 1, "--uncommitted"))
    said = admin.run("consume", "paid", "-e", "--filter", "open").said
    matches("a search names what one hides", "^0 .*not searched: partition 0 from offset 43 to 82 .behind an open transaction", said)
    matches("so does a copy", "^0 kept\n.*not read: partition 0 from offset 43 to 82 .behind an", admin.run("consume", "paid", "-e").said)
    matches("and an offset there", "^1 .*behind an open transaction", admin.run("consume", "paid", "--offset", 50).said)


def test_schemas():
    create("orders")
    write("address.avsc", b"\xef\xbb\xbf" + json.dumps(ADDRESS, indent=2).replace("\n", "\r\n").encode())
    write("order.json", json.dumps(ORDER))
    admin.lines("schema", "register", "a/b c", "address.avsc")
    registered = admin.objects("schema", "register", "orders-value", "order.json", "--reference", "Address=a/b c:1")
    same("a schema is registered with a reference", [{"subject": "orders-value", "version": 1, "id": 2}], registered)
    admin.lines("schema", "register", "orders-key", "-", "--type", "avro", data=b'"string"')
    same("subjects are listed", ["a/b c", "orders-key", "orders-value"], [each["subject"] for each in admin.objects("schema", "list")])
    same("a schema is printed", ADDRESS, json.loads(admin.lines("schema", "get", "--id", 1)[0]))
    matches("the topic's name is corrected", "^1 .*did you mean orders-value", admin.run("schema", "describe", "orders").said)
    write("wrong.avsc", json.dumps({**ADDRESS, "fields": [{"name": "zip", "type": "int"}]}))
    matches("a check names the field", "^1 .*zip.*not compatible", admin.run("schema", "check", "a/b c", "wrong.avsc").said)
    admin.lines("schema", "config", "a/b c", "--compatibility", "none")
    matches("and follows the level", "^0 .*compatibility of a/b c is NONE", admin.run("schema", "check", "a/b c", "wrong.avsc").said)
    level = admin.objects("schema", "config", "a/b c", "--compatibility", "default")
    same("which can be taken back", [{"subject": "a/b c", "compatibility": "BACKWARD", "mode": "READWRITE"}], level)


def test_decoding():
    lines = "\n".join([*ORDERS, '{"id":3,"to":{"city":7}}', ORDERS[1]]).encode()
    refused = admin.run("produce", "orders", "--encode", "--encode-key", "-k", '"ann"', data=lines).said
    matches("a bad line stops the input, and its field is named", r"^1 Wrote 2 records.*line 3 .*to\.city", refused)
    raw = admin.run("consume", "orders", "--last", 1, "--raw").stdout
    same("the bytes are Confluent's", b"\0\0\0\0\2\4\x0aK\xc3\xb6ln\n", raw)
    same("records are decoded", ORDERS, admin.lines("consume", "orders", "-e"))
    found = admin.objects("consume", "orders", "-e", "--key", "ann", "--filter", '"city":"Oslo"')
    same("and filtered as JSON", [("ann", json.loads(ORDERS[0]), 2)], [(e["key"], e["value"], e["value_schema_id"]) for e in found])
    for kind, schema in (
        ("proto", 'syntax = "proto3"; message A { bool b = 1; } message B { string s = 1; }'),
        ("json", '{"properties":{}}'),
    ):
        admin.lines("schema", "register", kind, write("other." + kind, schema))
        admin.lines("produce", "orders", '{"s": "x"}', "--subject", kind, *(["--message", "B"] if kind == "proto" else []))
        same(f"so is a value of a .{kind} file", [{"s": "x"}], [each["value"] for each in admin.objects("consume", "orders", "--last", 1)])
    matches("a deletion asks", "^1 .*delete the subject json with 1 version.*--yes", admin.run("schema", "delete", "json").said)
    admin.lines("schema", "delete", "json", "--yes")
    kept = admin.objects("consume", "orders", "--last", 1)
    same("a deleted schema still decodes its records", [{"s": "x"}], [each.get("value") for each in kept])
    admin.lines("schema", "delete", "json", "--permanent", "--yes")
    matches(
        "a record without its schema says so", '^0 .*"value_error":"Schema 5', admin.run("consume", "orders", "--last", 1, "--json").said
    )


def test_rights():
    admin.lines("configs", "--alter", "--user", "bob", "--add-config", "SCRAM-SHA-512=[password=bob-sesame]")
    admin.lines("acls", "--add", "--allow-principal", "User:bob", "--topic", "orders", "--operation", "Read")
    bob = User(node, "bob", "bob-sesame", "SCRAM-SHA-512")
    matches(
        "the registry has the user's rights", "^1 .*needs AlterConfigs", bob.run("schema", "config", "proto", "--mode", "READONLY").said
    )
    matches("so has the topic", "^1 Wrote 0 records.*needs Write", bob.run("produce", "orders", "a").said)
    create("orders-secret", 2)
    admin.lines("acls", "--add", "--allow-principal", "User:bob", "--topic", "orders-secret", "--operation", "Describe", "--group", "bobs")
    admin.lines("acls", "--add", "--allow-principal", "User:bob", "--group", "bobs", "--operation", "Read")
    send("orders-secret", 0, ["secret"])
    for how in ([], ["--group", "bobs"]):
        said = bob.run("consume", "--regex", "orders.*", "-e", "--raw", *how).said
        matches(f"a pattern names a forbidden topic, and reads the others {how}", "^1 .*Oslo.*orders-secret is not read", said)
    dead = f"http://ann:sesame@127.0.0.1:{reserve_port()}"
    said = admin.run("consume", "orders", "-n", 2, "--registry", dead).said
    matches("without a registry, bytes and a note", r"^0 (?!.*sesame).*Oslo.*not decoded: no response from the schema registry", said)
    matches("but nothing is sent", "^1 .*nothing was sent", admin.run("produce", "orders", "{}", "--encode", "--registry", dead).said)


for test in (
    test_produce,
    test_ranges,
    test_far_records,
    test_group_in_pipe,
    test_lost_records,
    test_overtaken_reader,
    test_recreated_topic,
    test_reader_with_long_fetches,
    test_recreated_topic_without_the_truststore,
    test_group_stops_at_end,
    test_transactions,
    test_schemas,
    test_decoding,
    test_rights,
    test_group_keeps_its_place,
    test_recreated_topic_with_a_lower_leader_epoch,
):
    test()
node.stop()
finish()
