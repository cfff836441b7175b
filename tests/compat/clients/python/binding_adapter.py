"""A binding of librdkafka to another language behind the interface of cases.py. $BINDING is its folder.

The folder's `program` makes the library's calls, and checks nothing. It reads one request a line, {"call": NAME, ARGUMENT: ...}, answers
{"result": ...} or {"error": {"code": librdkafka's, "text": ...}}, and ends with its input. Bytes travel as Latin-1 text. `settings` are
librdkafka's, and `client` is a number that this module gives to each producer and consumer.

  version()                                             [the binding's name and version, librdkafka's version]
  create_topic(topic, partitions, replicas, configs)    delete_topic(topic)    partitions_of(topic)
  first_and_last(topic, partition)                      offset_for_time(topic, partition, time_ms)
  open_producer(client, settings)
  send(client, topic, records)                          queues them
  flush(client)                                         for each record since the last flush, its error or null
  init_transactions(client)    begin_transaction(client)    commit_transaction(client)    abort_transaction(client)
  send_offsets(client, consumer, topic, offsets)        offsets: [[partition, offset]]
  open_reader(client, settings, topic, offsets)         seek(client, topic, partition, offset)
  open_member(client, settings, topic)                  owned(client)    rebalances(client)    committed(client, topic, partition)
  poll(client, most)                                    messages
  close(client)                                         the messages that it has handled and poll() has not returned
"""

import functools
import itertools
import json
import os
import pathlib
import subprocess

import confluent_kafka as ck

import confluent_adapter
from confluent_adapter import conf, error_name
from kit import Message, expect, expect_error, name, same, wait_for

FOLDER = pathlib.Path(os.environ["BINDING"])

HAS_COOPERATIVE = True
HAS_STATIC = True
HAS_CONSUMER_PROTOCOL = True
UNSENT_HEADERS = [("null", None)] if (FOLDER / "package.json").exists() else []  # the bindings for Node.js take only text and bytes
UNSENT_RECORDS = []
TOO_LARGE = confluent_adapter.TOO_LARGE
FENCED = confluent_adapter.FENCED
partitioners = confluent_adapter.partitioners
group_type = confluent_adapter.group_type  # not every binding can ask for it

client_numbers = itertools.count()


@functools.cache  # each case is a process, and starts its own
def program():
    return subprocess.Popen([FOLDER / "program"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")


def exception_of(error):
    return ck.KafkaException(ck.KafkaError(error["code"], error["text"]))


def ask(call, **arguments):
    print(json.dumps({"call": call, **arguments}), file=program().stdin, flush=True)
    line = program().stdout.readline()
    expect(line, f"the program ended in {call}")
    answer = json.loads(line)
    if "error" in answer:
        raise exception_of(answer["error"])
    return answer.get("result")


def text_of(data):
    return None if data is None else data.decode("latin-1")


def bytes_of(text):
    return None if text is None else text.encode("latin-1")


def version():
    return "{} (librdkafka {})".format(*ask("version"))


def create_topic(topic, partitions, configs):
    ask("create_topic", topic=topic, partitions=partitions, replicas=3, configs={"min.insync.replicas": "2", **configs})


def partitions_of(topic):
    """Asks twice: while a broker is down, the first question of a new admin client has timed out on Apache Kafka."""
    try:
        return ask("partitions_of", topic=topic)
    except ck.KafkaException as exception:
        if exception.args[0].code() != ck.KafkaError._TIMED_OUT:
            raise
    return ask("partitions_of", topic=topic)


def first_and_last(topic, partition):
    return ask("first_and_last", topic=topic, partition=partition)


def offset_for_time(topic, partition, time_ms):
    found = ask("offset_for_time", topic=topic, partition=partition, time_ms=time_ms)
    return None if found == ck.OFFSET_END else found


class Client:
    """A producer or a consumer in the program. A method that is not defined here is the call of that name."""

    def __init__(self, opening, settings, **arguments):
        self.number = next(client_numbers)
        ask(opening, client=self.number, settings=conf(**settings), **arguments)

    def __getattr__(self, call):
        return functools.partial(ask, call, client=self.number)


class Producer:
    def __init__(self, **options):
        self.client = Client("open_producer", confluent_adapter.producer_settings(**options))
        self.unsent, self.waiting = {}, []

    def send(self, topic, record, done):
        headers = [(key, text_of(value)) for key, value in record.headers]
        encoded = record._replace(key=text_of(record.key), value=text_of(record.value), headers=headers)
        self.unsent.setdefault(topic, []).append((encoded._asdict(), done))

    def poll(self):
        for topic, queued in self.unsent.items():
            self.client.send(topic=topic, records=[record for record, _ in queued])
            self.waiting += [done for _, done in queued]
        self.unsent = {}

    def flush(self):
        self.poll()
        for done, error in zip(self.waiting, self.client.flush(), strict=True):
            done(error and exception_of(error))
        self.waiting = []


def producer(**options):
    return Producer(**options)


def transactional(transactional_id):
    made = Producer(idempotent=True, **{"transactional.id": transactional_id})
    made.client.init_transactions()
    return made


def messages_of(polled):
    return [Message(m["partition"], m["offset"], bytes_of(m["key"]), bytes_of(m["value"]),
                    [(key, bytes_of(value)) for key, value in m["headers"]], m["timestamp_ms"]) for m in polled]


class Consumer:
    def __init__(self, opening, settings, topic, **arguments):
        self.topic, self.client = topic, Client(opening, settings, topic=topic, **arguments)

    def poll(self, most=1000):
        return messages_of(self.client.poll(most=most))

    def seek(self, topic, partition, offset):
        self.client.seek(topic=topic, partition=partition, offset=offset)

    def owned(self):
        return self.client.owned()

    def committed(self):
        try:
            return self.client.committed(topic=self.topic, partition=0)
        except ck.KafkaException:  # the coordinator moves
            return None

    def identity(self):
        """Not every binding tells the member id. It cannot change without a rebalance."""
        return self.client.rebalances()

    def close(self):
        return messages_of(self.client.close())


def reader(topic, offsets):
    special = {"earliest": ck.OFFSET_BEGINNING, "latest": ck.OFFSET_END}
    settings = {"group.id": name(f"reader-{os.getpid()}-{next(client_numbers)}"), "enable.auto.commit": False}
    return Consumer("open_reader", settings, topic, offsets=[(p, special.get(offset, offset)) for p, offset in offsets.items()])


def member(group, topic, **options):
    return Consumer("open_member", confluent_adapter.member_settings(group, **options), topic)


class Source(Consumer):
    def __init__(self, group, topic):
        super().__init__("open_member", confluent_adapter.source_settings(group), topic)
        self.next_offsets = {}

    def take(self, most):
        messages = self.poll(most)
        self.next_offsets.update((message.partition, message.offset + 1) for message in messages)
        return messages

    def send_offsets(self, to):
        to.client.send_offsets(consumer=self.client.number, topic=self.topic, offsets=list(self.next_offsets.items()))


def source(group, topic):
    return Source(group, topic)


def admin_case():
    """What all the bindings have. The Python client looks at the result."""
    topic, observer = name("admin"), confluent_adapter.admin_client()

    def create(new, replicas=3, retention_ms="86400000"):
        ask("create_topic", topic=new, partitions=5, replicas=replicas, configs={"retention.ms": retention_ms})

    def is_listed():
        return topic in observer.list_topics().topics

    create(topic)
    wait_for("the topic is not listed", is_listed, lambda: None)
    same("partitions", 5, partitions_of(topic))
    same("retention.ms", "86400000", confluent_adapter.config_of(observer, topic, "retention.ms"))
    expect_error("create it again", "TOPIC_ALREADY_EXISTS", lambda: create(topic), error_name)
    expect_error("more replicas than nodes", "INVALID_REPLICATION_FACTOR", lambda: create(name("absent"), replicas=9), error_name)
    expect_error("a wrong value", "INVALID_CONFIG", lambda: create(name("absent"), retention_ms="soon"), error_name)
    expect_error("a name that is not allowed", "TOPIC_EXCEPTION", lambda: create("a b"), error_name)
    ask("delete_topic", topic=topic)
    expect_error("delete it again", "UNKNOWN_TOPIC_OR_PART", lambda: ask("delete_topic", topic=topic), error_name)
    return "topics only"
