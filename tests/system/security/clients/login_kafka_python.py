"""See clients.py."""
from os import environ

from kafka import KafkaConsumer, KafkaProducer
from kafka.net.sasl.oauth import AbstractTokenProvider


class Tokens(AbstractTokenProvider):
    def token(self):
        return environ["SECRET"]


name = environ["NAME"]
settings = {"bootstrap_servers": environ["BOOTSTRAP"], "security_protocol": environ["PROTOCOL"], "ssl_cafile": "ca.crt"}
if environ["MECHANISM"]:
    settings.update(sasl_mechanism=environ["MECHANISM"], sasl_plain_username="app", sasl_plain_password=environ["SECRET"], sasl_oauth_token_provider=Tokens())
else:
    settings.update(ssl_keyfile="app.key", ssl_certfile="app.crt")
producer = KafkaProducer(**settings)
producer.send(name, name.encode()).get(60)
producer.close()
consumer = KafkaConsumer(name, group_id=name, auto_offset_reset="earliest", consumer_timeout_ms=60000, **settings)
print(next(consumer).value.decode())
consumer.close()
