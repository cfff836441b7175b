#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Faults on request, seen by raw requests: each effect and action, shards, a cluster, bad input and access."""

import json
import os
import re
import select
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection

import kmsg
from caller import Caller, Closed, tls_context
from faulty_node import FaultyNode, start_cluster
from rig import AUTHORIZER, certificate, check, eventually, finish, matches, read, reserve_port, same
from wire_cases import batch, list_offsets, metadata
from wire_peer import ROOT, SCHEMA, Peer, error_codes, header

ERRORS = {int(code): name for name, code in re.findall(r"KAFKA_ERROR\((\w+), (-?\d+)", read(f"{ROOT}/proto/errors.def"))}
SHARDS = 3
CLOSED = "closed"


class Client(Caller):
    """Can have several requests under way."""

    def __init__(self, node, client_id="app"):
        super().__init__(node.ports["CLIENT"])
        self.client_id, self.sent = struct.pack(">h", len(client_id)) + client_id.encode(), []

    def send(self, *requests):
        frames = [header(api, v, self.client_id) + kmsg.encode(SCHEMA[api + "Request"], v, body) for api, v, body in requests]
        self.socket.sendall(b"".join(struct.pack(">i", len(frame)) + frame for frame in frames))
        self.sent += [(api, version) for api, version, body in requests if body.get("Acks") != 0]
        return self

    def answer(self):
        try:
            return Peer.read(None, *self.sent.pop(0), self.receive(struct.unpack(">i", self.receive(4))[0]))
        except (Closed, ConnectionResetError):
            return CLOSED

    def ask(self, *request):
        return self.send(request).answer()

    def insist(self, *request):
        return eventually(lambda: (answer := self.ask(*request)) and not errors(answer) and answer)

    def has_input(self):
        return bool(select.select([self.socket], [], [], 0)[0])


def errors(answer):
    return answer if answer == CLOSED else [ERRORS[code] for _, code in error_codes(answer) if code]


PING = ("ApiVersions", 2, {})


def produce(*topics, acks=-1, transactional_id=None, **producer):
    records = batch(attributes=0x10 if transactional_id else 0, **producer)
    data = [{"Name": name, "PartitionData": [{"Index": 0, "Records": records}]} for name in topics]
    return "Produce", 12, {"Acks": acks, "TimeoutMs": 30000, "TransactionalId": transactional_id, "TopicData": data}


def commit(group, offset, *topics):
    data = [{"Name": name, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": offset}]} for name in topics]
    return "OffsetCommit", 8, {"GroupId": group, "Topics": data}


def committed(node, group):
    topics = Client(node).insist("OffsetFetch", 7, {"GroupId": group, "Topics": None})["Topics"]
    return {topic["Name"]: topic["Partitions"][0]["CommittedOffset"] for topic in topics}


def end_of(node, topic):
    return Client(node).insist("ListOffsets", 7, list_offsets(-1, topic))["Topics"][0]["Partitions"][0]["Offset"]


def new_producer(client, transactional_id=None):
    if transactional_id:
        client.insist("FindCoordinator", 3, {"Key": transactional_id, "KeyType": 1})
    answer = client.insist("InitProducerId", 4, {"TransactionalId": transactional_id, "TransactionTimeoutMs": 600000})
    return {"pid": answer["ProducerId"], "epoch": answer["ProducerEpoch"], "transactional_id": transactional_id}


def on_each_shard(node):
    """A connection goes to the shard that has the fewest."""
    return [Client(node) for _ in range(2 * SHARDS)]


def effects_on_produce(node):
    topic = node.create("effects")
    for effect, seen, stored in (
        ({"error": "NOT_ENOUGH_REPLICAS"}, ["NOT_ENOUGH_REPLICAS"], 0),
        ({"error_after": "REQUEST_TIMED_OUT"}, ["REQUEST_TIMED_OUT"], 1),
        ({"error": "POLICY_VIOLATION", "any_error": True}, ["POLICY_VIOLATION"], 0),
        ({"close": True}, CLOSED, 0),
        ({"lose_answer": True}, CLOSED, 1),
    ):
        before = end_of(node, topic)
        with node.fault(api="Produce", topic="eff*s", **effect):
            answer = Client(node).send(produce(topic), PING).answer()
        same(f"{effect}: the answer, and the records", (seen, stored), (errors(answer), end_of(node, topic) - before))
    for effect in ({"error": "MESSAGE_TOO_LARGE"}, {"lose_answer": True}):
        with node.fault(api="Produce", **effect):
            check(f"{effect} closes the connection with acks=0", Client(node).send(produce(topic, acks=0)).is_closed())
    with node.fault(api="Produce", error="NOT_ENOUGH_REPLICAS"):
        seen = [errors(Client(node).ask(*produce(topic, acks=acks))) for acks in (1, -1)]
        same("only acks=all lacks replicas", [[], ["NOT_ENOUGH_REPLICAS"]], seen)


def waiting_answers(node):
    topic = node.create("waiting")
    for effect, seen, stored in (({"hang": True}, CLOSED, 0), ({"delay_ms": 3600000}, [], 2)):
        with node.fault(api="Produce", **effect) as rule:
            patient, gone = Client(node).send(produce(topic), PING), Client(node).send(produce(topic))
            assert eventually(lambda stored=stored: node.hits(rule) == 2 and end_of(node, topic) == stored)
            gone.socket.close()
            check(f"{effect} also holds later answers back", not patient.has_input())
        same(
            f"{effect} ends with its rule", (seen, seen, stored), (errors(patient.answer()), errors(patient.answer()), end_of(node, topic))
        )
    for effect, told in (("delay_ms", 0), ("throttle_ms", 100)):
        with node.fault(topic=topic, **{effect: 100}):
            began, client = time.monotonic(), Client(node)
            answer, _ = client.ask(*produce(topic)), client.ask(*PING)
            same(f"{effect} takes its time", (told, True), (answer["ThrottleTimeMs"], time.monotonic() - began > 0.09))


def order_of_batches(node):
    for name in (None, "in-order"):
        client, topic = Client(node), node.create(f"order-{name}")
        producer = new_producer(client, name)
        batches = [produce(topic, sequence=sequence, **producer) for sequence in (0, 1)]
        with node.fault(api="Produce", error="NOT_LEADER_OR_FOLLOWER", times=1):
            client.send(*batches, *batches)
            seen = [errors(client.answer()) for _ in range(4)]
        same(f"no batch overtakes a refused one ({name=})", [["NOT_LEADER_OR_FOLLOWER"], ["OUT_OF_ORDER_SEQUENCE_NUMBER"], [], []], seen)


def other_topics_and_groups(node):
    both, denied = (node.create("hit"), node.create("spared")), "TOPIC_AUTHORIZATION_FAILED"
    offsets = {"ReplicaId": -1, "Topics": [list_offsets(-1, topic)["Topics"][0] for topic in both]}
    for request in (produce(*both), commit("g", 5, *both), ("ListOffsets", 7, offsets), ("Metadata", 12, metadata(*both))):
        with node.fault(api=request[0], topic="hit", error=denied):
            answers = [client.ask(*request) for client in on_each_shard(node)]
        seen = [list(map(errors, answer.get("Topics") or answer["Responses"])) for answer in answers]
        same(f"{request[0]} fails for one topic only", [[[denied], []]] * len(seen), seen)
    same("only the other topic has changed", (0, 6, {"spared": 5}), (end_of(node, "hit"), end_of(node, "spared"), committed(node, "g")))
    for api, version, request, entries in (
        ("OffsetFetch", 8, {"Groups": [{"GroupId": name, "Topics": None} for name in "gh"]}, "Groups"),
        ("FindCoordinator", 4, {"CoordinatorKeys": ["g", "h"]}, "Coordinators"),
    ):
        with node.fault(api=api, group="h", error="COORDINATOR_NOT_AVAILABLE"):
            answer = Client(node).ask(api, version, request)
        same(f"{api} fails for one group only", [[], ["COORDINATOR_NOT_AVAILABLE"]], list(map(errors, answer[entries])))


def effects_on_commits(node):
    topic = node.create("commits")
    for effect, value, seen, stored in (
        ("error", "REBALANCE_IN_PROGRESS", ["REBALANCE_IN_PROGRESS"], {}),
        ("error_after", "NOT_COORDINATOR", ["NOT_COORDINATOR"], {topic: 7}),
        ("lose_answer", True, CLOSED, {topic: 7}),
        ("delay_ms", 1, [], {topic: 7}),
    ):
        with node.fault(api="OffsetCommit", group=effect, **{effect: value}) as rule:
            answers = [errors(client.ask(*commit(group, 7, topic))) for client in on_each_shard(node) for group in ("other", effect)]
        same(f"OffsetCommit with {effect}", ([[], seen] * 6, stored, 6), (answers, committed(node, effect), rule["hits"]))


def fetch_sessions(node):
    client, both = Client(node), (node.create("fetched"), node.create("beside"))
    client.insist(*produce(*both))
    ids = [topic["TopicId"] for topic in client.ask("Metadata", 12, metadata(*both))["Topics"]]
    topics = [{"TopicId": each, "Partitions": [{"PartitionMaxBytes": 1000}]} for each in ids]
    full = ("Fetch", 16, {"SessionEpoch": 0, "Topics": topics})
    session = client.ask(*full)["SessionId"]
    with node.fault(api="Fetch", topic="fetched", error="NOT_LEADER_OR_FOLLOWER", times=1):
        same("a session ends", ["FETCH_SESSION_ID_NOT_FOUND"], errors(client.ask("Fetch", 16, {"SessionId": session, "SessionEpoch": 1})))
        seen = {each["TopicId"]: (errors(each), bool(each["Partitions"][0]["Records"])) for each in client.ask(*full)["Responses"]}
        same("the full fetch is hit in one topic", {ids[0]: (["NOT_LEADER_OR_FOLLOWER"], False), ids[1]: ([], True)}, seen)
        check("sessions return when the rule is used up", client.ask(*full)["SessionId"])
    with node.fault(api="Fetch", lose_answer=True, times=1), node.fault(api="Fetch", delay_ms=1):
        same("records are lost with their answer", CLOSED, client.ask(*full))
        check("delayed records arrive", Client(node).ask(*full)["Responses"][0]["Partitions"][0]["Records"])


def park(node, request):
    """Returns a client whose request waits. The node reads it together with the one before, which it has answered."""
    client = Client(node).send(PING, request)
    client.answer()
    return client


def waiting_fetch(node, topic):
    """The fetch belongs to a session, so its request names no topic."""
    topic_id = Client(node).ask("Metadata", 12, metadata(topic))["Topics"][0]["TopicId"]
    topics = [{"TopicId": topic_id, "Partitions": [{"FetchOffset": end_of(node, topic), "PartitionMaxBytes": 1000}]}]
    session = Client(node, "skiff").ask("Fetch", 16, {"SessionEpoch": 0, "Topics": topics})["SessionId"]
    return park(node, ("Fetch", 16, {"SessionId": session, "SessionEpoch": 1, "MaxWaitMs": 600000, "MinBytes": 1}))


def has_records(answer):
    return answer != CLOSED and any(partition["Records"] for topic in answer["Responses"] for partition in topic["Partitions"])


def new_rules_meet_waiting_fetches(node):
    topic = node.create("awaited")
    for effect, seen, delivers in (
        ({"error": "KAFKA_STORAGE_ERROR"}, ["KAFKA_STORAGE_ERROR"], False),
        ({"close": True}, CLOSED, False),
        ({"lose_answer": True}, CLOSED, False),
        ({"throttle_ms": 1}, [], True),
    ):
        client = waiting_fetch(node, topic)
        with node.fault(api="Fetch", topic=topic, **effect):
            Client(node).insist(*produce(topic))
            answer = client.answer()
        same(f"{effect} meets a fetch that waits", (seen, delivers), (errors(answer), has_records(answer)))
    client = waiting_fetch(node, topic)
    with node.fault(api="Fetch", topic="other", close=True, is_hit=False), node.fault(api="Fetch", delay_ms=3600000) as rule:
        same("a fetch that still waits is no hit", 0, node.hits(rule))
        Client(node).insist(*produce(topic))
        check("its records are held back", eventually(lambda: node.hits(rule) == 1) and not client.has_input())
    check("until the rule is removed", has_records(client.answer()))


def taken_fetches_that_meet_no_fault(node):
    topic = node.create("unmet")
    with node.fault(api="Fetch", delay_ms=3600000, is_hit=False):
        client = waiting_fetch(node, topic)
    Client(node).insist(*produce(topic))
    check("a removed rule lets go of the fetch that it has taken", has_records(client.answer()))
    with node.fault(api="Fetch", throttle_ms=1, times=1) as rule:
        waiting_fetch(node, topic).socket.close()
        is_throttled = eventually(lambda: Client(node).ask("Fetch", 16, {})["ThrottleTimeMs"])
        check("a fetch that its client gives up uses none of the times", is_throttled)
    same("and is no hit", 1, rule["hits"])


def new_rules_meet_waiting_members(node):
    join = {"GroupId": "joined", "SessionTimeoutMs": 600000, "RebalanceTimeoutMs": 600000, "ProtocolType": "consumer"}
    join["Protocols"] = [{"Name": "range", "Metadata": b""}]
    first = Client(node).insist("JoinGroup", 3, join)["MemberId"]
    client = park(node, ("JoinGroup", 3, join))
    with node.fault(api="JoinGroup", group="joined", error="NOT_COORDINATOR"):
        Client(node).ask("LeaveGroup", 2, {"GroupId": "joined", "MemberId": first})
        same("an error meets a JoinGroup that waits", ["NOT_COORDINATOR"], errors(client.answer()))


def new_rules_meet_waiting_share_fetches(node):
    topic = node.create("shared")
    node.tool("group", "config", "queue", "share.auto.offset.reset=earliest")
    topics = [{"TopicId": Client(node).ask("Metadata", 12, metadata(topic))["Topics"][0]["TopicId"], "Partitions": [{}]}]
    fetch = {"GroupId": "queue", "MemberId": "m", "Topics": topics, "MinBytes": 1, "MaxBytes": 1000, "MaxRecords": 1, "BatchSize": 1}
    Client(node).insist("ShareGroupHeartbeat", 1, {"GroupId": "queue", "MemberId": "m", "SubscribedTopicNames": [topic]})
    client = park(node, ("ShareFetch", 1, {**fetch, "MaxWaitMs": 600000}))
    with node.fault(api="ShareFetch", group="queue", error="SHARE_SESSION_NOT_FOUND"):
        Client(node).insist(*produce(topic))
        answer = client.answer()
        if not errors(answer) and not has_records(answer):  # the shard with the connection has got the rule last
            answer = client.ask("ShareFetch", 1, {**fetch, "ShareSessionEpoch": 1})
        same("an error meets a ShareFetch that waits", ["SHARE_SESSION_NOT_FOUND"], errors(answer))
    check("which has locked no record", has_records(client.ask("ShareFetch", 1, {**fetch, "MaxWaitMs": 20000})))


def counting(node):
    def pattern(count, **rule):
        with node.fault(api="ListGroups", error="NOT_COORDINATOR", any_error=True, **rule):
            clients = on_each_shard(node)
            return "".join(".x"[len(errors(clients[i % len(clients)].ask("ListGroups", 4, {})))] for i in range(count))

    same("shards count together", "...xx.....", pattern(10, after=3, times=2))
    first, again, other = (pattern(200, rate=0.25, seed=seed) for seed in (7, 7, 8))
    check("a seed repeats its hits, at the rate", first == again != other and 30 < first.count("x") < 70, first)
    with node.fault(client_id="ship*-*1", close=True):
        names = ("ship-1", "shipping-1-21", "ship-12", "a-ship-1", "")
        same("a pattern of client ids", [CLOSED, CLOSED, [], [], []], [errors(Client(node, name).ask(*PING)) for name in names])


def every_listed_error(node):
    def example(fields):
        def value(field):
            one = example(field.struct.fields) if field.struct else "listed" if field.type == "string" else 0
            return [one] if field.is_array else one

        return {field.name: value(field) for field in fields if field.is_array or field.type == "string"}

    client, served = Client(node), Peer(node.bootstrap).versions()
    node.create("listed")
    latest = {"Fetch": 12, "OffsetCommit": 9, "AddPartitionsToTxn": 3}  # later ones have topic ids, or are for brokers
    for name in re.findall(r"(?m)^FAULT_API\((\w+)", read(f"{ROOT}/broker/faults/fault_apis.def")):
        api, wrong = name.title().replace("_", ""), []
        listed = re.search(r"refused \((.*?)\)", node.tool("fault", "add", "--api", api, "--error", "SECURITY_DISABLED")[1])[1].split(", ")
        body = example(SCHEMA[api + "Request"].fields)
        request = produce("listed") if api == "Produce" else (api, latest.get(api, served[api][1]), body)
        for error in listed:
            node.run("add", api=api, error=error, times=1)
            if set(errors(answer := client.ask(*request))) != {error}:
                wrong.append((error, answer))
        check(f"{api} returns each of its {len(listed)} errors", not wrong, wrong)
    node.run("clear")


def classic_group(node):
    client, member = Client(node), Peer(node.bootstrap).member()
    group = member["GroupId"]
    node.run("do", "rebalance", group=group)
    same("a classic group rebalances", ["REBALANCE_IN_PROGRESS"], errors(client.ask("Heartbeat", 2, member)))
    same("an unknown member", 404, node.http("POST", "/faults/do", {"action": "evict-member", "group": group, "member": "nobody"})[0])
    same("the evicted member is named", member["MemberId"], node.run("do", "evict-member", group=group)["member"])
    same("and is gone", ["UNKNOWN_MEMBER_ID"], errors(client.ask("Heartbeat", 2, member)))


def consumer_group(node):
    client, state = Client(node, "worker"), {"GroupId": "modern", "MemberId": "m", "MemberEpoch": 0}

    def beat(**fields):
        answer = client.insist("ConsumerGroupHeartbeat", 1, {**state, **fields})
        state["MemberEpoch"] = answer["MemberEpoch"]
        return answer["Assignment"] and answer["Assignment"]["TopicPartitions"]

    owned = beat(RebalanceTimeoutMs=60000, SubscribedTopicNames=[node.create("assigned", 2)], TopicPartitions=[]) or eventually(beat)
    beat(TopicPartitions=owned)
    node.run("do", "rebalance", group="modern")
    same("a consumer group revokes its partitions, and gets them again", ([], owned), (beat(), beat(TopicPartitions=[])))
    node.run("do", "evict-member", group="modern", member="worker")
    same("a member is evicted by its client id", ["UNKNOWN_MEMBER_ID"], errors(client.ask("ConsumerGroupHeartbeat", 1, state)))


def transactions(node):
    client = Client(node)
    for action, resumed in (("fence-producer", ["PRODUCER_FENCED"]), ("expire-transaction", [])):
        topic, producer = node.create(action), new_producer(client, action)
        own = {"TransactionalId": action, "ProducerId": producer["pid"], "ProducerEpoch": producer["epoch"]}
        matches("nothing to expire", "no open transaction", node.tool("fault", "do", "expire-transaction", "--transactional-id", action)[1])
        client.insist(*produce(topic, sequence=0, **producer))
        node.run("do", action, transactional_id=action)
        check(f"{action} writes a marker", eventually(lambda topic=topic: end_of(node, topic) == 2))
        seen = client.ask("EndTxn", 5, {**own, "Committed": True}), client.ask("InitProducerId", 4, {**own, "TransactionTimeoutMs": 1000})
        same(f"{action}: the commit, and a new epoch", [["PRODUCER_FENCED"], resumed], list(map(errors, seen)))


def bad_input(node):
    for line, words in {
        "add": "give one effect",
        "add --close --topic=": "--topic is empty",
        "add --delay 2": "such as 250ms",
        "add --delay 4000s": "1 to 3600000 ms",
        "add --close --rate 2": "at most 1",
        "add --close --rate nan": "at most 1",
        "add --close --api produce": "no API 'produce'",
        "add --close --api Vote": "takes no faults",
        "add --close --api Produce --group g": "cannot be matched by group",
        "add --close --client-id skiff": "Skiff itself",
        "add --close --topic " + "t" * 5000: "shorter names",
        "add --error NOT_COORDINATOR": "needs an api",
        "add --api Produce --error NONE": "no error 'NONE'",
        "add --api Produce --error-after NOT_ENOUGH_REPLICAS": "carried out .REQUEST_TIMED_OUT",
        "add --api OffsetCommit --topic t --error NOT_COORDINATOR": "leave the topic out",
        "add --api SchemaRegistry --close": "set schema.registry.listener",
        "add --api SchemaRegistry --error NOT_COORDINATOR": "HTTP status from 400 to 599",
        "add --api SchemaRegistry --throttle 1s": "no throttle time",
        "add --api SchemaRegistry --close --topic t": "cannot be matched by topic",
        "list --close": "needs add",
        "clear 0": "takes an id",
        "clear 9999": "no fault 9999",
        "do dance": "no action 'dance'",
        "do rebalance --group g --member m": "takes a group, and nothing else",
        "do rebalance --group nobody": "has no members",
        "do fence-producer --transactional-id nobody": "no producer has",
    }.items():
        matches(f"refused: {line[:60]}", rf"^\([12], .*{words}", "({}, {})".format(*node.tool("fault", *line.split())))
    for body, words in (
        (b"", "must be a JSON object"),
        ({"close": True, "hang": True}, "exactly one effect"),
        ({"close": True, "times": 0}, "times must be an integer above 0"),
        ({"close": "yes"}, "true or false"),
        ({"close": True, "topics": "t"}, "no field 'topics': use api, topic"),
    ):
        matches(f"refused: {body}", rf"^\(400, .*{words}", str(node.http("POST", "/faults", body)))
    same("another site is refused", 403, node.http("DELETE", "/faults", headers={"Origin": "http://example.org"})[0])
    same("no refused rule is kept", (200, {"faults": []}), node.http("GET", "/faults"))


def verifier_repeats_admin_requests(node):
    """A request that was carried out is sent again when the controller changes."""
    with (
        node.fault(api="CreateTopics", error_after="TOPIC_ALREADY_EXISTS", any_error=True),
        node.fault(api="DeleteTopics", error_after="UNKNOWN_TOPIC_OR_PARTITION", any_error=True),
    ):
        status, said = node.tool("verify", "--duration", "1s")
    check("skiff verify accepts that its own request came before", status == 0 and "could not be deleted" not in said, said)


def most_rules(node):
    for _ in range(256):
        node.run("add", close=True)
    matches("the number of rules is limited", "at most 256 rules", node.tool("fault", "add", "--close")[1])
    same("all are cleared", 256, len(node.run("clear")["faults"]))


def warnings(node):
    matches("the log warns", r"WARN[^\n]*--allow-faults", node.log())
    matches("the doctor warns", r"warning[^\n]*--allow-faults", node.tool("doctor")[1])
    log = node.log().replace(os.getcwd(), "")  # This folder has the test's name, and a warning names it if it is under /tmp.
    same("a fault causes no other warning", [], re.findall(r"WARN(?!.*--allow-faults).*(?:fault|acks=0).*", log))
    matches("hits are counted", r"\nskiff_faults_injected_total [1-9]", node.http("GET", "/metrics")[1])


def one_node():
    node = FaultyNode("one", {"num.shards": SHARDS}).start()
    bad_input(node)
    Client(node).insist("FindCoordinator", 3, {"Key": "g"})
    committed(node, "g")
    for case in (effects_on_produce, waiting_answers, order_of_batches, other_topics_and_groups, effects_on_commits, fetch_sessions):
        case(node)
    for case in (new_rules_meet_waiting_fetches, new_rules_meet_waiting_members, new_rules_meet_waiting_share_fetches):
        case(node)
    taken_fetches_that_meet_no_fault(node)
    for case in (counting, every_listed_error, classic_group, consumer_group, transactions, verifier_repeats_admin_requests):
        case(node)
    for case in (most_rules, warnings):
        case(node)
    rule = node.run("add", hang=True)
    hanging = [client.send(PING) for client in on_each_shard(node)]
    assert eventually(lambda: node.hits(rule) == len(hanging))
    node.stop()


def registry():
    port = reserve_port()
    node = FaultyNode("registry", {"schema.registry.listener": f"127.0.0.1:{port}"}).start()

    def send(method, path, agent="app"):
        connection = HTTPConnection("127.0.0.1", port, timeout=60)
        body = json.dumps({"schema": '"string"'}) if method == "POST" else None
        connection.request(method, path, body, {"User-Agent": agent, "Content-Type": "application/json"})
        return connection

    def status(connection):
        try:
            return connection.getresponse().status
        except ConnectionError:
            return CLOSED

    for effect, value, seen, stored in (
        ("error", "503", 503, 404),
        ("error_after", "500", 500, 200),
        ("close", True, CLOSED, 404),
        ("lose_answer", True, CLOSED, 200),
        ("delay_ms", 1, 200, 200),
    ):
        path = f"/subjects/{effect}/versions"
        with node.fault(api="SchemaRegistry", **{effect: value}):
            same(f"the registry with {effect}", (seen, stored), (status(send("POST", path)), status(send("GET", path, agent="skiff"))))
    for effect, seen in ({"hang": True}, CLOSED), ({"delay_ms": 3600000}, 200):
        with node.fault(api="SchemaRegistry", client_id="a*", **effect) as rule:
            waiting = send("GET", "/subjects")
            assert eventually(lambda: node.hits(rule) == 1)
            same(f"{effect} spares other clients of the registry", 200, status(send("GET", "/subjects", agent="other")))
            check("and holds its own back", not select.select([waiting.sock], [], [], 0)[0])
        same("until the rule is removed", seen, status(waiting))
    with node.fault(close=True, is_hit=False):
        same("a rule without an API spares the registry", 200, status(send("GET", "/subjects")))
    rule = node.run("add", api="SchemaRegistry", hang=True)
    waiting = send("GET", "/subjects")
    assert eventually(lambda: node.hits(rule) == 1)
    node.stop()


def cluster():
    nodes = start_cluster("cluster")
    topic = nodes[0].create("replicated")
    _, rule = nodes[0].http("POST", "/faults", b'\xef\xbb\xbf{"close": true, "topic": null}\r\n')
    same("each node has the rule", [CLOSED] * 3, [Client(node).ask(*PING) for node in nodes])
    check("replication goes on", eventually(lambda: [] in [errors(Client(node, "skiff").ask(*produce(topic))) for node in nodes]))
    same("hits are summed, and none is a node's", (200, {**rule, "hits": 3}), nodes[1].http("DELETE", f"/faults/{rule['id']}"))
    with ThreadPoolExecutor() as pool:
        ids = sorted(pool.map(lambda node: node.run("add", hang=True)["id"], nodes))
    same("rules that are added at once get their own ids", [2, 3, 4], ids)
    nodes[0].stop()
    nodes[0].flags = ()
    nodes[0].start()
    same("without the flag there is no /faults", 403, nodes[0].http("GET", "/faults")[0])
    check("nor the metric", "faults_injected" not in nodes[0].http("GET", "/metrics")[1])
    matches("nor a rule", "node 1 takes no faults: start it with --allow-faults", nodes[0].tool("fault", "add", "--close")[1])
    nodes[0].stop()
    same("the running nodes are cleared", ids, sorted(each["id"] for each in nodes[2].http("DELETE", "/faults")[1]["faults"]))
    for node in nodes[1:]:
        node.abandon()


def access():
    node = FaultyNode("secured", {**AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}).start()
    matches("an authorizer closes the plain port", r"^\(403, .*client certificate", str(node.http("POST", "/faults", {"close": True})))
    node.stop()
    certificate("ca", "/CN=ca")
    own = certificate("own", "/CN=own", "ca")
    node.settings |= {"admin.http.tls": "true", "listener.name.http.ssl.client.auth": "required", "ssl.keystore.type": "PEM"}
    node.settings |= {"ssl.keystore.location": own, "ssl.truststore.type": "PEM", "ssl.truststore.location": os.path.abspath("ca.crt")}
    same("a certificate opens it", (200, {"faults": []}), node.start().http("GET", "/faults", tls=tls_context(own)))
    node.tool("acls", "--add", "--allow-principal", "User:ANONYMOUS", "--operation", "ClusterAction", "--cluster")
    check("the command needs Alter", eventually(lambda: "permission to Alter" in node.tool("fault", "list")[1]))
    node.stop()


one_node()
registry()
cluster()
access()
finish()
