#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""ACLs as an operator uses them, and the audit log."""
import json
import os
import re
import struct

import streams_member
import wire_cases
from caller import Caller, logged_in
from node_process import Node
from rig import AUTHORIZER, check, eventually, finish, jaas, matches, properties, read, same, tool
from wire_peer import ROOT, error_codes

NO_TOPIC_RIGHT, NO_CLUSTER_RIGHT, NO_SESSION = 29, 31, 70
USERS = jaas("Plain", username="admin", password="x", user_admin="x", user_alice="x", user_bob="x")
node = Node("acls", {"SASL": "SASL_PLAINTEXT", "CONTROLLER": "SASL_PLAINTEXT"}, {
    **AUTHORIZER, "super.users": "User:admin", "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "sasl.mechanism.controller.protocol": "PLAIN", "sasl.jaas.config": USERS, "audit.log.file": os.path.abspath("audit.log"),
    "metadata.log.max.record.bytes.between.snapshots": 1024}).start()


def tool_of(user, *arguments, **more):
    client = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas("Plain", username=user, password="x")}
    return tool(*arguments, "--bootstrap-server", node.address("SASL"), "--command-config", properties(user + ".properties", client), **more)


def acls(words):
    status, text = tool_of("admin", "acls", *words.split())
    assert status == 0, text
    return text


def connect(user, listener="SASL"):
    return logged_in(node.ports[listener], user, "x")


def worst(answer):
    return max(code for _, code in error_codes(answer))


def produce(user, topic):
    return worst(connect(user).ask("Produce", 9, wire_cases.produce(None, 9, wire_cases.batch(), topic)))


def fetch(topic, **more):
    """For version 13, from which on there are sessions."""
    its_id = connect("admin").ask("Metadata", 12, {"Topics": [{"Name": topic}]})["Topics"][0]["TopicId"]
    return {"MaxBytes": 1 << 20, "Topics": [{"TopicId": its_id, "Partitions": [{"PartitionMaxBytes": 1 << 20}]}], **more}


def visible(user):
    return sorted(topic["Name"] for topic in connect(user).ask("Metadata", 12, {"Topics": None})["Topics"])


def patterns():
    for topic in ("orders", "orders-eu", "orders-secret", "payroll"):
        tool_of("admin", "topics", "--create", "--topic", topic)
    matches("acls adds what a producer needs", r"name=orders, patternType=LITERAL.*principal=User:alice, host=\*, operation=WRITE, permissionType=ALLOW",
            acls("--add --allow-principal User:alice --producer --topic orders"))
    same("a literal ACL covers one topic", [0, NO_TOPIC_RIGHT], [produce("alice", topic) for topic in ("orders", "orders-eu")])
    acls("--add --allow-principal User:alice --operation Write --topic orders- --resource-pattern-type prefixed")
    acls("--add --deny-principal User:* --operation All --topic orders-secret")
    same("a prefix covers more, and a denial wins", [0, NO_TOPIC_RIGHT], [produce("alice", topic) for topic in ("orders-eu", "orders-secret")])
    same("but not over a super user", 0, produce("admin", "orders-secret"))
    same("a user sees what it may use", ["orders", "orders-eu"], visible("alice"))
    topic = connect("alice").ask("Metadata", 12, {"Topics": [{"Name": "orders"}], "IncludeTopicAuthorizedOperations": True})["Topics"][0]
    same("and is told its operations", 1 << 4 | 1 << 5 | 1 << 8, topic["TopicAuthorizedOperations"])
    acls("--add --allow-principal User:bob --allow-host 192.0.2.1 --operation Write --topic payroll")
    same("an ACL for another host gives nothing", NO_TOPIC_RIGHT, produce("bob", "payroll"))
    acls("--add --allow-principal User:bob --allow-host 127.0.0.1 --operation Write --topic payroll")
    same("one for this host does", 0, produce("bob", "payroll"))
    same("match finds what covers a name", 2, acls("--list --topic orders-secret --resource-pattern-type match").count("Current ACLs"))
    same("--json", {"User:bob"}, {json.loads(line)["principal"] for line in acls("--list --principal User:bob --json").splitlines()})
    matches("an operation that the resource lacks is refused", "one of All, Read", tool_of("admin", *"acls --add --allow-principal User:a --group g --operation Write".split())[1])
    matches("a user cannot give itself rights", "uthoriz", tool_of("alice", *"acls --add --allow-principal User:alice --cluster".split())[1])


def consuming():
    acls("--add --allow-principal User:bob --consumer --topic orders --group billing")
    matches("a consumer needs no more than --consumer gives", "^x\n", tool_of("bob", *"console-consumer --topic orders --group billing --from-beginning --max-messages 1".split())[1])
    bob = connect("bob")
    session = bob.ask("Fetch", 13, fetch("orders", SessionEpoch=0))["SessionId"]
    same("a fetch session goes on", (True, 0), (session != 0, worst(bob.ask("Fetch", 13, {"SessionId": session, "SessionEpoch": 1}))))
    same("another user cannot use a fetch session", NO_SESSION, connect("alice").ask("Fetch", 13, {"SessionId": session, "SessionEpoch": 2})["ErrorCode"])
    same("a consumer cannot fetch as a follower (CVE-2018-1288)", NO_TOPIC_RIGHT, worst(bob.ask("Fetch", 13, fetch("orders", ReplicaId=2))))
    acls("--remove --force --allow-principal User:bob --consumer --topic orders --group billing")
    same("a session ends with the right", [NO_SESSION, NO_TOPIC_RIGHT],
         [worst(bob.ask("Fetch", 13, request)) for request in ({"SessionId": session, "SessionEpoch": 2}, fetch("orders", SessionEpoch=0))])
    same("and the other ACLs of the topic stay (CVE-2024-27309)", 0, produce("alice", "orders"))
    # The header of a batch has a flag for transactions, which the request need not mention.
    transactional = wire_cases.batch(attributes=16, pid=1, epoch=0, sequence=0)
    same("a transactional batch needs its right (CVE-2018-17196)", 53, worst(connect("alice").ask("Produce", 9, wire_cases.produce(None, 9, transactional, "orders"))))
    check("a topic is not created for who may not", produce("bob", "new") and connect("bob").ask("Metadata", 12, {"Topics": [{"Name": "new"}]}) and "new" not in visible("admin"))


def subscribing_by_regex() -> None:
    acls("--add --allow-principal User:alice --operation Read --group matching")
    join = {"GroupId": "matching", "MemberId": "m", "RebalanceTimeoutMs": 60000, "SubscribedTopicRegex": "orders.*", "TopicPartitions": []}
    assigned = connect("alice").ask("ConsumerGroupHeartbeat", 1, join)["Assignment"]["TopicPartitions"]
    allowed = connect("admin").ask("Metadata", 12, {"Topics": [{"Name": "orders"}, {"Name": "orders-eu"}]})["Topics"]
    same("a regex matches only topics that its user may describe", {t["TopicId"] for t in allowed}, {t["TopicId"] for t in assigned})


def streaming():
    def heartbeat():
        answer = connect("bob").ask("StreamsGroupHeartbeat", 0, streams_member.join("a"))
        return answer["ErrorCode"], " ".join(status["StatusDetail"] for status in answer["Status"] or [])

    def description():
        return worst(connect("bob").ask("StreamsGroupDescribe", 0, {"GroupIds": ["counting"]}))

    for topic in ("words", "names"):
        tool_of("admin", "topics", "--create", "--topic", topic)
    acls("--add --allow-principal User:bob --consumer --topic words --topic names --group counting")
    same("a stream thread must be allowed to describe its internal topics", NO_TOPIC_RIGHT, heartbeat()[0])
    acls("--add --allow-principal User:bob --operation Describe --topic counting- --resource-pattern-type prefixed")
    acls("--add --allow-principal User:bob --operation Create --topic counting-changelog")
    matches("it is told which of them it may not create", "Unauthorized to CREATE on topics counting-repartition\\.", heartbeat()[1])
    same("and none is created", [], [name for name in visible("admin") if name.startswith("counting-")])
    acls("--add --allow-principal User:bob --operation Create --topic counting-repartition")
    check("with that right they are", eventually(lambda: "missing" not in heartbeat()[1]))
    check("in its name", eventually(lambda: any("User:bob" in line and "counting-changelog" in line and "CreateTopics" in line for line in read("audit.log").splitlines())))
    same("it may describe the group", 0, description())
    acls("--remove --force --allow-principal User:bob --consumer --topic names --group other")
    same("but only while it may describe all topics", NO_TOPIC_RIGHT, description())


def controllers():
    check("the controller serves no stranger", not Caller(node.ports["CONTROLLER"]).is_served())
    same("and no user without the right", NO_CLUSTER_RIGHT, connect("alice", "CONTROLLER").ask("UnregisterBroker", 0, {"BrokerId": 1})["ErrorCode"])
    keys = [int(key) for key in re.findall(r"PRIVATE_API_(?!FAULTS)\w+ = (\d+),", read(os.path.join(ROOT, "proto/private_api.h")))]
    calls = [("CONTROLLER", key) for key in keys] + [("SASL", max(keys))]
    for listener, key in calls:
        caller = connect("alice", listener)
        caller.socket.sendall(struct.pack(">ihhih", 10, key, 0, 7, 0))
        assert caller.is_closed()
    same("each call between nodes is refused for lack of ClusterAction", len(calls), sum(line.get("api") == "between nodes" and not line["allowed"] for line in node.audit()))


def without_controller_listener():
    settings = {"listeners": "SASL://" + node.address("SASL"), "controller.listener.names": None, "controller.quorum.voters": None}
    same("an implied listener has the login of the brokers' own", 0, tool("server", "--check-config", node.config(**settings))[0])
    settings["listener.security.protocol.map"] = "SASL:PLAINTEXT"
    matches("a node that would shut out its own broker says so", "log in at its own controller(?!.*ANONYMOUS)", tool("server", "--check-config", node.config(**settings))[1])


def auditing():
    def has(**members):
        return any(members.items() <= line.items() for line in node.audit())
    check("the audit log has refusals", has(allowed=False, principal="User:alice", api="Produce", operation="Write", resource_type="Topic", resource="orders-eu", address="127.0.0.1"))
    check("and administrative calls", has(allowed=True, principal="User:admin", api="CreateAcls", event="change"), read("audit.log"))
    check("but no allowed produce", not has(allowed=True, api="Produce"))
    odd = 'a"\n{\\'
    produce("bob", odd)
    check("a name cannot forge a line", has(resource=odd))
    acls("--add --allow-principal User:bob --operation Delete --topic scratch")
    before = len(node.audit())
    connect("bob").ask("DeleteRecords", 2, {"Topics": [{"Name": "scratch"}] * 20000})
    check("one request cannot flood it", len(node.audit()) - before < 2000, len(node.audit()) - before)


def restart():
    listed = acls("--list")
    assert node.takes_snapshot(lambda name: tool_of("admin", "topics", "--create", "--topic", name))
    node.stop()
    node.settings.update({"allow.everyone.if.no.acl.found": "true", "audit.log.max.bytes": 4096})
    node.start()
    same("ACLs outlive a restart", listed, acls("--list"))
    tool_of("admin", "topics", "--create", "--topic", "open")
    same("allow.everyone.if.no.acl.found opens only what no ACL covers", [0, NO_TOPIC_RIGHT], [produce("bob", topic) for topic in ("open", "orders")])
    check("a full audit log is renamed", eventually(lambda: os.path.exists("audit.log.1")) and os.path.getsize("audit.log") < 5000)


def lost_authorizer():
    check("a node that enforces ACLs does not warn of them", "ignores them" not in node.log())
    del node.settings["authorizer.class.name"]
    node.start()
    for role in "broker", "controller":
        matches(f"a {role} that has lost its authorizer does", rf"WARN.* has \d+ ACL.s., but this {role} ignores them", node.log())
    node.stop()


def undeleting():
    for verb in ("--create", "--delete"):
        tool_of("admin", "topics", verb, "--topic", "mistake")
    same("a user sees no deleted topic that it may not describe", "No deleted topic is kept.", tool_of("bob", "topic", "deleted")[1].strip())
    for operation, verb, answer in (("Describe", "purge --yes", "needs the Delete permission"),
                                    ("Delete", "undelete", "needs the Create and Delete permissions"),
                                    ("Create", "undelete", "mistake: undeleted")):
        acls(f"--add --allow-principal User:bob --operation {operation} --topic mistake")
        matches(f"with {operation}, too: {answer}", answer, tool_of("bob", "topic", *verb.split(), "mistake")[1])
    acls("--remove --force --topic mistake")
    tool_of("admin", "topics", "--delete", "--topic", "mistake")


def controller_without_authorizer() -> None:
    controller = Node("lax", {"PLAINTEXT": "PLAINTEXT"}, {}).start()
    broker = Node("strict", {"PLAINTEXT": "PLAINTEXT", "SASL": "SASL_PLAINTEXT"}, {
        **AUTHORIZER, "super.users": "User:admin;User:ANONYMOUS", "sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": USERS,
        "process.roles": "broker", "controller.quorum.voters": controller.settings["controller.quorum.voters"]}, node_id=2)
    broker.settings["listeners"] = ",".join(f"{name}://{broker.address(name)}" for name in ("PLAINTEXT", "SASL"))
    broker.start()
    request = {"Topics": [{"Name": "new", "NumPartitions": 1, "ReplicationFactor": 1}], "TimeoutMs": 10000}
    same("a controller without an authorizer applies the rules of the broker that forwards", [NO_TOPIC_RIGHT, 0],
         [worst(logged_in(broker.ports["SASL"], user, "x").ask("CreateTopics", 7, request)) for user in ("alice", "admin")])
    broker.stop()
    controller.stop()


for part in (patterns, undeleting, consuming, subscribing_by_regex, streaming, controllers, without_controller_listener, auditing, restart):
    part()
node.stop()
lost_authorizer()
controller_without_authorizer()
finish()
