"""The clients of life.py. Those that are processes use TLS."""

import atexit
import os
import subprocess
import threading
from concurrent.futures import Future

from cluster_requests import Transaction
from rig import ROOT, TOOL, certificate, properties, read

certificate("ca", "/CN=ca")
STORES = {"ssl.truststore.type": "PEM", "ssl.truststore.location": os.path.abspath("ca.crt"), "ssl.keystore.type": "PEM"}
BROKER_TLS = {**STORES, "ssl.keystore.location": certificate("node", "/CN=node", "ca"), "ssl.client.auth": "required"}
CLIENT_TLS = {**STORES, "ssl.keystore.location": certificate("client", "/CN=client", "ca"), "security.protocol": "SSL"}
CLIENT_CONFIG = properties("client.properties", CLIENT_TLS)
# Few requests and long timeouts let five JVMs run on a part of one core.
JAVA_SETTINGS = {"linger.ms": 1000, "commit.interval.ms": 4000, "transaction.timeout.ms": 40000, "session.timeout.ms": 30000}
JAVA_CONFIG = properties("java.properties", {**CLIENT_TLS, **JAVA_SETTINGS})


def tls_address(cluster):
    return ",".join(node.address("SSL") for node in cluster.nodes)


class Client:
    def __init__(self, name, *command):
        self.log = name + ".log"
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=log, stderr=log, text=True, bufsize=1)
        atexit.register(self.process.kill)

    def end_input(self):
        self.process.stdin.close()
        assert self.process.wait(300) == 0, read(self.log)[-3000:]

    def kill(self):
        assert self.process.poll() is None, read(self.log)[-3000:]
        self.process.kill()
        self.process.wait()


def start_java(name, libraries, program, cluster, *arguments, more_options=()):
    build = f"{ROOT}/build/compat/{libraries}"
    options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx400M", "-cp", f"{build}/classes:{build}/libs/*"]
    options += [f"-Djava.io.tmpdir={os.getcwd()}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", f"-Dclient.config={JAVA_CONFIG}"]
    return Client(name, "java", *options, *more_options, program, tls_address(cluster), *arguments)


def start_streams(name, cluster, *options):
    """Each name has a new folder, so the application restores its counts from the changelog."""
    return start_java(name, "kafka-streams", "CountOnce", cluster, "counter", "numbers", "counted", name + ".state", more_options=options)


def start_flink(name, cluster):
    return start_java(name, "flink", ROOT + "/tests/system/link/MovingJob.java", cluster, "copier", "numbers", "copied", "savepoints")


def start_tool(name, cluster, *arguments):
    return Client(name, TOOL, *arguments, "--bootstrap-server", tls_address(cluster), "--command-config", CLIENT_CONFIG)


class Loop:
    """Calls `step` in a thread until it is stopped. stop() raises the exception that has ended it earlier."""

    def __init__(self):
        self.stopping = threading.Event()
        self.result = Future()
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        try:
            while not self.stopping.is_set():
                self.step()
            self.result.set_result(None)
        except Exception as error:
            self.result.set_exception(error)

    def stop(self):
        self.stopping.set()
        self.result.result(300)


class Producer(Loop):
    """Writes the key and value that `record_of` gives for 0, 1, 2 and so on. After stop(), all of `records` are acknowledged."""

    def __init__(self, cluster, topic, per_second, record_of):
        options = ["--key-separator", ":", "--null", "null", "--set", "enable.idempotence=true", "--set", "delivery.timeout.ms=600000"]
        self.client = start_tool("producer-" + topic, cluster, "produce", topic, *options, "--set", "linger.ms=2000")
        self.per_second, self.record_of, self.records = per_second, record_of, []
        super().__init__()

    def step(self):
        key, value = map(str, self.record_of(len(self.records)))
        self.client.process.stdin.write(f"{key}:{value}\n")
        self.records.append((key, value))
        self.stopping.wait(1 / self.per_second)

    def stop(self):
        super().stop()
        self.client.end_input()


class LongTransactions(Loop):
    """Each lasts a minute and overlaps the next by half, so the topic always has an open one. Every third is aborted."""

    def __init__(self, cluster, topic):
        self.cluster, self.topic = cluster.other_connections(), topic
        self.open, self.committed, self.count = [], [], 0
        super().__init__()

    def step(self):
        self.open.append((self.count, Transaction(self.cluster, f"payment-{self.count}", self.topic)))
        self.count += 1
        if len(self.open) > 2:
            self.end_oldest()
        self.stopping.wait(30)

    def end_oldest(self):
        number, transaction = self.open.pop(0)
        commits = number % 3 != 1
        transaction.end(commits)
        if commits:
            self.committed.append(f"payment-{number}")

    def stop(self):
        super().stop()
        while self.open:
            self.end_oldest()
