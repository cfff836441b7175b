#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""One user fills what all share (common/budgets.def). The others are still served, and the log and a metric name the limit."""
import base64
import itertools
import os
import re
import resource
import select
import socket
import struct
import urllib.request

import kmsg
import wire_cases
from caller import Closed, logged_in
from node_process import Node
from rig import AUTHORIZER, check, eventually, finish, jaas, matches, properties, reserve_port, same, tool
from wire_peer import SCHEMA, error_codes, header

COORDINATOR_NOT_AVAILABLE, INVALID_REQUEST, POLICY_VIOLATION, SHARE_SESSION_LIMIT_REACHED = 15, 42, 44, 133
INVALID_COMMIT_OFFSET_SIZE = 28
PARTITIONS = 600
HTTP_PORT = reserve_port()

resource.setrlimit(resource.RLIMIT_NOFILE, (512, 512))  # the node inherits it
node = Node("node", {"SASL": "SASL_PLAINTEXT", "CONTROLLER": "SASL_PLAINTEXT"}, {
    **AUTHORIZER, "super.users": "User:admin", "sasl.enabled.mechanisms": "PLAIN", "admin.http.listener": f"127.0.0.1:{HTTP_PORT}",
    "sasl.jaas.config": jaas("Plain", username="admin", password="x", user_admin="x", user_greedy="x", user_modest="x"),
    "sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN", "log.flush.policy": "os",
    "delegation.token.secret.key": "x", "group.share.max.share.sessions": 200,
}).start(KAFKA_HEAP_OPTS="-Xmx64M")


def connect(user):
    return logged_in(node.ports["SASL"], user, "x")


admin, greedy, modest = map(connect, ("admin", "greedy", "modest"))


def error(caller, api, version, **request):
    return max(code for _, code in error_codes(caller.ask(api, version, request)))


def first_error(attempt):
    return next(filter(None, map(attempt, range(5000))), 0)


def get(path):
    with urllib.request.urlopen(f"http://127.0.0.1:{HTTP_PORT}{path}", timeout=60) as answer:
        return answer.read().decode()


def is_reported(limit):
    check(f"the log names {limit}", eventually(lambda: re.search(f"WARN .*{limit}: ", node.log())))
    counted = f'skiff_limit_reached_total{{limit="{limit}"}} [1-9]'
    check(f"a metric counts {limit}", eventually(lambda: re.search(counted, get("/metrics"))))


def used_ratio(limit):
    return float(re.search(f'skiff_limit_used_ratio{{limit="{limit}"}} (.+)', get("/metrics"))[1])


def skiff(*words):
    password = jaas("Plain", username="admin", password="x")
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": password}
    return tool(*words, "--bootstrap-server", node.address("SASL"), "--command-config", properties("admin.properties", login))


def is_near(limit, remedy):
    check(f"a gauge shows that {limit} is full", eventually(lambda: used_ratio(limit) >= 0.99), get("/metrics"))
    matches(f"the doctor names {limit} and a remedy", f"uses [0-9]+% of its limit {limit}.*{remedy}", skiff("doctor")[1])


def set_up():
    acls = [{"ResourceType": kind, "ResourceName": name, "ResourcePatternType": 4, "Principal": "User:" + user, "Host": "*", "Operation": 2,
             "PermissionType": 3} for user in ("greedy", "modest") for kind, name in ((2, "t"), (3, user), (5, user))]
    assert not error(admin, "CreateAcls", 1, Creations=acls)
    topic = {"Name": "t", "NumPartitions": PARTITIONS, "ReplicationFactor": 1}
    topic_id = admin.ask("CreateTopics", 7, {"Topics": [topic], "TimeoutMs": 60_000})["Topics"][0]["TopicId"]
    for kind in (0, 1):
        assert eventually(lambda k=kind: not error(admin, "FindCoordinator", 4, KeyType=k, CoordinatorKeys=["x"]))
    offsets = [{"Name": "t", "Partitions": [{"PartitionIndex": p, "CommittedMetadata": "m" * 4000} for p in range(200)]}]
    assert eventually(lambda: not error(greedy, "OffsetCommit", 8, GroupId="greedy", Topics=offsets))
    assert eventually(lambda: not error(admin, "InitProducerId", 2, TransactionalId="x", TransactionTimeoutMs=1000))
    return topic_id


def one_request():
    same("Metadata answers a repeated topic once", 1, len(greedy.ask("Metadata", 1, {"Topics": [{"Name": "t"}] * 10_000})["Topics"]))
    answer = greedy.ask("DeleteTopics", 5, {"TopicNames": ["t"] * 10_000, "TimeoutMs": 60_000})
    same("DeleteTopics refuses a repeated topic once", [INVALID_REQUEST], [topic["ErrorCode"] for topic in answer["Responses"]])
    answer = greedy.ask("DeleteTopics", 5, {"TopicNames": [f"t{n}" for n in range(40_000)]})
    matches("too many entries", r"more than \d+ list entries: split it", answer["Responses"][0]["ErrorMessage"])
    same("too many bytes", INVALID_REQUEST, error(greedy, "RenewDelegationToken", 2, Hmac=bytes(5 << 20)))
    same("too many repeats", INVALID_REQUEST,
         error(greedy, "OffsetFetch", 7, GroupId="greedy", Topics=[{"Name": "t", "PartitionIndexes": [0] * 10_000}]))
    caller = connect("greedy")
    caller.socket.sendall(struct.pack(">i", 30 << 20))
    check("a request above a third of the memory closes its connection", caller.is_closed())
    for limit in ("request_entries", "request_field_bytes", "repeated_response_bytes"):
        is_reported(limit)


def open_files():
    def produce(partitions):
        data = [{"Name": "t", "PartitionData": [{"Index": p, "Records": wire_cases.batch()} for p in partitions]}]
        return error(greedy, "Produce", 9, TransactionalId=None, Acks=-1, TimeoutMs=60_000, TopicData=data)

    def is_accepted():
        try:
            connect("modest").socket.close()
        except Closed:
            return False
        return True
    same("one Produce writes to more partitions than there are descriptors", 0, produce(range(PARTITIONS)))
    is_reported("open_files")
    same("a new connection is accepted, however many logs wait for their flush", [],
         [p for p in range(PARTITIONS) if produce([p]) or not is_accepted()])


def unread_responses():
    request = header("OffsetFetch", 7) + kmsg.encode(SCHEMA["OffsetFetchRequest"], 7, {"GroupId": "greedy", "Topics": None})
    callers = [connect("greedy") for _ in range(12)]
    for caller in callers:
        caller.socket.sendall((struct.pack(">i", len(request)) + request) * 30)
    is_reported("pending_bytes")
    check("a client that reads its responses stays connected", modest.is_served())
    for caller in callers:
        caller.socket.close()


def groups():
    def join(caller, group, member):
        return error(caller, "ConsumerGroupHeartbeat", 1, GroupId=group, MemberId=f"m{member}", RackId="r" * 32_000,
                     RebalanceTimeoutMs=60_000, TopicPartitions=[], SubscribedTopicNames=[])

    def commit(group, size):
        offsets = [{"Name": "t", "Partitions": [{"PartitionIndex": p, "CommittedMetadata": "m" * size} for p in range(50)]}]
        return error(greedy, "OffsetCommit", 8, GroupId=f"greedy-offsets{group}", Topics=offsets)
    assert not any(commit(group, 0) for group in range(40))
    same("a group stops growing", COORDINATOR_NOT_AVAILABLE, first_error(lambda n: join(greedy, "greedy-large", n)))
    same("its user may have another group", 0, join(greedy, "greedy-small", 0))
    same("but not any number of them", COORDINATOR_NOT_AVAILABLE, first_error(lambda n: join(greedy, f"greedy{n}", 0)))
    same("a group that exists still gets a member, and an offset in another partition", [0, 0],
         [join(greedy, "greedy-small", 1),
          error(greedy, "OffsetCommit", 8, GroupId="greedy-offsets0", Topics=[{"Name": "t", "Partitions": [{"PartitionIndex": 99}]}])])
    is_near("group_bytes", "skiff group delete")
    same("its offsets move, but their metadata stops growing", [INVALID_COMMIT_OFFSET_SIZE, 0],
         [first_error(lambda n: commit(n, 4000)), commit(39, 0)])
    same("another user joins and commits", [0, 0],
         [join(modest, "modest", 0), error(modest, "OffsetCommit", 8, GroupId="modest2", Topics=[{"Name": "t", "Partitions": [{}]}])])
    is_reported("group_bytes")


def transactional_ids():
    def start(caller, name):
        return error(caller, "InitProducerId", 2, TransactionalId=name.ljust(30_000, "x"), TransactionTimeoutMs=1000)
    same("a user's transactional ids have a limit", COORDINATOR_NOT_AVAILABLE, first_error(lambda n: start(greedy, f"greedy{n}")))
    same("its old ids and another user's new one work", [0, 0], [start(greedy, "greedy0"), start(modest, "modest")])
    is_reported("transaction_bytes")
    is_near("transaction_bytes", "skiff cluster config transactional.id.expiration.ms=1d")
    same("the remedy needs no restart", 0, skiff("cluster", "config", "transactional.id.expiration.ms=100")[0])
    check("the ids expire, and the user gets new ones",
          eventually(lambda: used_ratio("transaction_bytes") < 0.1 and not start(greedy, "greedy-new")))


def share_sessions(topic_id):
    def fetch(caller, group, partitions):
        topics = [{"TopicId": topic_id, "Partitions": [{"PartitionIndex": p} for p in range(partitions)]}]
        member = base64.urlsafe_b64encode(os.urandom(16)).decode()[:22]
        return caller.ask("ShareFetch", 1, {"GroupId": group, "MemberId": member, "Topics": topics})["ErrorCode"]
    for limit, partitions in (("share_session_partitions", PARTITIONS), ("share_sessions", 0)):
        same(f"a user reaches {limit}", SHARE_SESSION_LIMIT_REACHED, first_error(lambda _, p=partitions: fetch(greedy, "greedy-share", p)))
        same("another user still gets a session", 0, fetch(modest, "modest-share", partitions))
        is_reported(limit)


def group_settings():
    numbers = itertools.count()

    def configure(caller, prefix):
        return error(caller, "IncrementalAlterConfigs", 1, Resources=[{
            "ResourceType": 32, "ResourceName": f"{prefix}{next(numbers)}".ljust(1000, "x"),
            "Configs": [{"Name": "share.auto.offset.reset", "Value": "earliest"}]} for _ in range(200)])
    same("a user's settings of groups have a limit", POLICY_VIOLATION, first_error(lambda _: configure(greedy, "greedy")))
    same("another user still configures groups", 0, configure(modest, "modest"))
    is_reported("group_settings_bytes")
    check("a gauge shows them", 0.4 < used_ratio("group_settings_bytes") < 0.7, get("/metrics"))


def tokens():
    def create(caller):
        return error(caller, "CreateDelegationToken", 2, MaxLifetimeMs=-1)
    same("a user's delegation tokens have a limit", POLICY_VIOLATION, first_error(lambda _: create(greedy)))
    hmac = admin.ask("DescribeDelegationToken", 2, {"Owners": None})["Tokens"][0]["Hmac"]
    same("another user still gets one", 0, create(modest))
    same("a super user makes room", [0, 0], [error(admin, "ExpireDelegationToken", 2, Hmac=hmac, ExpiryTimePeriodMs=-1), create(greedy)])
    is_reported("delegation_tokens")


def http_connections():
    idle = [socket.create_connection(("127.0.0.1", HTTP_PORT), source_address=(f"127.0.0.{2 + n % 2}", 0)) for n in range(64)]
    get("/health")
    closed = select.select(idle, [], [], 0)[0]
    check("/health is answered before idle connections time out", len(closed) < 8, len(closed))
    is_reported("http_connections")


TOPIC_ID = set_up()
one_request()
open_files()
unread_responses()
transactional_ids()
groups()
share_sessions(TOPIC_ID)
group_settings()
tokens()
http_connections()
node.stop()
finish()
