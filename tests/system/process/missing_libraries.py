#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat:tests/system/registry python3 -B
"""Each library that is loaded on first use is hidden in turn. What needs it is refused with its name, and nothing passes unchecked."""

import contextlib
import glob
import os
import subprocess
import uuid

import wire_cases as w
from issuer import bearer_settings
from node_process import Node
from rig import SERVER, certificate, check, eventually, finish, jaas, matches, same, tool, write
from visitor import RegistryNode, Visitor, error_of
from wire_cases_share import LIMITS, REJECT, acks, starts
from wire_peer import Peer, error_codes

SNAPPY, LOADING, UNSUPPORTED_COMPRESSION = 2, 14, 76
PATTERN = {"schemaType": "JSON", "schema": '{"type":"object","properties":{"sku":{"type":"string","pattern":"^[A-Z]+$"}}}'}
HIDDEN = os.path.abspath("hidden")
os.mkdir(HIDDEN)
os.environ["LD_LIBRARY_PATH"] = HIDDEN


@contextlib.contextmanager
def without(library):
    """The loader gives up at an empty file of that name."""
    path = write(f"{HIDDEN}/{library}", "")
    yield
    os.remove(path)


@contextlib.contextmanager
def restarted_without(library):
    node.stop()
    with without(library):
        node.start()
        yield
        same(f"{library}: the log names it once", 1, node.log()[node.log_start :].count(f"{library} cannot be loaded"))


def admin(*arguments):
    return tool(*arguments, "-b", BROKER)


def create(topic, *settings):
    same(f"topic {topic} is created", 0, admin("topic", "create", topic, *settings)[0])
    peer.ids[topic] = peer.must("Metadata", 12, w.metadata(topic))["Topics"][0]["TopicId"]


def snappy_batch(headers=()):
    """Three records, one millisecond apart. Snappy's format allows to leave them as they are, behind their size."""
    records = b"".join(w.record(i, b"k", b"{}", headers, timestamp_delta=i) for i in range(3))
    block = bytes([len(records), 60 << 2, len(records) - 1]) + records
    return w.batch([b"{}"] * 3, attributes=SNAPPY, records=block, latest=w.START_MS + 2)


def store(topic, batch):
    peer.insist("Produce", 9, w.produce(peer, 9, batch, topic))


def refusal(topic, batch):
    return str(peer.must("Produce", 9, w.produce(peer, 9, batch, topic)))


def errors(api, version, request):
    return {code for _, code in error_codes(peer.must(api, version, request)) if code}


def ask_share(group, api, topic, *batches, epoch=0):
    """Returns how many ranges of records the member has got."""
    answers = []
    request = {"GroupId": group, "MemberId": "m", "ShareSessionEpoch": epoch, **acks(peer, *batches, topic=topic)}
    limits = {**LIMITS, "MaxWaitMs": 300} if api == "ShareFetch" else {}
    peer.insist(api, 1, {**request, **limits}, lambda answer: answers.append(answer) or True, member)
    return sum(len(each["Partitions"][0].get("AcquiredRecords", ())) for each in answers[0]["Responses"])


def table_status(topic):
    return admin("table", "status", topic)[1]


def refuses_start(library, words, protocol, settings):
    config = Node("refused", {"CLIENT": protocol}, settings).config()
    with without(library):
        done = subprocess.run([SERVER, "server", "--config", config], capture_output=True, text=True, timeout=60)
    matches(f"{library}: a node that needs it does not start", f"^1 .*{words}", f"{done.returncode} {done.stderr}")


def refuses_command(library, words, *arguments):
    with without(library):
        status, said = tool(*arguments)
    matches(f"{library}: skiff {arguments[0]} names it", f"^[12] .*{words}", f"{status} {said}")


os.mkdir("lake")
node = RegistryNode("node", {"PLAINTEXT": "PLAINTEXT"}, {"iceberg.warehouse": "file://" + os.path.abspath("lake")}).start()
BROKER = node.address("PLAINTEXT")
peer, registry = Peer(BROKER), Visitor(node, {"Confluent-Accept-Unknown-Properties": "true"})
for topic, *settings in (
    ["events"],
    ["converted", "compression.type=snappy"],
    ["delayed", "share.delay.headers.enable=true"],
    ["dlq.events", "errors.deadletterqueue.group.enable=true"],
    ["checked", "schema.check=content"],
    ["keyed", "--partitions", "2"],
):
    create(topic, *settings)
store("events", snappy_batch())
store("keyed", snappy_batch())
store("delayed", snappy_batch([(b"delay-ms", b"86400000")]))
schema_id = eventually(lambda: isinstance(found := registry.ask("POST", "/subjects/checked-value/versions", PATTERN), dict) and found)["id"]
guid = registry.get("/subjects/checked-value/versions/1")["guid"]
FITTING = w.batch([b"\0" + schema_id.to_bytes(4) + b'{"sku":"A"}'])
store("checked", FITTING)
peer.insist("FindCoordinator", 3, {"Key": "workers"})
for topic in "events", "delayed":
    peer.insist("AlterShareGroupOffsets", 0, {"GroupId": topic, **starts(0, topic)})
admin("group", "config", "events", "errors.deadletterqueue.topic.name=dlq.events", "errors.deadletterqueue.copy.record.enable=true")
BY_TIME = w.list_offsets(w.START_MS + 1, "events")

# ---- libsnappy, on a node that already holds such batches, as a follower may ----

with restarted_without("libsnappy.so.1"):
    peer.insist("Fetch", 12, w.fetch(peer, 12, "events"), lambda answer: answer["Responses"][0]["Partitions"][0]["Records"])
    for name, topic, batch in ("a batch", "events", snappy_batch()), ("a batch for a topic with that codec", "converted", w.batch()):
        matches(f"{name} is refused", f"'ErrorCode': {UNSUPPORTED_COMPRESSION},.*libsnappy", refusal(topic, batch))
    same("an offset by time is refused", {UNSUPPORTED_COMPRESSION}, errors("ListOffsets", 7, BY_TIME))
    by_time = tool("get-offsets", "--bootstrap-server", BROKER, "--topic", "events", "--time", w.START_MS + 1)
    matches("and a tool names the library", "libsnappy", by_time[1])
    matches("so does the check of a key's partition", "libsnappy", admin("produce", "keyed", "--key", "k", "value")[1])
    with peer.connect() as member:
        same("a share group gets no record whose delay cannot be read", 0, ask_share("delayed", "ShareFetch", "delayed"))
    with peer.connect() as member:
        same("it gets other records", 1, ask_share("events", "ShareFetch", "events"))
        ask_share("events", "ShareAcknowledge", "events", (0, 2, REJECT), epoch=1)
    admin("topic", "config", "events", "iceberg.mode=append", "iceberg.commit.ms=1000")
    check("a table waits for it", eventually(lambda: "libsnappy" in table_status("events")), table_status("events"))
    matches("no schema is inferred", "libsnappy", admin("table", "infer", "events")[1])
    matches("dump-log names it", "libsnappy", tool("dump-log", "--print-data-log", "--files", *glob.glob("node.data/events-0/*.log"))[1])
peer.insist("ListOffsets", 7, BY_TIME, lambda answer: answer["Topics"][0]["Partitions"][0]["Offset"] == 1)
LETTERS = w.fetch(peer, 12, "dlq.events")
letters = eventually(lambda: peer.must("Fetch", 12, LETTERS)["Responses"][0]["Partitions"][0]["Records"])
same("once it is installed, the dead letters have their originals", 3, letters.count(b"\2k\4{}"))

# ---- the other libraries of a running node ----

with restarted_without("libpcre2-8.so.0"):
    check("a record is not checked without its pattern", eventually(lambda: "PCRE2 is not installed" in refusal("checked", FITTING)))
    admin("topic", "config", "checked", "iceberg.mode=append", "iceberg.commit.ms=1000")
    check("nor does it become a bad row", eventually(lambda: "cannot be used: PCRE2" in table_status("checked")), table_status("checked"))
with restarted_without("libcrypto.so.3"):
    eventually(lambda: registry.get("/subjects") == ["checked-value"])
    same("a GUID is not called unknown", error_of(50001), registry.get(f"/schemas/guids/{guid}"))
    by_guid = w.batch([b"\1" + uuid.UUID(guid).bytes + b'{"sku":"A"}'])
    check("nor by the schema check", eventually(lambda: "OpenSSL" in refusal("checked", by_guid)), refusal("checked", by_guid))
del node.settings["schema.registry.listener"]
with restarted_without("libjansson.so.4"):
    check("no record passes without its schema", eventually(lambda: "jansson is not" in refusal("checked", FITTING)))

# ---- a coordinator's log, which Kafka may have compressed ----

admin("topic", "config", "__consumer_offsets", "compression.type=snappy")
same("a group has an offset", 0, admin("group", "reset", "readers", "--topic", "events", "--to", "2", "--yes")[0])
COMMITTED = {"GroupId": "readers", "Topics": [{"Name": "events", "PartitionIndexes": [0]}]}
with restarted_without("libsnappy.so.1"):
    eventually(lambda: "libsnappy.so.1" in node.log()[node.log_start :])
    same("the coordinator does not serve without it", {LOADING}, errors("OffsetFetch", 7, COMMITTED))
peer.insist("OffsetFetch", 7, COMMITTED, lambda answer: answer["Topics"][0]["Partitions"][0]["CommittedOffset"] == 2)

# ---- commands, and nodes that start ----

refuses_command("librdkafka.so.1", "librdkafka", "produce", "events", "-b", BROKER)
refuses_command("libyaml-0.so.2", "libyaml", "plan", write("cluster.yaml", "topics: {}\n"), "-b", BROKER)
refuses_command("libjansson.so.4", "jansson", "schema", "list", "-b", BROKER)
refuses_command("libcurl.so.4", "libcurl", "schema", "list", "--registry", f"http://127.0.0.1:{node.registry_port}")
refuses_command("libcrypto.so.3", "OpenSSL", "user", "create", "ann", "--password-file", write("password", "secret"), "-b", BROKER)
refuses_command("libpcre2-8.so.0", "PCRE2", "consume", "events", "--where", "value contains 'a'", "-b", BROKER)
node.stop()

PLAIN = {"sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN"}
PLAIN["listener.name.client.plain.sasl.jaas.config"] = jaas("Plain", username="ann", password="secret", user_ann="secret")
BEARER = {**PLAIN, "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER", **bearer_settings("file://" + write("keys.json", '{"keys":[]}'))}
KERBEROS = {"sasl.enabled.mechanisms": "GSSAPI", "sasl.kerberos.service.name": "kafka"}
KERBEROS["listener.name.client.gssapi.sasl.jaas.config"] = (
    f'com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="{write("keytab", "")}" principal="kafka/a@B";'
)
TLS = {"ssl.keystore.type": "PEM", "ssl.keystore.location": certificate("node", "/CN=node")}
refuses_start("libmicrohttpd.so.12", "libmicrohttpd", "PLAINTEXT", {"admin.http.listener": "127.0.0.1:0"})
refuses_start("libjansson.so.4", "jansson is not", "PLAINTEXT", {"schema.registry.listener": "127.0.0.1:0"})
refuses_start("libjansson.so.4", "jansson is not", "SASL_PLAINTEXT", BEARER)
refuses_start("libcrypto.so.3", "OpenSSL 3 is not", "SASL_PLAINTEXT", PLAIN)
refuses_start("libgssapi_krb5.so.2", "Kerberos is not", "SASL_PLAINTEXT", KERBEROS)
refuses_start("libssl.so.3", "OpenSSL 3 is not", "SSL", TLS)
refuses_start("libpcre2-8.so.0", "PCRE2 is not", "SSL", {**TLS, "ssl.principal.mapping.rules": "RULE:CN=(.*)/$1/"})
finish()
