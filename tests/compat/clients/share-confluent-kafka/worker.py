"""The worker of ../share/driver.py with the ShareConsumer of confluent-kafka, which is librdkafka's."""
import os
import sys

import confluent_kafka as ck


def describe(message):
    if message.error():
        raise ck.KafkaException(message.error())
    return f"{message.partition()}:{message.offset()}:{message.delivery_count()}:{message.value().decode()}"


def main(group, topic, _limit):
    held = []
    with ck.ShareConsumer({"bootstrap.servers": os.environ["BOOTSTRAP"], "group.id": group, "share.acknowledgement.mode": "explicit"}) as consumer:
        consumer.subscribe([topic])
        for command, *types in map(str.split, sys.stdin):
            if command == "poll":
                held = list(consumer.poll(0.2))
                print(*map(describe, held), flush=True)
                continue
            for message, kind in zip(held, types):
                consumer.acknowledge(message, ck.AcknowledgeType[kind.upper()])
            print(*(f"{where.partition}:{error.args[0].name()}" for where, error in consumer.commit_sync().items() if error), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
