"""The cluster and the command of each client's suite. run.sh calls it in a network namespace, with the suite's folder and a filter."""

import json
import os
import re
import socket
import subprocess
import sys
from pathlib import Path

import results
from rig import AUTHORIZER, WORK, certificate, check, eventually, finish, read, write
from steering import Containers, logins, node

HERE = Path(__file__).resolve().parent
SOURCE, FILTER = Path(sys.argv[1]), sys.argv[2]
OPEN_ACLS = AUTHORIZER | {"allow.everyone.if.no.acl.found": "true"}


def run(name, *command, folder=".", **variables):
    """Returns the exit status and the output, which stays in NAME.log beside the suite's source."""
    variables |= {"PATH": f"{HERE}/stand-ins:{os.environ['PATH']}", "PYTHONPATH": f"{HERE}/stand-ins", "TMPDIR": WORK}
    with open(SOURCE / f"{name}.log", "w") as log:
        status = subprocess.call(command, cwd=SOURCE / folder, env=os.environ | variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    return status, read(log.name)


def go_test(name, *options, tests="^Test", **variables):
    options += ("-test.v", "-test.parallel=6", "-test.timeout=40m", f"-test.run={FILTER or tests}")
    return results.of_go(run(name, SOURCE / f"{name}.test", *options, **variables)[1])


def pytest(name, *arguments, tests="", **variables):
    report = f"{WORK}/{name}.xml"
    options = ("-v", "--timeout=300", f"--junitxml={report}", "-k", FILTER or tests)
    status, _ = run(name, "venv/bin/python", "-B", "-m", "pytest", *options, *arguments, **variables)
    check(f"pytest reaches the end of {name}", status in (0, 1) or FILTER)
    return results.of_pytest(report)


def franz_go():
    settings = logins("sasl_plaintext", unused="unused")
    settings |= {"default.replication.factor": 3, "min.insync.replicas": 2, "group.share.delivery.count.limit": 10}
    cluster = Containers(*(node(i, settings, PLAINTEXT=9092 + i, SASL_PLAINTEXT=9192 + i) for i in range(3)))
    cluster.add_user("franz", 256, "secret")
    login = {"KGO_TEST_SCRAM_SEEDS": "127.0.0.1:9192", "KGO_TEST_SCRAM": "franz:secret"}
    return cluster, go_test("suite", folder="pkg/kgo", KGO_SEEDS="127.0.0.1:9092", KGO_TEST_RECORDS="10000", **login)


def kafka_go():
    settings = OPEN_ACLS | logins("sasl_plaintext", adminplain="admin-secret")
    settings |= {"message.max.bytes": 200_000_000, "group.initial.rebalance.delay.ms": 3000}
    cluster = Containers(node(1, settings, PLAINTEXT=9092, SASL_PLAINTEXT=9093))
    for bits in (256, 512):
        cluster.add_user("adminscram", bits, f"admin-secret-{bits}")
    variables = {"KAFKA_VERSION": "3.7.0", "KAFKA_SKIP_NETTEST": "1"}
    # These three use a helper that calls a nil function, which ends the whole run.
    left_out = "-test.skip=^TestReaderConsumerGroup$/(verify_offset_committed|commits_on_close)"
    return cluster, go_test("kafka-go", left_out, **variables) | go_test("sasl", **variables)


def sarama():
    settings = {"default.replication.factor": 2, "auto.create.topics.enable": "false"}
    settings["replica.selector.class"] = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
    nodes, proxies = [], []
    for i in range(1, 6):
        made = node(i, settings | {"broker.rack": i}, PLAINTEXT=9090 + i)
        made.settings["advertised.listeners"] = f"BROKERS://{made.address('BROKERS')},PLAINTEXT://localhost:{29090 + i}"
        nodes.append(made)
        proxies.append({"name": f"kafka{i}", "listen": f"127.0.0.1:{29090 + i}", "upstream": made.address("PLAINTEXT"), "enabled": True})
    cluster = Containers(*nodes)
    with open("toxiproxy.log", "w") as log:  # it ends with the namespace
        subprocess.Popen([SOURCE / "toxiproxy", "-config", write("proxies.json", json.dumps(proxies))], stdout=log, stderr=log)
    check("toxiproxy listens", eventually(lambda: socket.create_connection(("127.0.0.1", 8474))))
    names = [name for file in SOURCE.glob("functional*_test.go") for name in re.findall(r"^func (Test\w+)", file.read_text(), re.M)]
    return cluster, go_test("suite", tests=f"^({'|'.join(names)})$", TOXIPROXY_ADDR="http://127.0.0.1:8474", KAFKA_VERSION="4.3.1")


def aiokafka():
    settings = OPEN_ACLS | logins("sasl_plaintext", "sasl_ssl", admin="admin", test="test", test2="test2")
    settings |= {"num.partitions": 2, "super.users": "User:admin;User:ANONYMOUS", "ssl.client.auth": "required"}
    for store in ("keystore", "truststore"):
        settings |= {f"ssl.{store}.location": SOURCE / f"tests/ssl_cert/br_server.{store}.jks", f"ssl.{store}.password": "abcdefgh"}
    cluster = Containers(node(0, settings, PLAINTEXT=9092, SSL=9093, SASL_PLAINTEXT=9094, SASL_SSL=9095))
    files = sorted(file for file in SOURCE.glob("tests/test_*.py") if "KafkaIntegrationTestCase" in file.read_text())
    options = ("-p", "without_containers", "-W", "default", "--docker-image=none:2.13_2.8.1", "--no-pull")
    return cluster, pytest("suite", *options, *files, tests="not gssapi", AIOKAFKA_NO_EXTENSIONS="1")


def kafka_python():
    """The tests of SASL and TLS format and start nodes themselves, with the scripts in build/kafka."""

    def files(*names):
        return [f"test/integration/test_{name}_integration.py" for name in names]

    cluster = Containers(node(0, OPEN_ACLS | {"num.partitions": 4, "group.min.session.timeout.ms": 1000}, PLAINTEXT=9092))
    variables = {"KAFKA_VERSION": "4.3.0", "KAFKA_ROOT": str(HERE.parents[2] / "build/kafka")}
    found = pytest("suite", *files("admin", "consumer", "producer"), KAFKA_URI="kafka://localhost:9092", **variables)
    return cluster, found | pytest("logins", *files("sasl", "ssl"), **variables)


def kafkajs():
    settings = OPEN_ACLS | logins("sasl_ssl", test="testtest", bob="bobbob", alice="alicealice")
    settings |= {"default.replication.factor": 2, "num.partitions": 2, "super.users": "User:ANONYMOUS"}
    certificate("authority", "/CN=authority")
    settings |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": certificate("node", "/CN=localhost", "authority")}
    cluster = Containers(*(node(i, settings, PLAINTEXT=9092 + 3 * i, SSL=9093 + 3 * i, SASL_SSL=9094 + 3 * i) for i in range(3)))
    for bits in (256, 512):
        cluster.add_user("testscram", bits, f"testtestscram={bits}")
    cluster.admin("topics", "--create", "--topic", "test-topic-already-exists", "--replication-factor", 1)
    report = SOURCE / "report.json"
    report.unlink(missing_ok=True)
    options = ("--forceExit", "--maxWorkers=4", "--reporters=default", "--json", f"--outputFile={report}")
    paths = FILTER or "src/(admin|broker|cluster|consumer|network|producer)/"
    run("suite", "node_modules/.bin/jest", *options, paths, KAFKA_VERSION="2.4", NODE_ENV="test")
    return cluster, results.of_jest(report)


def main():
    suites = {each.__name__.replace("_", "-"): each for each in (franz_go, kafka_go, sarama, aiokafka, kafka_python, kafkajs)}
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    cluster, found = suites[SOURCE.name]()
    check(f"{SOURCE.name} has only known failures", results.judge(SOURCE.name, found), f"see {SOURCE}/*.log")
    check("no node has crashed", all(each.process.poll() in (None, 0) for each in cluster.nodes.values()))
    finish()


main()
