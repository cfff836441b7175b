from contextlib import closing

from confluent_kafka import Consumer, Producer


def test_an_order_reaches_a_group(bootstrap):
    producer = Producer({"bootstrap.servers": bootstrap})
    producer.produce("orders", value=b"two oars")
    assert producer.flush(60) == 0

    with closing(Consumer({"bootstrap.servers": bootstrap, "group.id": "shipping", "auto.offset.reset": "earliest"})) as consumer:
        consumer.subscribe(["orders"])
        assert [message.value() for message in consumer.consume(1, timeout=60)] == [b"two oars"]
