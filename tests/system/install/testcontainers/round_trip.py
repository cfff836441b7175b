"""Python's testcontainers starts the image in both of its ways; records go in and come out through a consumer group."""
from kafka import KafkaConsumer, KafkaProducer
from testcontainers.community.kafka import KafkaContainer

SENT = [b"record %d" % i for i in range(100)]

# with_kraft() takes the tag for a version of Confluent's image.
for name, container in (("default", KafkaContainer("skiff:latest")), ("with_kraft", KafkaContainer("skiff:7.6.0").with_kraft())):
    with container:
        servers = container.get_bootstrap_server()
        producer = KafkaProducer(bootstrap_servers=servers, acks="all")
        for value in SENT:
            producer.send("events", value)
        producer.close()
        consumer = KafkaConsumer("events", bootstrap_servers=servers, group_id="readers", auto_offset_reset="earliest", consumer_timeout_ms=60000)
        received = [next(consumer).value for _ in SENT]
        consumer.close()
    print("ok" if received == SENT else "not ok", f"- testcontainers: Python, {name}")
