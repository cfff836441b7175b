#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat:tests/system/registry python3 -B
"""No request ends a node, takes it beyond its memory, or holds its loop: every list of every API, and every HTTP route, on a node with much
state.
  costs.py [--all] [--turns] [API...] [Batches] [Routes | /PATH...]
--all tries every version whose lists differ, both listeners, and more sizes. --turns is a benchmark: it fails for a turn of more than
100 ms. Without it, only a turn of more than three seconds fails.
"Batches" stands for compressed batches and checked topics. The node runs in a control group where one can be made.

The APIs are those that the node announces, so a new one is in the test by itself.
"""
import atexit
import os
import pathlib
import re
import resource
import signal
import subprocess
import sys

import costly_batches
import costly_routes
import kmsg
from caller import Closed, logged_in, to_base64
from large_requests import LONG, NAME, PARTITIONS, Requests
from node_process import Node
from rig import AUTHORIZER, ROOT, check, eventually, finish, jaas, matches, read, same
from turns import TurnMeter
from visitor import RegistryNode
from wire_peer import APIS, SCHEMA, TOOL_APIS, Peer, error_codes, header

MEMORY_MB = 512
HELD_MS_MAX = 100 if "--turns" in sys.argv else 3000
ACLS = 200_000
TRIES = 5  # a turn also pays for what the host does meanwhile, such as finding memory for a new page
IS_FULL = "--all" in sys.argv
# A request is costliest just below a limit of its entries.
COUNTS = (990, 9_900, 49_000, 99_000, 149_000) if IS_FULL else (9_900, 49_000)
PING = header("Metadata", 1) + bytes(4)


def succeed(caller, api, version, request):
    def attempt():
        attempt.last = caller.ask(api, version, request)
        return not any(code for _, code in error_codes(attempt.last)) and attempt.last
    answer = eventually(attempt)
    assert answer, f"{api}: {str(attempt.last)[:1000]}"
    return answer


def receive_frame(caller):
    return caller.receive(int.from_bytes(caller.receive(4), "big"))


def add_acls(admin):
    def allow(user, kind, name, operation):
        return {"ResourceType": kind, "ResourceName": name, "Principal": user, "Host": "*", "Operation": operation, "PermissionType": 3}
    everything = [allow("User:all", kind, "kafka-cluster" if kind == 4 else "*", 2) for kind in range(2, 8)]
    succeed(admin, "CreateAcls", 1, {"Creations": everything})
    hosts = [{**allow("User:*", 2, "*", 3), "Host": f"127.1.{n >> 8}.{n & 255}"} for n in range(2000)]
    succeed(admin, "CreateAcls", 1, {"Creations": hosts})
    for batch in range(20):
        requests = Requests("CreateAcls", 1, {"Principal": f"User:u{batch}", "Operation": 4})
        (path,) = requests.lists()
        admin.exchange(requests.frame(path, requests.distinct(path[0], ACLS // 20, f"t{batch}-"))[4:])
    assert admin.ask("CreateAcls", 1, {"Creations": [allow("User:u", 2, "t", 2)]})["Results"][0]["ErrorCode"], "more ACLs fit"


def add_groups(admin, world):
    for first in range(0, PARTITIONS, 200):
        offsets = [{"PartitionIndex": p, "CommittedMetadata": "m" * (4096 if p < 2000 else 0)} for p in range(first, first + 200)]
        succeed(admin, "OffsetCommit", 8, {"GroupId": NAME, "Topics": [{"Name": NAME, "Partitions": offsets}]})
    joined = succeed(admin, "JoinGroup", 1, {"GroupId": "classic", "SessionTimeoutMs": 1_800_000, "RebalanceTimeoutMs": 60_000,
                                             "ProtocolType": "other", "Protocols": [{"Name": "p", "Metadata": bytes(900_000)}]})
    succeed(admin, "SyncGroup", 1, {"GroupId": "classic", "GenerationId": joined["GenerationId"], "MemberId": joined["MemberId"]})
    for api, version in (("ConsumerGroupHeartbeat", 1), ("ShareGroupHeartbeat", 1), ("StreamsGroupHeartbeat", 0)):
        requests = Requests(api, version, world)
        succeed(admin, api, version, requests.struct(requests.message))


def build_world(admin):
    topic = {"Name": NAME, "NumPartitions": PARTITIONS, "ReplicationFactor": 1}
    world = {"TopicId": succeed(admin, "CreateTopics", 7, {"Topics": [topic], "TimeoutMs": 60_000})["Topics"][0]["TopicId"]}
    for kind, key in enumerate((NAME, NAME, "share:AAAAAAAAAAAAAAAAAAAAAA:0")):
        succeed(admin, "FindCoordinator", 6, {"KeyType": kind, "CoordinatorKeys": [key]})
    add_groups(admin, world)
    granted = succeed(admin, "InitProducerId", 2, {"TransactionalId": NAME, "TransactionTimeoutMs": 900_000})
    producer = {key: granted[key] for key in ("ProducerId", "ProducerEpoch")}
    topics = [{"Name": NAME, "Partitions": list(range(PARTITIONS))}]
    succeed(admin, "AddPartitionsToTxn", 4, {"Transactions": [{"TransactionalId": NAME, **producer, "Topics": topics}]})
    add_acls(admin)
    return {**world, **producer}


class Bench:
    def __init__(self, name="node", kind=Node):
        users = jaas("Plain", username="admin", password="x", user_admin="x", user_all="x", user_nobody="x")
        sessions = {f"group.{kind}.{bound}session.timeout.ms": 3_600_000
                    for kind in ("consumer", "share", "streams") for bound in ("", "max.")}
        self.node = kind(name, {"SASL": "SASL_PLAINTEXT", "CONTROLLER": "SASL_PLAINTEXT"}, {
            **AUTHORIZER, **sessions, "super.users": "User:admin", "sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": users,
            "sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN", "log.flush.policy": "os",
            "delegation.token.secret.key": "x", "auto.create.topics.enable": "false", "audit.log.file": "audit.log",
            **(costly_routes.settings() if kind is Node else {}),
        })
        self.meter = TurnMeter(self.node)
        self.pid = self.node.start(KAFKA_HEAP_OPTS=f"-Xmx{MEMORY_MB}M").process.pid
        if LIMIT_FILE:
            LIMIT_FILE.with_name("cgroup.procs").write_text(str(self.pid))
        resource.prlimit(self.pid, resource.RLIMIT_DATA, (4 * MEMORY_MB << 20,) * 2)  # for the sake of the machine
        self.pinger = self.connect("admin")
        self.world = None

    def connect(self, user, listener="SASL"):
        return logged_in(self.node.ports[listener], user, "x")

    def take_longest_turn_ms(self):
        """The second ping is read in a later turn than all that came before the first."""
        for _ in range(2):
            self.pinger.exchange(PING)
        return self.meter.take_longest_ms()

    def longest_turn_ms(self, work):
        """While the node does the work, and what the work returns."""
        for _ in range(TRIES):
            self.take_longest_turn_ms()  # the node first ends the sessions of the last try's connection
            result = work()
            if (held := self.take_longest_turn_ms()) <= HELD_MS_MAX:
                break
        return held, result

    def take_peak_mb(self):
        peak = int(re.search(r"VmHWM:\s*(\d+)", read(f"/proc/{self.pid}/status"))[1]) >> 10
        with open(f"/proc/{self.pid}/clear_refs", "w", encoding="ascii") as file:
            file.write("5")
        return peak

    def is_answered(self, caller, frame, count):
        """Whether the node answers `count` copies of the request, or logs that it lacks the memory for one of the largest."""
        caller.socket.settimeout(600)  # the limits are in CPU time, of which a busy machine gives the node little
        try:
            caller.socket.sendall(frame * count)
            for _ in range(count):
                receive_frame(caller)
        except ConnectionError:
            return len(frame) > 64 << 20 and bool(eventually(lambda: "too little memory left" in self.node.log()))
        return True

    def measure(self, user, listener, frame, count):
        def work():
            caller = self.connect(user, listener)
            with caller.socket:
                return self.is_answered(caller, frame, count)
        held, is_answered = self.longest_turn_ms(work)
        return held, self.take_peak_mb(), is_answered


def versions_to_try(api, first, last):
    """The newest version of each shape of the lists."""
    shapes = {str([[f.name for f in path] for path in Requests(api, v, {}).lists()]): v for v in range(first, last + 1)}
    oldest = 1 if api == "JoinGroup" else first  # version 0 waits for as long as a session lasts
    return sorted({*shapes.values(), *([oldest] if IS_FULL else [])})


def try_api(bench, listener, api, versions):
    results = []
    for version in versions:
        requests = Requests(api, version, bench.world)
        cases = ((what, frame, 1) for what, frame in requests.cases(COUNTS))
        for each in (cases, [("20 plain requests at once", requests.frame(), 20)] if api != "DeleteTopics" else []):
            for what, frame, count in each:
                for user in ("nobody", "all"):
                    try:
                        results.append((*bench.measure(user, listener, frame, count), f"version {version}, {what}, as {user}"))
                    except (Closed, OSError, AssertionError) as error:
                        check(f"the node serves on after {api} {version}, {what}, as {user}", False, repr(error))
                        finish()
    wrong = [f"{what}: held {held:.0f} ms, {peak} MB" for held, peak, _, what in results if held > HELD_MS_MAX or peak > MEMORY_MB]
    check(f"{api} at {listener} stays within its budget", not wrong, "\n".join(wrong))
    if not api.startswith("Sasl"):  # a login that fails ends its connection
        same(f"{api} at {listener} is answered", [], [what for _, _, is_answered, what in results if not is_answered])
    print(f"# {len(results)} requests; at most {max(r[0] for r in results):.0f} ms and {max(r[1] for r in results)} MB")


def produce_frame(topic, batches):
    body = header("Produce", 9) + kmsg.encode(SCHEMA["ProduceRequest"], 9, costly_batches.request(topic, batches))
    return len(body).to_bytes(4, "big") + body


def try_batches(bench):
    admin = bench.connect("admin")

    def create_topic(name, settings):
        configs = [{"Name": key, "Value": value} for key, value in {**settings, "message.timestamp.type": "LogAppendTime"}.items()]
        topic = {"Name": name, "NumPartitions": 1, "ReplicationFactor": 1, "Configs": configs}
        succeed(admin, "CreateTopics", 7, {"Topics": [topic], "TimeoutMs": 60_000})
    succeed(admin, "CreateAcls", 1, {"Creations": [
        {"ResourceType": 2, "ResourceName": "*", "Principal": "User:all", "Host": "*", "Operation": 4, "PermissionType": 3}]})
    costly = costly_batches.CostlyBatches(bench.node, {"Authorization": "Basic " + to_base64(b"admin:x")}, create_topic)
    for what, topic, batches, errors in costly.cases(2000 if IS_FULL else 400):
        same(f"{what}: the first gets its verdict", errors,
             {code for _, code in error_codes(admin.ask("Produce", 9, costly_batches.request(topic, batches[:1])))})
        held, peak, is_answered = bench.measure("all", "SASL", produce_frame(topic, batches), 1)
        is_cheap = held <= HELD_MS_MAX and peak <= MEMORY_MB // 2
        check(f"{what} stay within their budget", is_answered and is_cheap, f"{held:.0f} ms, {peak} MB")
    try_turns(bench, costly)
    bench.node.stop()


def try_turns(bench, costly):
    """The other user's batches are too large for the loop, so they need the same threads. The node finds all requests waiting when it
    resumes, and the times that it gives the batches show the order in which it has checked them."""
    def append_times(caller):
        response = Peer.read(None, "Produce", 9, receive_frame(caller))
        return [each["LogAppendTimeMs"] for each in response["Responses"][0]["PartitionResponses"]]

    floods, other = [bench.connect("all") for _ in range(5)], bench.connect("admin")
    bench.node.process.send_signal(signal.SIGSTOP)
    for caller in floods:
        caller.socket.settimeout(600)
        caller.socket.sendall(produce_frame("empties", [costly.packed("empties", costly_batches.zigzag(450_000) + b"\0")] * 100))
    other.socket.sendall(produce_frame("opened", [costly.packed("opened", os.urandom(30_000))]))
    bench.node.process.send_signal(signal.SIGCONT)
    flood_times = [at for caller in floods for at in append_times(caller)]
    (own_time,) = append_times(other)
    ahead = sum(at <= own_time for at in flood_times)
    print(f"# {ahead} of {len(flood_times)} costly batches came first")
    check("one user's costly batches do not hold up those of another", own_time > 0 and ahead < len(flood_times) / 2)


def try_full_node(limit_file):
    """The control group shrinks until the request still fits, but its copies do not."""
    bench = Bench("full")
    requests = Requests("DeleteAcls", 1, {})
    (path,) = requests.lists()
    request = {"Filters": requests.distinct(path[0], 250, LONG)}
    used = int(re.search(r"RssAnon:\s*(\d+)", read(f"/proc/{bench.pid}/status"))[1]) << 10
    for listener in ("SASL", "CONTROLLER"):
        admin = bench.connect("admin", listener)
        limit_file.write_text(str(used + (24 << 20)))
        matches(f"a full node refuses a large request at {listener}", "too short of memory",
                str(admin.ask("DeleteAcls", 1, request)["FilterResults"][0]["ErrorMessage"]))
    limit_file.write_text(str(used + (60 << 20)))
    answer = bench.connect("admin").ask("DeleteAcls", 1, request)
    same("the node serves that request when it has more memory", {0}, {code for _, code in error_codes(answer)})
    limit_file.write_text(str(MEMORY_MB << 20))
    bench.node.stop()


def destructiveness(api):
    """What reads comes first, and what removes comes last, so that the state stays large."""
    return 0 if re.search("Describe|List|Fetch|Metadata|History", api) else 2 if re.search("Delete|EndTxn|Markers", api) else 1


def announced_apis(caller):
    answer = caller.ask("ApiVersions", 3, {"ClientSoftwareName": "skiff-cli", "ClientSoftwareVersion": "1"})
    yield from ((APIS[each["ApiKey"]], each["MinVersion"], each["MaxVersion"]) for each in answer["ApiKeys"])
    for api in map(APIS.get, answer["SkiffApiKeys"]):
        yield api, TOOL_APIS[api][1], TOOL_APIS[api][1]


def make_control_group():
    """The file with its memory limit, or None. The group is removed after the nodes have ended."""
    script = f'. "$0" && make_group {MEMORY_MB << 20} && echo "$group/$limit_file"'
    path = subprocess.run(["bash", "-c", script, f"{ROOT}/tests/support/cgroup.sh"], stdout=subprocess.PIPE, text=True).stdout.strip()
    if not path:
        print("# no control group can be made, so only the node's resident memory is checked")
        return None
    atexit.register(eventually, lambda: pathlib.Path(path).parent.rmdir() is None, 10)
    return pathlib.Path(path)


def main():
    chosen = [word for word in sys.argv[1:] if not word.startswith("-")]
    if "Batches" in chosen or not chosen:
        try_batches(Bench("batches", RegistryNode))
    if chosen == ["Batches"]:
        finish()
    if LIMIT_FILE:
        try_full_node(LIMIT_FILE)
    bench = Bench()
    bench.world = build_world(bench.connect("admin"))
    served = [(listener, *row) for listener in (("SASL", "CONTROLLER") if IS_FULL else ("SASL",))
              for row in announced_apis(bench.connect("admin", listener))]
    paths = [word for word in chosen if word.startswith("/")]
    if paths or "Routes" in chosen or not chosen:
        costly_routes.try_routes(bench, (HELD_MS_MAX, MEMORY_MB), paths)
    for listener, api, first, last in sorted(served, key=lambda row: destructiveness(row[1])):
        if api in chosen or not chosen:
            try_api(bench, listener, api, versions_to_try(api, max(first, Requests(api, last, {}).message.versions.first), last))
    check("the broker was never fenced", "is fenced" not in bench.node.log())
    finish()


LIMIT_FILE = make_control_group()
main()
