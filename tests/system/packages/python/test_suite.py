import gc
import json
import time
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest
import shop
from confluent_kafka import Consumer, KafkaException, Producer
from freezegun import freeze_time
from skiff_kafka import Kafka, Record, SkiffError

pytestmark = pytest.mark.kafka(config={"num.partitions": 2})
TLS = {"listener.security.protocol.map": "CLIENT:SSL", "ssl.keystore.type": "PEM", "ssl.keystore.location": "broker.pem"}
SASL = {
    "listener.security.protocol.map": "CLIENT:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.client.plain.sasl.jaas.config": 'org.apache.kafka.common.security.plain.PlainLoginModule required user_eve="secret";',
}
AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
SLOW = {"api": "Produce", "delay_ms": 1}


def values(kafka):
    return [record.value for record in kafka.records("orders")]


def faults(node):
    return json.load(urlopen(f"{node.admin_url}/faults"))["faults"]


def register(kafka, subject, schema):
    body = json.dumps({"schema": json.dumps(schema)}).encode()
    post = Request(f"{kafka.registry_url}/subjects/{subject}/versions", body, {"Content-Type": "application/json"})
    return json.load(urlopen(post))["id"]


def transactional_producer(kafka, name="pay"):
    producer = Producer({"bootstrap.servers": kafka.bootstrap, "transactional.id": name})
    producer.init_transactions()
    return producer


def begin(producer, value):
    producer.begin_transaction()
    producer.produce("orders", value)
    producer.flush()


@pytest.mark.parametrize("_", range(200))
def test_each_test_has_a_new_broker(kafka, _):
    with pytest.raises(SkiffError, match="orders"):
        kafka.records("orders")


@pytest.mark.kafka(config=TLS)
def test_records_over_tls_with_snappy(kafka):
    settings = {"security.protocol": "SSL", "ssl.ca.location": "broker.pem", "compression.type": "snappy"}
    producer = Producer({"bootstrap.servers": kafka.bootstrap, **settings})
    producer.produce("orders", None, b"\xff\0", partition=0, timestamp=7, headers=[("é", b""), ("none", None)])
    for number in range(2500):
        producer.produce("orders", str(number), partition=1)
    producer.flush()
    first, *others = kafka.records("orders")
    assert (first.key, first.value, first.timestamp, first.headers) == (b"\xff\0", None, 7, [("é", b""), ("none", None)])
    assert [(record.partition, record.offset, int(record.value)) for record in others] == [(1, n, n) for n in range(2500)]


@pytest.mark.kafka(nodes=3)
def test_topics_and_sending(kafka):
    kafka.create_topic("orders", 300, {"max.message.bytes": 3_000_000, "cleanup.policy": "delete", "preallocate": False})
    assert kafka.records("orders") == []
    kafka.send("orders", None, key=b"\xff\0", headers=[("🚣", ""), ("none", None)], partition=299, timestamp=7)
    kafka.send("orders", bytes(2_000_000), timestamp=8)
    kafka.send("orders", "", key="anna", headers={"source": "web"})
    first, large, keyed = kafka.records("orders")
    assert first == Record(299, 0, 7, b"\xff\0", None, [("🚣", b""), ("none", None)])
    assert large == Record(0, 0, 8, None, bytes(2_000_000), [])
    producer = Producer({"bootstrap.servers": kafka.bootstrap, "partitioner": "murmur2"})
    producer.produce("orders", key="anna")
    producer.flush()
    assert (keyed.value, keyed.headers, keyed.partition) == (b"", [("source", b"web")], kafka.records("orders")[-1].partition)


def test_another_thread_sends_while_one_waits(kafka):
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(kafka.records, "orders", 2)
        for value in "ab":
            kafka.send("orders", value)
        assert [record.value for record in waiting.result()] == [b"a", b"b"]
    with pytest.raises(SkiffError, match="after 0.1 s, orders has 2 of 3 records"):
        kafka.records("orders", 3, timeout=0.1)


def test_schemas(kafka):
    register(kafka, "orders-value", {"type": "record", "name": "Order", "fields": [{"name": "oars", "type": "int"}]})
    with kafka.fault(api="SchemaRegistry", error="503"):
        kafka.send("orders", '{"oars": 2}', key="anna", value_subject="orders-value")
        assert [(record.key, record.value) for record in kafka.records("orders", decode=True)] == [(b"anna", b'{"oars":2}')]
        with pytest.raises(HTTPError, match="503"):
            register(kafka, "payments-value", "string")
    assert values(kafka) == [b"\0\0\0\0\1\4"]
    with pytest.raises(SkiffError, match="does not fit orders-value.*oars"):
        kafka.send("orders", '{"oars": "two"}', value_subject="orders-value")
    kafka.send("orders", '{"oars": 2}', partition=0)
    with pytest.raises(SkiffError, match="cannot decode the value at offset . of orders-0"):
        kafka.records("orders", decode=True)


def test_an_idle_consumer_meets_the_fault(kafka):
    kafka.send("orders", "first")
    with closing(Consumer({"bootstrap.servers": kafka.bootstrap, "group.id": "g", "auto.offset.reset": "earliest"})) as consumer:
        consumer.subscribe(["orders"])
        assert consumer.poll(60).value() == b"first"
        with kafka.fault(api="Fetch", topic="orders", delay_ms=3_600_000):
            kafka.send("orders", "late")
            assert consumer.poll(2) is None
        assert consumer.poll(60).value() == b"late"


@pytest.mark.kafka(config={**SASL, "authorizer.class.name": AUTHORIZER, "super.users": "User:admin"})
def test_the_fixture_needs_no_login(kafka):
    kafka.send("orders", "two oars")
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "eve", "sasl.password": "secret"}
    with kafka.fault(api="Metadata", delay_ms=1):
        topic = Producer({"bootstrap.servers": kafka.bootstrap, **login}).list_topics("orders", 60).topics["orders"]
    assert (topic.error.name(), values(kafka)) == ("TOPIC_AUTHORIZATION_FAILED", [b"two oars"])


def test_fixed_ports_serve_one_cluster_after_another():
    for _ in range(2):
        with Kafka(port=9092, registry_port=8081, host="127.0.0.2") as kafka:
            assert (kafka.bootstrap, kafka.registry_url) == ("127.0.0.2:9092", "http://127.0.0.2:8081")
            shop.order(kafka.bootstrap)
            assert values(kafka) == [b"two oars"]


def test_group(kafka):
    shop.order(kafka.bootstrap)
    assignments = []
    settings = {"group.id": "shipping", "auto.offset.reset": "earliest", "heartbeat.interval.ms": 100}
    with closing(Consumer({"bootstrap.servers": kafka.bootstrap, **settings})) as consumer:
        consumer.subscribe(["orders"], on_assign=lambda _, partitions: assignments.append(partitions))
        assert consumer.poll(60).value() == b"two oars"
        for action in kafka.rebalance, kafka.evict_member:
            assignments.clear()
            action("shipping")
            deadline = time.monotonic() + 60
            while not assignments:
                assert time.monotonic() < deadline
                consumer.poll(0.05)


def test_transactions(kafka):
    producer = transactional_producer(kafka)
    begin(producer, b"aborted")
    producer.abort_transaction()
    begin(producer, b"committed")
    with freeze_time():
        assert values(kafka) == []
    with pytest.raises(SkiffError, match="0 of 1 records, and more in an open transaction"):
        kafka.records("orders", 1, timeout=0)
    producer.commit_transaction()
    assert values(kafka) == [b"committed"]


@pytest.mark.kafka(config={"num.partitions": 1})
def test_transactions_behind_an_open_one(kafka):
    stuck, producer = transactional_producer(kafka, "stuck"), transactional_producer(kafka)
    begin(stuck, b"open")
    begin(producer, b"aborted")
    producer.abort_transaction()
    begin(producer, b"committed")
    producer.commit_transaction()
    begin(producer, b"open, too")
    assert values(kafka) == [b"committed"]


@pytest.mark.kafka(nodes=3)
def test_record_that_a_follower_lacks(kafka):
    kafka.create_topic("orders", 1)
    producer = Producer({"bootstrap.servers": kafka.bootstrap, "acks": 1})
    producer.produce("orders", b"first")
    producer.flush()
    kafka.nodes[kafka.leader_of("orders").id - 1].pause()
    producer.produce("orders", b"second")
    producer.flush()
    assert values(kafka) == [b"first", b"second"]


def test_cluster_that_nobody_refers_to():
    cluster = weakref.ref(Kafka())
    gc.collect()
    with cluster() as kafka:
        kafka.send("orders", "two oars")


@pytest.mark.parametrize("action", [Kafka.fence_producer, Kafka.expire_transaction])
def test_ended_transaction(kafka, action):
    producer = transactional_producer(kafka)
    begin(producer, b"late")
    action(kafka, "pay")
    with pytest.raises(KafkaException):
        producer.commit_transaction()


@pytest.mark.kafka(nodes=3)
def test_registry_without_the_first_node(kafka):
    assert register(kafka, "orders-value", "string") == 1
    kafka.nodes[0].kill()
    assert json.load(urlopen(f"{kafka.registry_url}/schemas/ids/1"))["schema"] == '"string"'


@pytest.mark.kafka(nodes=3)
def test_paused_leader(kafka):
    shop.order(kafka.bootstrap)
    leader = kafka.leader_of("orders", 1)
    leader.pause()
    assert kafka.leader_of("orders", 1) != leader
    assert values(kafka) == [b"two oars"]
    leader.resume()


def test_restart(kafka):
    shop.order(kafka.bootstrap)
    kafka.nodes[0].kill()
    with pytest.raises(SkiffError, match="no node is running"):
        values(kafka)
    kafka.nodes[0].restart()
    assert values(kafka) == [b"two oars"]


def test_a_fault_ends_with_its_block(kafka):
    with pytest.raises(KafkaException), kafka.fault(api="Produce", error="INVALID_RECORD", times=None):
        with pytest.raises(KafkaException):
            shop.order(kafka.bootstrap)
        shop.order(kafka.bootstrap)
    shop.order(kafka.bootstrap)
    assert values(kafka) == [b"two oars"]


@pytest.mark.parametrize("verb", ["kill", "pause", "restart"])
def test_a_hit_outlives_its_node(kafka, verb):
    with kafka.fault(**SLOW):
        shop.order(kafka.bootstrap)
        getattr(kafka.nodes[0], verb)()


def test_a_block_does_not_take_the_hit_of_a_later_rule_with_its_id(kafka):
    node = kafka.nodes[0]
    with pytest.raises(AssertionError, match="never hit"), kafka.fault(api="Fetch", close=True):
        node.restart()
        urlopen(Request(f"{node.admin_url}/faults", json.dumps(SLOW).encode(), {"Content-Type": "application/json"}))
        shop.order(kafka.bootstrap)
    assert [(rule["id"], rule["hits"]) for rule in faults(node)] == [(1, 1)]


@pytest.mark.kafka(nodes=3)
@pytest.mark.parametrize("others_restart", [False, True])
def test_resume_removes_only_the_rules_of_closed_blocks(kafka, others_restart):
    with kafka.fault(**SLOW):
        shop.order(kafka.bootstrap)
        leader = kafka.leader_of("orders")
        leader.pause()
    kafka.leader_of("orders")  # waits for the failover
    for node in kafka.nodes:
        if others_restart and node != leader:
            node.kill()
            node.restart()
    with pytest.raises(AssertionError, match="never hit.*DeleteTopics"), kafka.fault(api="DeleteTopics", close=True):
        leader.resume()
        left = faults(leader)
    assert [rule["api"] for rule in left] == ["DeleteTopics"]


def test_records_hits_no_fault(kafka):
    shop.order(kafka.bootstrap)
    with pytest.raises(AssertionError, match="never hit"), kafka.fault(api="Fetch", close=True):
        values(kafka)


def test_mistakes(kafka):
    assert kafka.warnings() == ""
    with pytest.raises(SkiffError, match="did you mean num.partitions"):
        Kafka(config={"num.partition": 2})
    with pytest.raises(SkiffError, match="Porduce"), kafka.fault(api="Porduce", close=True):
        pass
    kafka.create_topic("orders", config={"cleanup.policy": "compact"})
    for words, mistake in {
        "already exists": lambda: kafka.create_topic("orders"),
        "retension.ms": lambda: kafka.create_topic("other", config={"retension.ms": 1}),
        "partitions must be a whole number from 1": lambda: kafka.create_topic("other", 0),
        "no partition 2: it has 2": lambda: kafka.send("orders", "", partition=2),
        "the record is refused.*key": lambda: kafka.send("orders", "without a key"),
        "at most 16 MiB": lambda: kafka.send("orders", bytes(13 << 20)),
        "'no good'": lambda: kafka.send("no good", ""),
        "ordres-value": lambda: kafka.send("orders", "{}", value_subject="ordres-value"),
        "no topic 'ordres'": lambda: kafka.records("ordres", 1, timeout=0),
    }.items():
        with pytest.raises(SkiffError, match=words):
            mistake()
    with Kafka(config={"auto.create.topics.enable": False}) as strict, pytest.raises(SkiffError, match="create it first"):
        strict.send("orders", "")
    kafka.stop()
    with pytest.raises(SkiffError, match="has stopped"):
        kafka.nodes[0].restart()
