#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Real clients under each fault, the same losses by a proxy in front of Apache Kafka, and Kafka Streams under a mix (SEED=N).

  real_clients.py [CLIENT | kafka]...

Each client has a worker with the arguments BOOTSTRAP ROLE NAME; NAME is its topic, group and all its ids.

A "plain", "idempotent" or "transactional" producer reads "begin", "commit", or a line of values to send, and prints "ok" or "error ...".
A "classic" or "consumer" group member prints "assigned" when it gets partitions, and each value. It commits what it has printed.
"""

import contextlib
import itertools
import os
import random
import re
import subprocess
import sys

from apache_kafka import can_use
from faulty_node import FaultyNode, start_cluster
from lossy_proxy import LossyProxy
from rig import check, eventually, finish, read, require_programs, same
from wire_peer import ROOT

require_programs("kcat")
HERE, BUILT = os.path.dirname(__file__), f"{ROOT}/build/compat"
PARTS = list(filter(can_use, sys.argv[1:] or ["java-4", "confluent-kafka", "franz-go", "sarama", "kafkajs", "kafka-streams", "kafka"]))
SEED = int(os.environ.get("SEED", 1))
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp"]
OF_ANY_API = {"close": True, "hang": True, "lose_answer": True, "delay_ms": 200, "throttle_ms": 200}
UNCERTAIN = ("error_after", "lose_answer")  # the request takes effect, but the client sees a failure
EFFECTS = {
    "Produce": {"error": "NOT_ENOUGH_REPLICAS", "error_after": "NOT_ENOUGH_REPLICAS_AFTER_APPEND", **OF_ANY_API},
    "Fetch": {"error": "NOT_LEADER_OR_FOLLOWER", **OF_ANY_API},
    "OffsetCommit": {"error": "COORDINATOR_LOAD_IN_PROGRESS", "error_after": "COORDINATOR_NOT_AVAILABLE", **OF_ANY_API},
    "EndTxn": {"error": "CONCURRENT_TRANSACTIONS", "error_after": "COORDINATOR_NOT_AVAILABLE", **OF_ANY_API},
}


def build_worker(client):
    if client == "confluent-kafka":
        return [f"{BUILT}/{client}/bin/python", "-u", f"{HERE}/worker.py"]
    if client == "kafkajs":
        return ["env", f"NODE_PATH={BUILT}/{client}/node_modules", "node", f"{HERE}/worker.js"]
    if client == "java-4":
        subprocess.run(["javac", "-d", ".", "-cp", f"{BUILT}/{client}/libs/*", f"{HERE}/Worker.java"], check=True)
        return [*JAVA, f".:{BUILT}/{client}/libs/*", "Worker"]
    program = os.path.abspath(client)
    subprocess.run(["go", "build", "-trimpath", "-o", program, "./faults"], cwd=f"{ROOT}/tests/compat/clients/{client}", check=True)
    return [program]


class Worker(contextlib.AbstractContextManager):
    def __init__(self, name, command):
        self.name, self.sent = name, 0
        with open(name + ".out", "w") as out, open(name + ".log", "w") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, stderr=log, text=True)

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def lines(self):
        return read(self.name + ".out").split("\n")[:-1]

    def send(self, line):
        print(line, file=self.process.stdin, flush=True)
        self.sent += 1
        return self

    def result(self):
        assert eventually(lambda: len(self.lines()) == self.sent), f"{self.name} does not answer: {read(self.name + '.log')[-2000:]}"
        return self.lines()[-1]


def start_worker(node, client, role, suffix=""):
    name = node.create(f"{node.name}-{client}-{role}{suffix}")
    return Worker(name, [*WORKERS[client], node.bootstrap, role, name])


def kcat(node, topic, *options, text=None):
    return subprocess.check_output(["kcat", "-b", node.bootstrap, "-t", topic, *options], input=text, text=True, timeout=60).split()


def stored(node, topic):
    return kcat(node, topic, "-C", "-e", "-q", "-X", "fetch.wait.max.ms=10", "-X", "isolation.level=read_committed")


@contextlib.contextmanager
def one_hit(node, worker, api, effect, **names):
    """Clearing the rule ends a hang, so that the test need not wait for the client's timeout."""
    with node.fault(api=api, client_id=worker.name, times=1, **{effect: EFFECTS[api][effect]}, **names) as rule:
        yield
        assert eventually(lambda: node.hits(rule)), rule
        if effect == "delay_ms" and worker.sent:
            worker.result()


def add_mix(node, client_id, apis, rate):
    rules = [{"api": api, effect: value} for api in apis for effect, value in EFFECTS[api].items() if effect != "hang"]
    for number, rule in enumerate(rules):
        node.run("add", client_id=client_id, rate=rate, seed=100 * SEED + number, times=2, **rule)


def is_all_hit(node):
    return all(rule["hits"] for rule in node.run("list")["faults"])


def producers(node, client):
    """Returns the result and the number of copies, by role and effect."""
    outcomes = {}
    for role in ("plain", "idempotent"):
        with start_worker(node, client, role) as worker:
            worker.send("first").result()
            for effect in EFFECTS["Produce"]:
                with one_hit(node, worker, "Produce", effect):
                    worker.send(effect)
                outcomes[role, effect] = worker.result(), stored(node, worker.name).count(effect)
                copies = 2 if role == "plain" and effect in UNCERTAIN else 1
                same(f"{client}, {role}: Produce with {effect} stores {copies}", ("ok", copies), outcomes[role, effect])
    return outcomes


def order_under_mix(node, client):
    with start_worker(node, client, "idempotent", "-mix") as worker:
        add_mix(node, worker.name, ["Produce"], 0.1)
        sent, results = [], set()
        while not is_all_hit(node) and len(sent) < 50000:
            values = [str(len(sent) + i) for i in range(100)]
            results.add(worker.send(" ".join(values)).result())
            sent += values
        node.run("clear")
        same(f"{client}: {len(sent)} records under a mix are stored once, in order", ({"ok"}, sent), (results, stored(node, worker.name)))


def transactions(node, client):
    for effect in EFFECTS["EndTxn"]:
        with start_worker(node, client, "transactional", "-" + effect) as worker:
            worker.send("begin").send("paid").result()
            with one_hit(node, worker, "EndTxn", effect):
                worker.send("commit")
            gives_up = client == "kafkajs" and not effect.endswith("_ms")  # KafkaJS never repeats a commit
            expected = "error" if gives_up else "ok", [] if gives_up and effect not in UNCERTAIN else ["paid"]
            result = worker.result().split()[0]
            eventually(lambda records=expected[1]: stored(node, worker.name) == records)
            same(f"{client}: EndTxn with {effect} gives {expected}", expected, (result, stored(node, worker.name)))
    for action in ("fence-producer", "expire-transaction"):
        with start_worker(node, client, "transactional", "-" + action) as worker:
            worker.send("begin").send("paid").send("commit").send("begin").send("aborted").result()
            node.run("do", action, transactional_id=worker.name)
            result = worker.send("commit").result()
            check(f"{client}: {action} fails the commit", re.search("(?i)^error.*(fenced|epoch|newer producer|code = 90)", result), result)
            same(f"{client}: and only the earlier transaction is read", ["paid"], stored(node, worker.name))


def members(node, client, protocol):
    def goes_on():
        value = feed()
        describe = ("consumer-groups", "--describe", "--group", worker.name)
        is_read = eventually(lambda: value in worker.lines())
        return is_read and eventually(lambda: re.search(rf" 0 +{value} +{value} +0 ", node.tool(*describe)[1]))

    def feed():
        kcat(node, worker.name, "-P", text=(value := str(next(numbers))) + "\n")
        return value

    numbers = itertools.count(1)
    with start_worker(node, client, protocol) as worker:
        assert goes_on(), f"{worker.name} does not read"
        for api, names in (("Fetch", {"topic": worker.name}), ("OffsetCommit", {"group": worker.name})):
            for effect in EFFECTS[api]:
                with one_hit(node, worker, api, effect, **names):
                    feed()
                check(f"{client}, {protocol}: reads and commits after {api} with {effect}", goes_on())
        for action in ("rebalance", "evict-member"):
            before = worker.lines().count("assigned")
            node.run("do", action, group=worker.name)
            is_assigned = eventually(lambda before=before: worker.lines().count("assigned") > before)
            check(f"{client}, {protocol}: gets its partition again after {action}", is_assigned and goes_on())
        seen = [line for line in dict.fromkeys(worker.lines()) if line != "assigned"]
        same(f"{client}, {protocol}: has skipped nothing", stored(node, worker.name), seen)


def beside_kafka(outcomes):
    kafka = FaultyNode("kafka", {"admin.http.listener": None}, server=f"{ROOT}/tests/compat/kafka-node.sh")
    proxy = LossyProxy(kafka.ports["CLIENT"])
    kafka.flags, kafka.bootstrap = (), proxy.bootstrap
    kafka.settings["advertised.listeners"] = f"CLIENT://{proxy.bootstrap}"
    kafka.start()
    for client, role in itertools.product(outcomes, ("plain", "idempotent")):
        with start_worker(kafka, client, role) as worker:
            worker.send("first").result()
            for loss in ("close", "lose_answer"):
                proxy.next_loss = loss
                outcome = worker.send(loss).result(), stored(kafka, worker.name).count(loss)
                assert not proxy.next_loss
                same(f"{client}, {role}: {loss} is as with Kafka behind a proxy", outcome, outcomes[client][role, loss])
    kafka.abandon()


def streams_under_mix(node, protocol):
    """CountOnce's output equals its input only if each record is counted once."""

    def feed():
        kcat(node, source, "-P", "-K:", text="".join(f"{len(sent) + i}:{len(sent) + i}\n" for i in range(10)))
        sent.extend(range(len(sent), len(sent) + 10))
        return True

    def act(action):
        if action == "hang":
            with node.fault(api="Produce", client_id=name + "*", hang=True) as rule:
                return eventually(lambda: feed() and node.hits(rule))
        producer = re.search(rf"{name}-\S+", node.tool("transactions", "list")[1])[0]
        target = ("--group", name) if action in ("rebalance", "evict-member") else ("--transactional-id", producer)
        return node.tool("fault", "do", action, *target)[0] == 0

    def catches_up():
        return feed() and eventually(lambda: len(stored(node, sink)) >= len(sent), 180)

    name, sent, built = f"count-{protocol}", [], f"{BUILT}/kafka-streams"
    source, sink = node.create(name + "-in", 3), node.create(name + "-out", 3)
    program = [*JAVA, f"{built}/classes:{built}/libs/*", f"-Dgroup.protocol={protocol}", "CountOnce"]
    with Worker(name, [*program, node.bootstrap, name, source, sink, name]):
        assert catches_up()
        add_mix(node, name + "*", ["Produce", "Fetch", "EndTxn"], 0.15)
        for action in random.Random(SEED).sample(["hang", "rebalance", "evict-member", "fence-producer", "expire-transaction"], 5):
            assert eventually(lambda action=action: feed() and act(action)) and catches_up(), action
        assert eventually(lambda: catches_up() and is_all_hit(node), 300)
        hits = sum(rule["hits"] for rule in node.run("clear")["faults"])
        same(f"Kafka Streams, {protocol}: exact counts after {hits} faults (seed {SEED})", sent, sorted(map(int, stored(node, sink))))


def main():
    quick = {"group.consumer.heartbeat.interval.ms": 500, "group.consumer.min.heartbeat.interval.ms": 500}
    node, outcomes = FaultyNode("skiff", {"num.shards": 2, **quick}).start(), {}
    for client in WORKERS:
        outcomes[client] = producers(node, client)
        order_under_mix(node, client)
        transactions(node, client)
        for protocol in ("classic", "consumer") if client in ("java-4", "confluent-kafka") else ("classic",):
            members(node, client, protocol)
    node.stop()
    if "kafka" in PARTS:
        beside_kafka(outcomes)
    if "kafka-streams" in PARTS:
        nodes = start_cluster("streams")
        for protocol in ("classic", "streams"):
            streams_under_mix(nodes[0], protocol)
    finish()


WORKERS = {client: build_worker(client) for client in PARTS if client not in ("kafka", "kafka-streams")}
main()
