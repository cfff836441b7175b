import json
import time
from contextlib import closing
from urllib.request import Request, urlopen

import pytest
import shop
from confluent_kafka import Consumer, KafkaException, Producer
from skiff_kafka import Kafka, SkiffError

pytestmark = pytest.mark.kafka(config={"num.partitions": 2})
TLS = {"listener.security.protocol.map": "CLIENT:SSL", "ssl.keystore.type": "PEM", "ssl.keystore.location": "broker.pem"}
SLOW = {"api": "Produce", "delay_ms": 1}


def values(kafka):
    return [record.value for record in kafka.records("orders")]


def faults(node):
    return json.load(urlopen(f"{node.admin_url}/faults"))["faults"]


def transactional_producer(kafka):
    producer = Producer({"bootstrap.servers": kafka.bootstrap, "transactional.id": "pay"})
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
    assert values(kafka) == []
    producer.commit_transaction()
    assert values(kafka) == [b"committed"]


@pytest.mark.parametrize("action", [Kafka.fence_producer, Kafka.expire_transaction])
def test_ended_transaction(kafka, action):
    producer = transactional_producer(kafka)
    begin(producer, b"late")
    action(kafka, "pay")
    with pytest.raises(KafkaException):
        producer.commit_transaction()


@pytest.mark.kafka(nodes=3)
def test_registry_without_the_first_node(kafka):
    schema = {"schema": '"string"'}
    url = f"{kafka.registry_url}/subjects/orders-value/versions"
    post = Request(url, json.dumps(schema).encode(), {"Content-Type": "application/json"})
    assert json.load(urlopen(post))["id"] == 1
    kafka.nodes[0].kill()
    assert json.load(urlopen(f"{kafka.registry_url}/schemas/ids/1"))["schema"] == schema["schema"]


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
    kafka.stop()
    with pytest.raises(SkiffError, match="has stopped"):
        kafka.nodes[0].restart()
