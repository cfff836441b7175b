#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The private APIs of Skiff's tools: who may ask, before a login, and with malformed bodies."""

import kmsg
import wire_cases
from caller import Caller, Closed, logged_in
from node_process import Node
from rig import AUTHORIZER, eventually, finish, jaas, matches, read, same
from wire_peer import APIS, KEYS, SCHEMA, TOOL_APIS, header

DENIED, INVALID, NO_SUCH_LINK = 31, 42, 91
TOPIC, GROUP, CLUSTER = 2, 3, 4
READ, ALTER, DESCRIBE, DESCRIBE_CONFIGS = 3, 7, 8, 10
OF_BROKER, OF_TOPIC, OF_GROUP = 1, 2, 3
TOOL = {"ClientSoftwareName": "skiff-cli", "ClientSoftwareVersion": "1"}
RIGHTS = {
    "nobody": [],
    "viewer": [(CLUSTER, "kafka-cluster", DESCRIBE)],
    "operator": [(CLUSTER, "kafka-cluster", ALTER), (CLUSTER, "kafka-cluster", DESCRIBE_CONFIGS)],
    "reader": [(TOPIC, "open", READ), (GROUP, "readers", READ)],
}
USERS = list(RIGHTS)


def protobuf(*fields):
    """Each field is its number and an integer or bytes."""
    return b"".join(
        kmsg.varint(number << 3) + kmsg.varint(value)
        if isinstance(value, int)
        else kmsg.varint(number << 3 | 2) + kmsg.varint(len(value)) + value
        for number, value in fields
    )


def connect(user, listener="SASL"):
    return logged_in(node.ports[listener], user, "x")


def expect(name, api, request, view, expected, listener="SASL"):
    """`expected` has the view of the response for each user."""
    same(f"{api}: {name}", expected, {user: view(connect(user, listener).ask(api, TOOL_APIS[api][1], request)) for user in expected})


def by_user(*values):
    return dict(zip(USERS, values, strict=True))


def error_of(response):
    return response["ErrorCode"]


def is_closed(caller, frame):
    try:
        caller.exchange(frame)
    except Closed:
        return True
    return False


def prepare():
    admin = connect("admin")
    acls = [
        {"ResourceType": kind, "ResourceName": name, "Principal": "User:" + user, "Host": "*", "Operation": right, "PermissionType": 3}
        for user, rights in RIGHTS.items()
        for kind, name, right in rights
    ]
    admin.ask("CreateAcls", 3, {"Creations": acls})
    topics = [{"Name": name, "NumPartitions": 1, "ReplicationFactor": 1} for name in ("open", "secret")]
    admin.ask("CreateTopics", 7, {"Topics": topics, "TimeoutMs": 60000})
    admin.ask("FindCoordinator", 3, {"Key": "readers", "KeyType": 0})
    for topic in ("open", "secret"):
        request = wire_cases.commit((0, 0), group="readers", topic=topic)(None, 6)
        assert eventually(lambda r=request: not admin.ask("OffsetCommit", 6, r)["Topics"][0]["Partitions"][0]["ErrorCode"])


def check_announcement():
    for listener, served in (("SASL", list(TOOL_APIS)), ("CONTROLLER", ["NodeFacts", "ChangeLink"])):
        ours = connect("nobody", listener).ask("ApiVersions", 4, TOOL)
        theirs = connect("nobody", listener).ask("ApiVersions", 4, {**TOOL, "ClientSoftwareName": "apache-kafka-java"})
        same(f"{listener} names its private keys to Skiff's tools", served, [APIS[key] for key in ours["SkiffApiKeys"]])
        listed = {APIS[each["ApiKey"]] for each in ours["ApiKeys"] + theirs["ApiKeys"]}
        same("and to no other client, nor among Kafka's", ([], set()), (theirs["SkiffApiKeys"], listed & set(TOOL_APIS)))


def check_reports():
    def facts(response):
        return bool(response["SkiffVersion"]), len(response["SkiffBusyPercents"]), bool(response["SkiffFindings"])

    def connections(response):
        return response["ErrorCode"], bool(response["SkiffConnections"])

    nothing = True, 0, False
    expect("the facts of both shards need the right", "NodeFacts", {}, facts, by_user(nothing, (True, 2, False), (True, 2, True), nothing))
    expect("a controller's findings, too", "NodeFacts", {}, facts, by_user(nothing, nothing, (True, 0, True), nothing), "CONTROLLER")
    expect("needs Describe", "ListConnections", {}, connections, by_user((DENIED, False), (0, True), (0, True), (DENIED, False)))


def check_history():
    def topics(response):
        return None if response["SkiffHistoryIsDenied"] else sorted({each["Topic"] for each in response["SkiffHistory"]} - {""})

    def of(scope, name):
        return {"SkiffHistoryScope": scope, "SkiffHistoryName": name}

    assert eventually(lambda: topics(connect("admin").ask("ReadHistory", 4, of(OF_GROUP, "readers"))) == ["open", "secret"])
    expect("of the broker", "ReadHistory", of(OF_BROKER, ""), topics, by_user(None, [], [], None))
    expect("of a topic", "ReadHistory", of(OF_TOPIC, "open"), topics, by_user(None, None, None, ["open"]))
    expect("of a group, without its hidden topics", "ReadHistory", of(OF_GROUP, "readers"), topics, by_user(None, None, None, ["open"]))
    expect("without a name", "ReadHistory", of(OF_TOPIC, None), topics, {"admin": None})
    expect("with an unknown scope", "ReadHistory", of(-7, "open"), topics, {"admin": []})


def check_links():
    def relay(key, version, body=b""):
        """To the node's own listener without a login."""
        return {"SkiffLink": protobuf((4, protobuf((2, node.address("OPEN").encode()), (3, key), (4, version), (5, body))))}

    def update(**fields):
        return kmsg.encode(SCHEMA["UpdateFeaturesRequest"], 0, fields)

    resync, garbage = {"SkiffLink": protobuf((1, 7), (2, b"none"))}, {"SkiffLink": b"\xff"}
    expect("needs Describe", "QueryLinks", {"SkiffLink": b""}, error_of, by_user(DENIED, 0, 0, DENIED))
    expect("an urgent one needs Alter", "QueryLinks", {"SkiffLink": protobuf((3, 1))}, error_of, by_user(DENIED, DENIED, 0, DENIED))
    expect("any shard number is taken", "QueryLinks", {"SkiffLink": b"", "SkiffShard": -1}, error_of, {"viewer": 0})
    expect("a malformed query", "QueryLinks", garbage, error_of, {"operator": INVALID})
    change = relay(KEYS["ChangeLink"], 0, update(**resync))
    with_features = relay(KEYS["ChangeLink"], 0, update(FeatureUpdates=[{"Feature": "x"}], **resync))
    expect("relaying ChangeLink needs Alter", "QueryLinks", change, error_of, by_user(DENIED, DENIED, 0, DENIED))
    expect("and no change of features passes", "QueryLinks", with_features, error_of, {"operator": INVALID})
    for key in (KEYS["DeleteTopics"], KEYS["UpdateFeatures"], KEYS["Metadata"] + 65536, 20202):
        expect(f"key {key} is not relayed", "QueryLinks", relay(key, 0), error_of, {"operator": INVALID})
    for listener in ("SASL", "CONTROLLER"):
        expect(f"needs Alter at {listener}", "ChangeLink", resync, error_of, by_user(DENIED, DENIED, NO_SUCH_LINK, DENIED), listener)
        expect("a malformed change", "ChangeLink", garbage, error_of, {"operator": INVALID}, listener)
        features = {"FeatureUpdates": [{"Feature": "share.version", "MaxVersionLevel": 0, "AllowDowngrade": True}]}
        same("ChangeLink changes no features", INVALID, error_of(connect("admin", listener).ask("ChangeLink", 0, features)))


def check_refusals():
    for listener in ("SASL", "CONTROLLER"):
        for api, (_, version) in TOOL_APIS.items():
            frame = header(api, version) + kmsg.encode(SCHEMA[api + "Request"], version, {})
            callers = Caller(node.ports[listener]), connect("admin", listener), connect("admin", listener)
            frames = frame, frame[:-1], header(api, 77) + b"\0"
            closed = [is_closed(caller, each) for caller, each in zip(callers, frames, strict=True)]
            same(f"{api} at {listener} is refused before a login, cut short, and in an unknown version", [True] * 3, closed)


logins = jaas("Plain", username="admin", password="x", **{"user_" + user: "x" for user in ["admin", *USERS]})
node = Node(
    "node",
    {"SASL": "SASL_PLAINTEXT", "OPEN": "PLAINTEXT", "CONTROLLER": "SASL_PLAINTEXT"},
    {
        **AUTHORIZER,
        "super.users": "User:admin",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.jaas.config": logins,
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "num.shards": 2,
        "admin.http.listener": "127.0.0.1:0",
        "audit.log.file": "audit.log",
        "log.retention.hour": 1,  # a misspelled setting is a finding
    },
).start()
prepare()
check_announcement()
check_reports()
check_history()
check_links()
check_refusals()
node.stop()
for denied in ("ListConnections", "QueryLinks", "ChangeLink"):
    matches(f"the audit log has the denied {denied}", denied, read("audit.log"))
finish()
