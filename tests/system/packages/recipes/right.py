"""A shop that passes the recipes of docs/use/testing.md. wrong.py replaces a function for each."""

from contextlib import closing, contextmanager

from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic


def create_topic(bootstrap, topic, replicas=-1):
    admin = AdminClient({"bootstrap.servers": bootstrap})
    admin.create_topics([NewTopic(topic, 1, replicas)])[topic].result()


def send(bootstrap, topic, value, is_idempotent=True):
    errors = []
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": is_idempotent, "delivery.timeout.ms": 10_000})
    producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0]:
        raise KafkaException(errors[0])


@contextmanager
def next_order(bootstrap, group):
    """Gives the consumer, and an order unless the group has read them all."""
    settings = {"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False, "enable.partition.eof": True}
    with closing(Consumer({"bootstrap.servers": bootstrap, **settings})) as consumer:
        consumer.subscribe(["orders"])
        message = consumer.poll(60)
        yield consumer, None if message.error() else message


def pay(bootstrap):
    send(bootstrap, "payments", b"40 EUR")


def order(bootstrap):
    send(bootstrap, "orders", b"two oars")


def ship(bootstrap):
    with next_order(bootstrap, "shipping") as (consumer, message):
        if message:
            send(bootstrap, "shipments", message.value())
            consumer.commit(message, asynchronous=False)


def bill(bootstrap, invoices):
    with next_order(bootstrap, "billing") as (consumer, message):
        if message:
            invoices[message.partition(), message.offset()] = message.value()
            consumer.commit(message, asynchronous=False)
