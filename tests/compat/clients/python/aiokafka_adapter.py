"""aiokafka (asyncio) behind the interface of cases.py. Its event loop has a thread of its own, so heartbeats go on between calls."""

import asyncio
import contextlib
import functools
import threading

import aiokafka
from aiokafka import TopicPartition, errors
from aiokafka.admin import AIOKafkaAdminClient, NewPartitions, NewTopic, RecordsToDelete
from aiokafka.admin.config_resource import ConfigResource, ConfigResourceType
from aiokafka.coordinator.assignors.range import RangePartitionAssignor
from aiokafka.partitioner import murmur2
from aiokafka.structs import OffsetAndMetadata

from kit import Message, Record, becomes, bootstrap, expect, expect_error, name, same

HAS_COOPERATIVE = False
HAS_STATIC = True
HAS_CONSUMER_PROTOCOL = False
UNSENT_HEADERS, UNSENT_RECORDS = [], [(None, None)]
TOO_LARGE = "MessageSizeTooLargeError"
FENCED = "ProducerFenced"


def version():
    return f"aiokafka {aiokafka.__version__}"


def error_name(error):
    return type(error).__name__


@functools.cache  # each case is a process, and starts its own
def event_loop():
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return loop


def in_loop(function, *arguments, **options):
    """Calls a function or a coroutine function in the loop's thread, and waits for its result."""

    async def call():
        result = function(*arguments, **options)
        return await result if asyncio.iscoroutine(result) else result

    return asyncio.run_coroutine_threadsafe(call(), event_loop()).result()


class Client:
    """A started client of the library, whose methods block."""

    def __init__(self, kind, **settings):
        self.inner = in_loop(kind, bootstrap_servers=bootstrap(), **settings)
        self.start()

    def __getattr__(self, method):
        return functools.partial(in_loop, getattr(self.inner, method))


@functools.cache
def admin_client():
    return Client(AIOKafkaAdminClient)


@functools.cache
def observer():
    return Client(aiokafka.AIOKafkaConsumer)


def raise_first(results):
    """The admin client returns the broker's answer as it is: (topic, error code, ...) for each topic."""
    for _, code, *_ in results:
        if code:
            raise errors.for_code(code)()


def create_topic(topic, partitions, configs, replicas=3):
    new = NewTopic(topic, partitions, replicas, topic_configs={"min.insync.replicas": "2", **configs})
    raise_first(admin_client().create_topics([new]).topic_errors)


def partitions_of(topic):
    """The admin client asks a node at random, even a dead one, and leaves the next try to its caller."""
    while True:
        with contextlib.suppress(errors.NodeNotReadyError, errors.KafkaConnectionError):
            return len(admin_client().describe_topics([topic])[0]["partitions"])


def offset_for_time(topic, partition, time_ms):
    at = TopicPartition(topic, partition)
    found = observer().offsets_for_times({at: time_ms})[at]
    return found and found.offset


def first_and_last(topic, partition):
    at = TopicPartition(topic, partition)
    return observer().beginning_offsets([at])[at], observer().end_offsets([at])[at]


class Producer:
    def __init__(self, codec="none", idempotent=False, record_bytes_max=1048576, **settings):
        basic = {"acks": "all", "enable_idempotence": idempotent, "max_request_size": record_bytes_max, "linger_ms": 5}
        self.client = Client(aiokafka.AIOKafkaProducer, **basic, compression_type=None if codec == "none" else codec, **settings)
        self.waiting = []

    def send(self, topic, record, done):
        delivery = self.client.send(topic, record.value, record.key, record.partition, record.timestamp_ms, list(record.headers))
        self.waiting.append((delivery, done))

    def poll(self):
        """The loop's thread sends."""

    def flush(self):
        in_loop(asyncio.wait, [delivery for delivery, _ in self.waiting])
        for delivery, done in self.waiting:
            done(delivery.exception())
        self.waiting = []


def producer(**options):
    return Producer(**options)


def transactional(transactional_id):
    return Producer(idempotent=True, transactional_id=transactional_id)


def partitioners():
    """murmur2 as in Java is its default."""
    return {"murmur2": ({}, lambda key, count: (murmur2(key) & 0x7FFFFFFF) % count)}


class Consumer:
    def __init__(self, auto_offset_reset="earliest", **settings):
        self.client = Client(aiokafka.AIOKafkaConsumer, isolation_level="read_committed", auto_offset_reset=auto_offset_reset, **settings)

    def poll(self, most=1000):
        polled = self.client.getmany(timeout_ms=20, max_records=most)
        return [Message(m.partition, m.offset, m.key, m.value, m.headers, m.timestamp) for records in polled.values() for m in records]

    def close(self):
        self.client.stop()
        return []


class Reader(Consumer):
    def __init__(self, topic, offsets):
        # assign() starts to look up the offset of auto_offset_reset, and seek_to_end() takes that answer for its own if it is under way.
        super().__init__("latest" if "latest" in offsets.values() else "earliest")
        special = {"earliest": self.client.seek_to_beginning, "latest": self.client.seek_to_end}
        self.client.assign([TopicPartition(topic, p) for p in offsets])
        for partition, offset in offsets.items():
            if offset in special:
                special[offset](TopicPartition(topic, partition))
            else:
                self.seek(topic, partition, offset)

    def seek(self, topic, partition, offset):
        self.client.seek(TopicPartition(topic, partition), offset)


def reader(topic, offsets):
    return Reader(topic, offsets)


class Rebalances(aiokafka.ConsumerRebalanceListener):
    count = 0

    def on_partitions_revoked(self, revoked):
        """An assignment follows, and is counted."""

    def on_partitions_assigned(self, assigned):
        self.count += 1


class Member(Consumer):
    def __init__(self, group, topic, instance_id=None, **settings):
        super().__init__(group_id=group, group_instance_id=instance_id, session_timeout_ms=6000, heartbeat_interval_ms=300,
                         auto_commit_interval_ms=200, partition_assignment_strategy=[RangePartitionAssignor], **settings)
        self.group, self.topic, self.rebalances = group, topic, Rebalances()
        self.client.subscribe([topic], listener=self.rebalances)

    def owned(self):
        return len(self.client.assignment())

    def committed(self):
        return self.client.committed(TopicPartition(self.topic, 0))

    def identity(self):
        """The library does not tell the member id. It cannot change without a rebalance."""
        return self.rebalances.count


def member(group, topic, **settings):
    return Member(group, topic, **settings)


class Source(Member):
    def take(self, most):
        return self.poll(most)

    def send_offsets(self, to):
        to.client.send_offsets_to_transaction({at: self.client.position(at) for at in self.client.assignment()}, self.group)


def source(group, topic):
    return Source(group, topic, enable_auto_commit=False)


# ---- admin ---------------------------------------------------------------------------------------------------------------


def refused(what, expected, call):
    expect_error(what, expected, call, error_name)


def admin_topics(client, topic):
    def retention_ms():
        resource = client.describe_configs([ConfigResource(ConfigResourceType.TOPIC, topic, {"retention.ms": None})])[0].resources[0]
        return [value for _, value, *_ in resource[-1]]

    create_topic(topic, 3, {"retention.ms": "86400000"})
    refused("create it again", "TopicAlreadyExistsError", lambda: create_topic(topic, 3, {}))
    refused("more replicas than nodes", "InvalidReplicationFactorError", lambda: create_topic(name("absent"), 1, {}, replicas=9))
    refused("a name that is not allowed", "InvalidTopicError", lambda: create_topic("a b", 1, {}))
    becomes("retention.ms", ["86400000"], retention_ms)
    client.alter_configs([ConfigResource(ConfigResourceType.TOPIC, topic, {"retention.ms": "3600000"})])
    becomes("retention.ms", ["3600000"], retention_ms)
    client.create_partitions({topic: NewPartitions(5)})
    refused("fewer partitions", "InvalidPartitionsError", lambda: client.create_partitions({topic: NewPartitions(2)}))
    becomes("partitions", 5, lambda: partitions_of(topic))
    expect(topic in client.list_topics(), "the topic is not listed")


def admin_records(client, topic):
    first, writer = TopicPartition(topic, 0), Producer()
    for _ in range(10):
        writer.send(topic, Record(None, b"x", partition=0), lambda error: same("a record's error", None, error))
    writer.flush()
    same("records below 4 are deleted", {first: 4}, client.delete_records({first: RecordsToDelete(before_offset=4)}))
    same("first and last offset", (4, 10), first_and_last(topic, 0))


def admin_groups(client, topic):
    group, first = name("admin-group"), TopicPartition(topic, 0)
    consumer = Consumer(group_id=group, enable_auto_commit=False)
    consumer.client.assign([first])
    consumer.client.commit({first: OffsetAndMetadata(7, "text")})
    consumer.close()
    expect(group in [one[0] for one in client.list_consumer_groups()], "the group is not listed")
    same("error, name and state", (0, group, "Empty"), tuple(client.describe_consumer_groups([group])[0].groups[0][:3]))
    same("offset and metadata", {first: (7, "text")}, client.list_consumer_group_offsets(group))


def admin_case():
    client, topic = admin_client(), name("admin")
    cluster = client.describe_cluster()
    expect(len(cluster["brokers"]) == 3 and len(cluster["cluster_id"]) == 22, f"the cluster is described as {cluster}")
    admin_topics(client, topic)
    admin_records(client, topic)
    admin_groups(client, topic)
    raise_first(client.delete_topics([topic]).topic_error_codes)
    refused("delete it again", "UnknownTopicOrPartitionError", lambda: raise_first(client.delete_topics([topic]).topic_error_codes))
