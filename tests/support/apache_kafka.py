"""Apache Kafka and the clients of tests/compat/clients, for the tests that run them. What cannot be fetched is a skip."""

import os
import subprocess

from rig import ROOT, check, skip, skip_all

KAFKA_NODE, KAFKA_TOOL = f"{ROOT}/tests/compat/kafka-node.sh", f"{ROOT}/tests/compat/kafka-tool.sh"
SMALL_JVM = "-XX:TieredStopAtLevel=1 -Xms64M -Xmx400M"
SKIPPED = 77  # the status of a setup that lacks a tool


def with_kafka_env(command, *arguments):
    """The command line for a command of bash that uses tests/compat/kafka-env.sh."""
    return ["bash", "-c", f'. "$0" && {command}', f"{ROOT}/tests/compat/kafka-env.sh", *arguments]


def why_no_kafka():
    """Fetches the release that KAFKA_RELEASE names, or else the latest. Empty if it can be run."""
    return subprocess.run(with_kafka_env("kafka_missing"), stdout=subprocess.PIPE, text=True).stdout.strip()


def require_kafka(jvm_options=None):
    """Returns the program that runs a node."""
    if reason := why_no_kafka():
        skip_all(reason)
    if jvm_options:
        os.environ["KAFKA_NODE_OPTS"] = jvm_options
    return KAFKA_NODE


def kafka_version():
    return subprocess.check_output(with_kafka_env('echo "$kafka_version"'), text=True).strip()


def _set_up(client):
    environment = {**os.environ, "KAFKA_RELEASE": ""}  # the clients are the latest, whatever the brokers are
    command = [f"{ROOT}/tests/compat/clients/set_up.sh", client]
    return subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def require_clients(*clients):
    for client in clients:
        if (done := _set_up(client)).returncode:
            skip_all(done.stdout.strip())


def can_use(client):
    """Sets the client up; "kafka" stands for the brokers. Reports a skip or a failure if that cannot be done."""
    if client == "kafka":
        reason = why_no_kafka()
        status = SKIPPED if reason else 0
    else:
        done = _set_up(client)
        status, reason = done.returncode, done.stdout.strip()
    if status == SKIPPED:
        skip(client, reason)
    elif status:
        check(f"{client}: its setup", False, reason)
    return status == 0
