#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Skiff's commands on Apache Kafka, where some of what they rely on is hidden or missing."""

from apache_kafka import require_kafka
from cluster import Cluster
from rig import AUTHORIZER, finish, jaas, matches, properties, write
from typed import run, says

SETTINGS = {
    **AUTHORIZER,
    "super.users": "User:ANONYMOUS;User:admin",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "listener.name.sasl.scram-sha-512.sasl.jaas.config": jaas("Scram"),
}
LOGIN = {
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.jaas.config": jaas("Scram", username="admin", password="secret"),
}
kafka = Cluster("kafka", 1, SETTINGS, require_kafka(), protocols={"SASL": "SASL_PLAINTEXT"}).start()
AT = f"-b {kafka.address}"

says(f"user create admin {AT}", 0, "Created user", "secret")
says(f"topic create orders {AT}", 0, "Created topic")
sent = run(f"produce orders x -b {kafka.nodes[0].address('SASL')} -c {properties('admin.properties', LOGIN)}")
matches("SCRAM works, or the cause is named", r"Wrote 1 record|librdkafka before 2\.6\.1", sent.stdout + sent.stderr)
if sent.returncode:
    for words in "consume orders -e -g readers", "verify":
        refused = run(f"{words} -b {kafka.nodes[0].address('SASL')} -c admin.properties")
        matches(f"{words} ends with that cause, too", r"^[13] .*librdkafka before 2\.6\.1", f"{refused.returncode} {refused.stderr}")
says(f"apply {write('users.yaml', 'users: []')} --prune --yes {AT}", 0, "user admin is not in the file, but stays")
says(f"topic delete orders {AT}", 1, "orders cannot be undeleted")
kafka.kill()
finish()
