#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Topics with schema.check on three nodes, of which one serves the registry, with kcat as the producer. Shows REG-CHECK."""

import subprocess

import wire_cases
from cluster import Cluster
from rig import AUTHORIZER, check, eventually, finish, matches, same, tool
from visitor import RegistryNode, Visitor
from wire_peer import Peer

AVRO = '{"type":"record","name":"Order","fields":[{"name":"items","type":{"type":"array","items":"shop.Item"}}]}'
ITEM = '{"type":"record","name":"shop.Item","fields":[{"name":"paid","type":"boolean"}]}'
PROTOBUF = 'syntax = "proto3"; message Other {} message Order { repeated string notes = 1; }'
JSON = '{"properties":{"sku":{"pattern":"^[A-Z]+$"},"note":{"pattern":"(open"}}}'
# For each topic: its schema, good data, bad data, and what the refusal says.
TOPICS = {
    "avro": (
        {"schema": AVRO, "references": [{"name": "shop.Item", "subject": "item", "version": 1}]},
        b"\x04\x01\x00\x00",
        b"\x04\x01\x07\x00",
        r"field items\[1\]\.paid",
    ),
    "protobuf": ({"schemaType": "PROTOBUF", "schema": PROTOBUF}, b"\x02\x02\x0a\x01a", b"\x02\x02\x0a\x01\xff", r"field notes\[0\]"),
    "json": ({"schemaType": "JSON", "schema": JSON}, b'{"sku":"AB","note":"x"}', b'{"sku":"ab"}', "field sku"),
}

nodes = [RegistryNode(f"node{i}", {"PLAINTEXT": "PLAINTEXT"}, {"num.shards": 1 + i % 2}, node_id=i) for i in range(3)]
for each in nodes[1:]:
    del each.settings["schema.registry.listener"]
BROKERS = Cluster.of(nodes).start().address
registry = Visitor(nodes[0])


def kcat(*arguments: str, data: bytes = b"") -> subprocess.CompletedProcess[bytes]:
    return subprocess.run(["kcat", "-b", BROKERS, "-m", "60", *arguments], input=data, capture_output=True, timeout=120, check=False)


def produce(topic: str, values: list[bytes], *options: str) -> str:
    """kcat's complaints."""
    done = kcat("-P", "-t", topic, "-D", "|", "-X", "enable.idempotence=true", *options, data=b"|".join(values))
    return done.stderr.decode() if done.returncode else ""


def consume(topic: str) -> list[bytes]:
    return kcat("-C", "-t", topic, "-D", "|", "-e", "-q", "-X", "fetch.wait.max.ms=10").stdout.split(b"|")[:-1]


def register(subject: str, body: dict[str, object]) -> bytes:
    """The prefix of the schema's records."""
    answer = eventually(lambda: isinstance(found := registry.ask("POST", f"/subjects/{subject}/versions", body), dict) and found)
    return b"\0" + answer["id"].to_bytes(4, "big")


def logs() -> str:
    return "".join(node.log() for node in nodes)


register("item", {"schema": ITEM})
prefixes = {}
for leader, (topic, (body, good, bad, words)) in enumerate(TOPICS.items()):
    replicas = f"{leader}:{(leader + 1) % 3}"
    options = ("--create", "--topic", topic, "--replica-assignment", replicas, "--config", "schema.check=content")
    same(f"{topic}: a topic with schema.check is created", 0, tool("topics", "--bootstrap-server", BROKERS, *options)[0])
    prefix = prefixes[topic] = register(f"{topic}-value", body)
    values = [prefix + good] * 5000
    same(f"{topic}: good records pass at once", "", produce(topic, values, "-z", ["none", "lz4", "zstd"][leader]))
    matches(f"{topic}: a bad record is refused", "Broker failed to validate record", produce(topic, [prefix + bad]))
    matches(f"{topic}: the log names its field", f"record 0 .* topic {topic}: .*{words}", logs())
    check(f"{topic}: the good records are there once, and no other", consume(topic) == values)

UNCHECKED = r'subject json-value has parts that .* cannot check, and lets pass: the pattern "\(open"'
matches("the registry names what cannot be checked", UNCHECKED, nodes[0].log())
matches("and so does the leader that checks", UNCHECKED, nodes[2].log())
matches("another topic's schema is refused", "failed to validate", produce("json", [prefixes["avro"] + TOPICS["avro"][1]]))
matches("and the log names the subject", "is not registered under subject json-value", logs())
same("a tombstone passes", "", produce("json", [b"key:"], "-K", ":", "-Z"))
same("the metric counts the refused records", [1, 1, 2], [node.metric("skiff_schema_refused_records_total") for node in nodes])
check("its parsed schemas have a gauge, also without a registry", nodes[2].metric('skiff_limit_used_ratio{limit="schema_bytes"}') == 0)
registry.ask("DELETE", "/subjects/protobuf-value")
check("a deleted schema is soon refused", eventually(lambda: produce("protobuf", [prefixes["protobuf"] + TOPICS["protobuf"][1]])))
for each in nodes:
    each.stop()

guarded = RegistryNode("guarded", {"PLAINTEXT": "PLAINTEXT"}, {**AUTHORIZER, "super.users": "User:ANONYMOUS"}).start()
registry, BROKER = Visitor(guarded), guarded.address("PLAINTEXT")
for topic, strategy, words in (("own", "TopicName", "field paid"), ("shared", "RecordName", "^(?!.*paid).*only the broker's log says why")):
    setting = f"confluent.value.subject.name.strategy=io.confluent.kafka.serializers.subject.{strategy}Strategy"
    tool("topics", "-b", BROKER, "--create", "--topic", topic, "--config", "schema.check=content", "--config", setting)
    records = wire_cases.batch([register("own-value" if topic == "own" else "shop.Item", {"schema": ITEM}) + b"\x07"])
    response = Peer(BROKER).must("Produce", 9, wire_cases.produce(None, 9, records, topic))
    matches(f"with an authorizer and {strategy}Strategy, a refusal names only the topic's own fields", words, str(response))
matches("the log has the reason", "topic shared: .*The reason: .*field paid", guarded.log())
guarded.stop()
finish()
