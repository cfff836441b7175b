"""The shop of right.py with five common mistakes. Each works as long as nothing fails."""

import right
from confluent_kafka import Producer


def pay(bootstrap):
    """Retries without idempotence, which is librdkafka's default."""
    right.send(bootstrap, "payments", b"40 EUR", is_idempotent=False)


def order(bootstrap):
    """Takes the end of flush() for success."""
    producer = Producer({"bootstrap.servers": bootstrap})
    producer.produce("orders", b"two oars")
    producer.flush()


def ship(bootstrap):
    """Commits before the work."""
    with right.next_order(bootstrap, "shipping") as (consumer, message):
        if message:
            consumer.commit(message, asynchronous=False)
            right.send(bootstrap, "shipments", message.value())


def bill(bootstrap, invoices):
    """Expects to see each order once."""
    with right.next_order(bootstrap, "billing") as (consumer, message):
        if message:
            invoices[len(invoices) + 1] = message.value()
            consumer.commit(message, asynchronous=False)


def create_topic(bootstrap, topic):
    """Asks for one replica, as on the developer's laptop."""
    right.create_topic(bootstrap, topic, replicas=1)
