"""librdkafka's worker for real_clients.py."""

import sys

from confluent_kafka import Consumer, KafkaException, Producer

BOOTSTRAP, ROLE, NAME = sys.argv[1:]
COMMON = {"bootstrap.servers": BOOTSTRAP, "client.id": NAME, "reconnect.backoff.max.ms": 200}


def consume():
    settings = {"group.id": NAME, "group.protocol": ROLE, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 100}
    consumer = Consumer(COMMON | settings | ({"heartbeat.interval.ms": 500} if ROLE == "classic" else {}))
    consumer.subscribe([NAME], on_assign=lambda _, partitions: partitions and print("assigned"))
    while True:
        if not (record := consumer.poll()).error():
            print(record.value().decode())


def send(producer, values):
    results = []
    for value in values:
        producer.produce(NAME, value, on_delivery=lambda error, _: results.append(error))
    producer.flush()
    if any(results):
        raise KafkaException(next(filter(None, results)))


def produce():
    settings = {"transactional.id": NAME} if ROLE == "transactional" else {"enable.idempotence": ROLE == "idempotent"}
    producer = Producer(COMMON | settings | {"batch.num.messages": 10})
    if ROLE == "transactional":
        producer.init_transactions()
    for line in sys.stdin:
        try:
            if line == "begin\n":
                producer.begin_transaction()
            elif line == "commit\n":
                producer.commit_transaction()
            else:
                send(producer, line.split())
            print("ok")
        except KafkaException as error:
            print("error", error)


(consume if ROLE in ("classic", "consumer") else produce)()
