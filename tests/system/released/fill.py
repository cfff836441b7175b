"""Fills a cluster with one of everything that users store, for make_data.sh: fill.py BOOTSTRAP"""

import sys

from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

FIRST_MS = 1_760_000_000_000


def wait_all(futures):
    for future in futures.values():
        future.result(timeout=30)


def send(bootstrap, topic, partitions, count, value, **settings):
    """Idempotent, with null keys and values, empty ones, headers, and times a second apart."""
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "linger.ms": 10, **settings})
    for i in range(count):
        producer.produce(
            topic,
            partition=i % partitions,
            timestamp=FIRST_MS + 1000 * i,
            key=(None, b"", f"key {i % 20}".encode())[min(i % 9, 2)],
            value=None if i % 17 == 3 else value(i),
            headers=[("trace", str(i).encode()), ("trace", None), ("größe", b"")] if i % 4 == 0 else None,
        )
    assert producer.flush(60) == 0, f"{topic}: not everything was acknowledged"


def main():
    bootstrap = sys.argv[1]
    admin = AdminClient({"bootstrap.servers": bootstrap})
    codecs = ("none", "gzip", "snappy", "lz4", "zstd")
    topics = [NewTopic(f"sent-{codec}", 2, 3, config={"min.insync.replicas": "2"}) for codec in codecs]
    topics += [NewTopic(name, 1, 3) for name in ("trimmed", "reborn")] + [NewTopic("one-copy", 3, 1)]
    topics.append(NewTopic("rolled", 1, 3, config={"segment.bytes": "1048576"}))
    topics.append(NewTopic("recompressed", 1, 3, config={"compression.type": "zstd"}))
    wait_all(admin.create_topics(topics))
    for codec in codecs:
        send(bootstrap, f"sent-{codec}", 2, 300, lambda i: f"record {i} in {codec} ".encode() * (1 + i % 5), **{"compression.type": codec})
    send(bootstrap, "rolled", 1, 48, lambda i: b"%06d " % i * 10_000)
    send(bootstrap, "one-copy", 3, 90, lambda i: b"only here: %d" % i)
    send(bootstrap, "recompressed", 1, 100, lambda i: b"compressed by the broker " * 9)
    send(bootstrap, "trimmed", 1, 200, lambda i: b"%d" % i)
    send(bootstrap, "reborn", 1, 30, lambda i: b"of a topic that was deleted")
    wait_all(admin.delete_records([TopicPartition("trimmed", 0, 77)]))
    wait_all(admin.delete_topics(["reborn"], operation_timeout=30))
    while "reborn" in admin.list_topics(timeout=30).topics:
        pass
    wait_all(admin.create_topics([NewTopic("reborn", 1, 3)]))
    send(bootstrap, "reborn", 1, 20, lambda i: b"second life %d" % i)
    change = ConfigEntry("max.message.bytes", "2000000", incremental_operation=AlterConfigOpType.SET)
    wait_all(admin.incremental_alter_configs([ConfigResource(ConfigResource.Type.TOPIC, "one-copy", incremental_configs=[change])]))
    offsets = [TopicPartition("sent-zstd", 0, 100), TopicPartition("sent-zstd", 1, 7), TopicPartition("trimmed", 0, 150)]
    wait_all(admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions("readers", offsets)]))


if __name__ == "__main__":
    main()
