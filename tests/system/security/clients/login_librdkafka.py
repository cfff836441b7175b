"""See clients.py."""
import time
from os import environ

from confluent_kafka import Consumer, Producer

name, mechanism = environ["NAME"], environ["MECHANISM"]
settings = {"bootstrap.servers": environ["BOOTSTRAP"], "security.protocol": environ["PROTOCOL"], "ssl.ca.location": "ca.crt"}
if mechanism == "OAUTHBEARER":
    settings.update({"sasl.mechanism": mechanism, "oauth_cb": lambda _: (environ["SECRET"], time.time() + 600)})
elif mechanism:
    settings.update({"sasl.mechanism": mechanism, "sasl.username": "app", "sasl.password": environ["SECRET"]})
else:
    settings.update({"ssl.key.location": "app.key", "ssl.certificate.location": "app.crt"})
producer = Producer({**settings, "enable.idempotence": True})
producer.produce(name, name)
producer.flush(60)
consumer = Consumer({**settings, "group.id": name, "auto.offset.reset": "earliest"})
consumer.subscribe([name])
print(consumer.poll(60).value().decode())
consumer.close()
