"""See send_again.sh."""

import json

import secured_node
from rig import finish, matches, same, write
from secured_node import User

node = secured_node.start()
admin = User(node)
KEYS = b"".join(b"key-%d:v\n" % number for number in range(40))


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
    create("timed", "message.timestamp.before.max.ms=30d", "retention.ms=7d")
    said = admin.run("produce", "timed", "a", "--timestamp", "2001-02-03").said
    matches("a timestamp that the topic refuses is not sent", r"^1 Wrote 0 .*2001-02-03.*30d old \(message.timestamp.before", said)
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


for test in (test_partitioners, test_timestamps, test_advice):
    test()
node.stop()
finish()
