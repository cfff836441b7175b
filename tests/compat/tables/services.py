"""What the tests of tables with outside services share. support/python.sh says where they run."""

import atexit
import collections
import fcntl
import itertools
import json
import os
import random
import subprocess
import sys
import threading
import urllib.error
import urllib.request
import uuid
from pathlib import Path

import confluent_kafka as kafka
import readers
import rig
from apache_kafka import KAFKA_NODE
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from node_process import Node

ROOT = Path(__file__).resolve().parents[3]
REGION = "us-east-1"
PATIENCE_S = 180

# No program of these tests may find the credentials, the profile or the proxy of the user who runs them.
for variable in [name for name in os.environ if name.startswith("AWS_") or name.lower().endswith("_proxy")]:
    del os.environ[variable]
os.environ.update(AWS_EC2_METADATA_DISABLED="true", HOME=rig.WORK)

SEED = int(os.environ.get("SEED") or random.randrange(1 << 32))
chance = random.Random(SEED)
print(f"# SEED={SEED}", flush=True)


def must(name, is_so, shown=lambda: ""):
    """Waits for a condition without which the rest makes no sense, and returns its value."""
    result = rig.eventually(is_so, PATIENCE_S)
    if not result:
        rig.check(name, False, shown())
        rig.finish()
    return result


def http(url, body=None, method=None, headers=None):
    """Returns the status, the headers and the body."""
    request = urllib.request.Request(url, body, headers or {}, method=method)
    try:
        response = urllib.request.urlopen(request, timeout=PATIENCE_S)
    except urllib.error.HTTPError as refusal:
        response = refusal
    with response:
        return response.status, response.headers, response.read()


# ---- programs ----


class Program:
    """Runs in the background, and appends what it prints to NAME.log."""

    def __init__(self, name, command, **environment):
        self.name, self.command, self.environment = name, [str(word) for word in command], {**os.environ, **environment}
        self.start()
        atexit.register(self._abandon)

    def start(self):
        with open(self.name + ".log", "ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.environment)

    def is_running(self):
        return self.process.poll() is None

    def kill(self):
        self.process.kill()
        self.process.wait()

    def log(self):
        return rig.read(self.name + ".log")

    def _abandon(self):
        self.kill()
        if rig.failures or hasattr(sys, "last_value"):
            print(f"--- the end of {self.name}.log\n{self.log()[-2000:]}")


class SeaweedFS(Program):
    """Has the bucket `lake`. With a certificate of rig.py, it also speaks TLS at `tls_port`."""

    def __init__(self, certificate=None):
        port, self.tls_port = 18333, 18443  # the namespace has no other user, and the ports that the system gives out are higher
        self.s3 = readers.S3(f"127.0.0.1:{port}", "tester", "secret-of-the-store")
        self.port, self.endpoint = port, f"http://{self.s3.address}"
        # It names its Unix sockets in /tmp after its ports, so two of them would talk to each other across their namespaces.
        fcntl.flock(os.open(f"/tmp/seaweedfs-{port}.lock", os.O_RDONLY | os.O_CREAT, 0o644), fcntl.LOCK_EX)
        os.mkdir("weed")
        command = ["weed", "server", "-dir=weed", "-ip=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=64"]
        command += ["-volume.max=100", "-s3", f"-s3.port={port}"]
        if certificate:
            command += [f"-s3.port.https={self.tls_port}", f"-s3.cert.file={certificate}.crt", f"-s3.key.file={certificate}.key"]
        super().__init__("weed", command, AWS_ACCESS_KEY_ID=self.s3.key, AWS_SECRET_ACCESS_KEY=self.s3.secret)
        must("SeaweedFS starts", lambda: self.send("PUT", "/lake")[0] == 200)
        must("SeaweedFS stores an object", lambda: self.send("PUT", "/lake/first", b"x")[0] == 200)

    def send(self, method, path, body=None, headers=None):
        request = AWSRequest(method, self.endpoint + path, {"Content-Type": "application/octet-stream", **(headers or {})}, body)
        S3SigV4Auth(Credentials(self.s3.key, self.s3.secret), "s3", REGION).add_auth(request)
        return http(request.url, body, method, dict(request.headers))

    def settings(self):
        keys = {"iceberg.s3.access.key.id": self.s3.key, "iceberg.s3.secret.access.key": self.s3.secret}
        return {"iceberg.s3.endpoint": self.endpoint, "iceberg.s3.region": REGION, **keys}


class Fixture(Program):
    """Iceberg's own REST catalog. It puts a table into `warehouse` unless the table's creator names a location."""

    def __init__(self, warehouse, store=None):
        port = rig.reserve_port()
        self.uri, self.s3 = f"http://127.0.0.1:{port}", store and store.s3
        settings = {"CATALOG_REST_PORT": str(port), "CATALOG_WAREHOUSE": warehouse}
        settings["CATALOG_URI"] = f"jdbc:sqlite:{os.path.abspath(f'fixture-{port}.db')}?busy_timeout=60000"
        if store:
            settings |= {"CATALOG_IO__IMPL": "org.apache.iceberg.aws.s3.S3FileIO", "CATALOG_S3_ENDPOINT": store.endpoint}
            settings |= {"CATALOG_S3_PATH__STYLE__ACCESS": "true", "AWS_REGION": REGION}
            settings |= {"AWS_ACCESS_KEY_ID": store.s3.key, "AWS_SECRET_ACCESS_KEY": store.s3.secret}
        java = ["java", "-Xmx400M", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", os.environ["FIXTURE_JARS"] + "/*"]
        super().__init__(f"fixture-{port}", [*java, "org.apache.iceberg.rest.RESTCatalogServer"], **settings)
        must("Iceberg's REST fixture starts", lambda: http(self.uri + "/v1/config")[0] == 200)
        self._warm_up()

    def _warm_up(self):
        """The first table loads many classes. On a busy machine that takes longer than a writer waits for a response."""
        schema = {"type": "struct", "fields": [{"id": 1, "name": "id", "type": "int", "required": False}]}
        for path, body in ("namespaces", {"namespace": ["first"]}), ("namespaces/first/tables", {"name": "first", "schema": schema}):
            status, _, text = http(f"{self.uri}/v1/{path}", json.dumps(body).encode(), headers={"Content-Type": "application/json"})
            assert status == 200, text

    def table(self, name):
        return readers.Table(f"kafka.{name}", catalog=self.uri, s3=self.s3)

    def metadata(self, name):
        """Empty while there is no such table."""
        return json.loads(http(f"{self.uri}/v1/namespaces/kafka/tables/{name}")[2]).get("metadata", {})


# ---- nodes ----


class TableNode(Node):
    """One node of Skiff, or of Apache Kafka."""

    def __init__(self, name, settings=None, is_kafka=False):
        self.admin = f"127.0.0.1:{rig.reserve_port()}"
        own = {} if is_kafka else {"admin.http.listener": self.admin, "schema.registry.listener": f"127.0.0.1:{rig.reserve_port()}"}
        server = KAFKA_NODE if is_kafka else rig.SERVER
        super().__init__(name, {"PLAINTEXT": "PLAINTEXT"}, {**own, **(settings or {})}, server)
        self.bootstrap = self.address("PLAINTEXT")

    def tool(self, *arguments, text=""):
        return rig.tool(*arguments, "-b", self.bootstrap, text=text)

    def do(self, *arguments, text=""):
        """Ends the test if the command fails."""
        status, output = self.tool(*arguments, text=text)
        if status != 0:
            rig.check(f"skiff {' '.join(map(str, arguments))}", False, output)
            rig.finish()
        return output

    def create(self, topic, *settings, partitions=3):
        self.do("topic", "create", topic, "--partitions", partitions, *settings)

    def begin_table(self, topic, *settings, mode="append"):
        self.do("topic", "config", topic, f"iceberg.mode={mode}", "iceberg.commit.ms=1000", *settings)

    def status(self, topic):
        code, output = self.tool("table", "status", topic, "--json")
        return json.loads(output) if code == 0 else {}

    def await_status(self, topic, **wanted):
        def fitting_status():
            status = self.status(topic)
            return wanted.items() <= status.items() and status

        return must(f"the table of {topic} gets to {wanted}", fitting_status, lambda: self.status(topic))

    def run_once(self, topic, settings, *options):
        """Returns the status and the output of `skiff table run --once`."""
        return self.tool("table", "run", topic, "--once", "--config", rig.properties("once.properties", settings), *options)

    def run_table(self, name, topic, settings, *options):
        path = rig.properties(name + ".properties", settings)
        return Program(name, [rig.TOOL, "table", "run", topic, "--config", path, "--commit", "1s", "-b", self.bootstrap, *options])

    def worker(self):
        """The pid of the node's worker for tables, or None."""
        for children in Path(f"/proc/{self.process.pid}/task").glob("*/children"):
            for pid in children.read_text().split():
                if b"table" in Path(f"/proc/{pid}/cmdline").read_bytes():
                    return int(pid)
        return None

    def producer(self, **settings):
        return kafka.Producer({"bootstrap.servers": self.bootstrap, "enable.idempotence": True, "log_level": 2, **settings})

    def records(self, topic):
        """Partition, offset, key and value of each committed record, as librdkafka's consumer gets them."""
        settings = {"group.id": str(uuid.uuid4()), "enable.partition.eof": True, "enable.auto.commit": False, "fetch.wait.max.ms": 10}
        consumer = kafka.Consumer({"bootstrap.servers": self.bootstrap, "isolation.level": "read_committed", **settings})
        unfinished, found = set(consumer.list_topics(topic, PATIENCE_S).topics[topic].partitions), []
        consumer.assign([kafka.TopicPartition(topic, partition, kafka.OFFSET_BEGINNING) for partition in unfinished])
        while unfinished:
            message = consumer.poll(PATIENCE_S)
            if not message.error():
                key, value = (None if part is None else part.decode() for part in (message.key(), message.value()))
                found.append((message.partition(), message.offset(), key, value))
            elif message.error().code() == kafka.KafkaError._PARTITION_EOF:
                unfinished.discard(message.partition())
            else:
                raise kafka.KafkaException(message.error())
        consumer.close()
        return found


class Stream:
    """Calls `step` with 0, 1, 2 and so on, ten times a second, until the `with` block ends."""

    def __init__(self, step):
        self.step, self.is_over, self.failure = step, threading.Event(), None
        self.thread = threading.Thread(target=self._run, daemon=True)

    def _run(self):
        try:
            for number in itertools.count():
                self.step(number)
                if self.is_over.wait(0.1):
                    return
        except Exception as failure:
            self.failure = failure

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join()
        if self.failure:
            raise self.failure


def send_some(producer, topic, label, count=10):
    for i in range(count):
        producer.produce(topic, key=f"{label}-{i}", value=f"value {label} {i}")
    assert producer.flush(PATIENCE_S) == 0


def stream_records(cluster, topic):
    producer = cluster.producer()
    return Stream(lambda number: send_some(producer, topic, number))


# ---- comparing ----


def as_records(rows):
    return [(row["_kafka_partition"], row["_kafka_offset"], row["_kafka_key"], row["_kafka_value"]) for row in rows]


def same_rows(name, expected, actual):
    """Compares two lists of tuples without regard to their order. The expected one must not be empty."""
    expected, actual = collections.Counter(expected), collections.Counter(actual)
    missing, surplus = list((expected - actual).elements()), list((actual - expected).elements())
    shown = f"of {expected.total()} rows, {len(missing)} are missing: {missing[:5]}\n{len(surplus)} are too many: {surplus[:5]}"
    return rig.check(name, bool(expected) and not missing and not surplus, shown)


def check_table(name, cluster, topic, table, read=readers.read_pyiceberg):
    """Waits until the table's writer reports no lag, and compares the table with the topic."""
    cluster.await_status(topic, state="running", lag=0)
    return same_rows(name, cluster.records(topic), as_records(read(table)))
