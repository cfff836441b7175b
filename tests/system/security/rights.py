#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Every served API at every version, asked without the right.

The list of APIs is handlers.def, and each request is made from its schema.
With --kafka, the same questions go to Apache Kafka, and the answers must be the same.
"""
import os
import re
import sys
import uuid

import wire_cases
from apache_kafka import require_kafka
from caller import Closed, logged_in
from node_process import Node
from rig import AUTHORIZER, check, eventually, finish, jaas, same
from wire_peer import APIS, ROOT, SCHEMA, error_codes

DENIED = {"TOPIC": 29, "GROUP": 30, "CLUSTER": 31, "TRANSACTIONAL_ID": 53, "USER": 65}
LISTS = {"ListGroups": "Groups", "ListTransactions": "TransactionStates", "DescribeDelegationToken": "Tokens"}  # they are just empty
ANY_ACL = {"ResourceTypeFilter": 1, "ResourceNameFilter": None, "PatternTypeFilter": 1, "PrincipalFilter": None, "HostFilter": None, "Operation": 1, "PermissionType": 1}
NUMBERS = {"Acks": -1, "TimeoutMs": 10000, "timeoutMs": 10000, "ReplicaId": -1, "NumPartitions": 1, "ReplicationFactor": 1, "Count": 2, "ResourceType": 2, "AcknowledgeTypes": 1,
           "TransactionTimeoutMs": 60000, "SessionTimeoutMs": 30000, "RebalanceTimeoutMs": 30000, "MaxBytes": 1000, "PartitionMaxBytes": 1000}
CHANGES = {
    "Produce": {"TransactionalId": None}, "Fetch": {"ForgottenTopicsData": []}, "DescribeAcls": ANY_ACL, "DeleteAcls": {"Filters": [ANY_ACL]},
    "CreateAcls": {"Creations": [{"ResourceType": 2, "ResourceName": "*", "Principal": "User:nobody", "Host": "*", "Operation": 2, "PermissionType": 3}]},
    "DescribeDelegationToken": {"Owners": None}, "ListTransactions": {"StateFilters": [], "ProducerIdFilters": [], "TransactionalIdPattern": None},
    "CreateDelegationToken": {"OwnerPrincipalType": "User", "OwnerPrincipalName": "admin", "Renewers": [], "MaxLifetimeMs": -1},
    "SyncGroup": {"ProtocolType": "consumer", "ProtocolName": "range"}, "AlterUserScramCredentials": {"Deletions": []},
    "DescribeUserScramCredentials": {"Users": []}, "ListPartitionReassignments": {"Topics": None},
    "ListGroups": {"StatesFilter": [], "TypesFilter": []}, "DescribeTopicPartitions": {"Cursor": None}, "ListConfigResources": {"ResourceTypes": [2]},
}
# Every user may ask for a token of its own, and before version 3 there are no others.
FIRST_VERSION = {"CreateDelegationToken": 3}


def fill(struct, version, names):
    return {field.name: [fill_one(field, version, names)] if field.is_array else fill_one(field, version, names)
            for field in struct.fields if version in field.present and field.tag is None}


def fill_one(field, version, names):
    if field.struct:
        return fill(field.struct, version, names)
    if field.type == "string":
        return None if field.default is None and not field.is_array and field.name not in ("Name", "TransactionalId", "GroupId") else names["name"]
    if field.type in ("uuid", "records"):
        return names["id"] if field.type == "uuid" else wire_cases.batch()
    return NUMBERS.get(field.name, 0 if field.is_array else field.default)


def request_of(api, version, names):
    """The topic, the group and the transactional id have one name."""
    request = fill(SCHEMA[api + "Request"], version, names)
    request.update({key: value for key, value in CHANGES.get(api, {}).items() if key in request})
    for topic in request.get("Topics", []) if api in ("Metadata", "DeleteTopics", "CreateTopics") else []:
        topic.update({key: value for key, value in (("TopicId", uuid.UUID(int=0)), ("Assignments", []), ("Configs", [])) if key in topic})
    return request


def goes_by_id(request):
    return uuid.UUID in [type(value) for value in leaves(request) if value != uuid.UUID(int=0)]


def leaves(value):
    for inner in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from leaves(inner)
    if not isinstance(value, (dict, list)):
        yield value


def without_names(value, names):
    if isinstance(value, dict):
        return {key: without_names(inner, names) for key, inner in value.items() if key not in ("Brokers", "ClusterId")}
    if isinstance(value, list):
        return [without_names(inner, names) for inner in value]
    return "ID" if value == names["id"] else value.replace(names["name"], "NAME") if isinstance(value, str) else value


def served_apis():
    """(name, versions, operation, resource) of those that need a right."""
    with open(os.path.join(ROOT, "broker/handlers/handlers.def"), encoding="utf-8") as file:
        rows = re.findall(r"^HANDLER\(API_(\w+), (\d+), (\d+), \w+, ACL_(\w+), ACL_(\w+), (?:WHOLE|EACH)\)", file.read(), re.M)
    names = {name.upper(): name for name in APIS.values()}
    for key, first, last, operation, resource in rows:
        api = names[key.replace("_", "")]
        yield api, range(FIRST_VERSION.get(api, int(first)), int(last) + 1), operation, resource


class Guarded:
    """A node with a topic, a group and a transactional id that only admin may use."""

    def __init__(self, name, **server):
        users = jaas("Plain", username="admin", password="x", user_admin="x", user_nobody="x", user_viewer="x", user_sharer="x")
        self.node = Node(name, {"SASL": "SASL_PLAINTEXT", "CONTROLLER": "SASL_PLAINTEXT"}, {
            **AUTHORIZER, "super.users": "User:admin", "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "sasl.mechanism.controller.protocol": "PLAIN", "listener.name.sasl.plain.sasl.jaas.config": users,
            "listener.name.controller.plain.sasl.jaas.config": users, "delegation.token.secret.key": "x"}, **server).start()
        admin = self.connect("admin")
        topic = admin.ask("CreateTopics", 7, request_of("CreateTopics", 7, {"name": "secret", "id": None}))["Topics"][0]
        self.real, self.unreal = {"name": "secret", "id": topic["TopicId"]}, {"name": "unreal", "id": wire_cases.UNKNOWN_ID}
        admin.ask("FindCoordinator", 3, {"Key": "secret", "KeyType": 0})
        admin.ask("FindCoordinator", 3, {"Key": "secret", "KeyType": 1})
        for api, version in (("Produce", 9), ("OffsetCommit", 2), ("InitProducerId", 2), ("CreateDelegationToken", 3)):
            assert eventually(lambda a=api, v=version: not any(code for _, code in error_codes(admin.ask(a, v, request_of(a, v, self.real))))), api
        views = [{"ResourceType": kind, "ResourceName": "kafka-cluster" if kind == 4 else "*", "Principal": "User:viewer", "Host": "*", "Operation": 8, "PermissionType": 3}
                 for kind in (2, 3, 4, 5)]
        any_group = {**views[1], "Principal": "User:sharer", "Operation": 2}
        admin.ask("CreateAcls", 3, {"Creations": [any_group, *views]})
        assert eventually(lambda: self.connect("viewer").ask("ListTransactions", 0, {})["TransactionStates"])
        self.versions = {APIS.get(each["ApiKey"]): range(each["MinVersion"], each["MaxVersion"] + 1) for each in admin.ask("ApiVersions", 0, {})["ApiKeys"]}

    def connect(self, user):
        return logged_in(self.node.ports["SASL"], user, "x")

    def answer(self, user, api, version, names, **changes):
        try:
            return without_names(self.connect(user).ask(api, version, {**request_of(api, version, names), **changes}), names)
        except Closed:
            return "closed"

    def state(self):
        return [self.answer("admin", *question, self.real, **changes) for *question, changes in (
            ("Metadata", 12, {"Topics": None}), ("ListOffsets", 7, {"Topics": [{"Name": "secret", "Partitions": [{"Timestamp": -1}, ]}]}),
            ("OffsetFetch", 7, {}), ("DescribeAcls", 3, {}), ("ListTransactions", 0, {}), ("ListGroups", 4, {}), ("DescribeDelegationToken", 3, {}))]


def share_topic_answers(cluster):
    """{API: answer} for a user who may do everything with groups, and nothing with topics."""
    admin, sharer, names = cluster.connect("admin"), cluster.connect("sharer"), {**cluster.real, "name": "sharing"}
    topic = {"TopicName": "secret", "Partitions": [{"PartitionIndex": 0, "StartOffset": 0}]}
    joins = {"GroupId": "sharing", "MemberId": "m", "MemberEpoch": 0, "SubscribedTopicNames": ["secret"]}
    session = {"GroupId": "sharing", "MemberId": "m", "Topics": [{"TopicId": names["id"], "Partitions": [{"PartitionIndex": 0}]}]}
    admin.ask("FindCoordinator", 6, {"KeyType": 2, "CoordinatorKeys": ["sharing:AAAAAAAAAAAAAAAAAAAAAA:0"]})
    assert eventually(lambda: admin.ask("AlterShareGroupOffsets", 0, {"GroupId": "sharing", "Topics": [topic]})["ErrorCode"] == 0)
    answers = {api: sharer.ask(api, version, request) for api, version, request in (
        ("ShareGroupHeartbeat", 1, joins),
        ("ShareFetch", 2, {**session, "ShareSessionEpoch": 0, "MaxRecords": 1, "BatchSize": 1}),
        ("ShareAcknowledge", 2, {**request_of("ShareAcknowledge", 2, names), "MemberId": "m", "ShareSessionEpoch": 1}),
        ("DescribeShareGroupOffsets", 1, {"Groups": [{"GroupId": "sharing", "Topics": [{"TopicName": "secret", "Partitions": [0]}]}]}),
        ("AlterShareGroupOffsets", 0, {"GroupId": "sharing", "Topics": [topic]}),
        ("DeleteShareGroupOffsets", 0, {"GroupId": "sharing", "Topics": [{"TopicName": "secret"}]}))}
    answers["all offsets"] = sharer.ask("DescribeShareGroupOffsets", 1, {"Groups": [{"GroupId": "sharing", "Topics": None}]})
    beat = dict(joins)

    def is_assigned():
        answer = admin.ask("ShareGroupHeartbeat", 1, beat)
        beat["MemberEpoch"] = answer["MemberEpoch"]
        return answer["Assignment"] and answer["Assignment"]["TopicPartitions"]
    assert eventually(is_assigned)
    answers["ShareGroupDescribe"] = sharer.ask("ShareGroupDescribe", 1, {"GroupIds": ["sharing"]})
    return {api: without_messages(without_names(answer, names)) for api, answer in answers.items()}


def check_share_topics(ours, theirs):
    found, expected = share_topic_answers(ours), theirs and share_topic_answers(theirs)
    if theirs:  # Kafka tells the id, and so that the topic exists
        expected["AlterShareGroupOffsets"]["Responses"][0]["TopicId"] = uuid.UUID(int=0)
    for api, answer in found.items():
        if theirs:
            same(f"{api} answers a user without the topic's right as Kafka does", expected[api], answer)
        elif api == "all offsets":
            same("all offsets of a share group leave out a topic that the user may not describe", [], answer["Groups"][0]["Topics"])
        else:
            same(f"{api} refuses a user without the topic's right", {DENIED["TOPIC"]}, {code for _, code in error_codes(answer)} - {0})


def expected_code(api, version, resource):
    if api == "AddPartitionsToTxn" and version >= 4:  # only brokers send these
        return DENIED["CLUSTER"]
    return DENIED[resource]


def check_refusal(cluster, user, api, versions, resource):
    wrong = []
    for version in versions:
        answer = cluster.answer(user, api, version, cluster.real)
        listed = "Results" if api == "DescribeLogDirs" and version < 3 else LISTS.get(api)
        is_refused = answer[listed] == [] if listed else {code for _, code in error_codes(answer)} - {0} == {expected_code(api, version, resource)}
        # An id cannot be guessed, so as in Kafka its holder may learn that it exists.
        is_silent = user == "viewer" or goes_by_id(request_of(api, version, cluster.real)) or answer == cluster.answer(user, api, version, cluster.unreal)
        if not is_refused or not is_silent or "secret" in str(answer):
            wrong.append(f"version {version}: {answer}\n  and for what does not exist: {cluster.answer(user, api, version, cluster.unreal)}")
    check(f"{api} refuses {user}" + (", who learns nothing" if user == "nobody" else ""), not wrong, "\n".join(wrong))


def without_messages(value):
    if isinstance(value, dict):
        return {key: without_messages(inner) for key, inner in value.items() if not key.endswith("ErrorMessage")}
    return [without_messages(inner) for inner in value] if isinstance(value, list) else value


def compare(ours, theirs, user, api, versions):
    wrong = []
    for version in set(versions) & set(theirs.versions.get(api, ())):
        for kind in ("real", "unreal"):
            mine, other = (without_messages(each.answer(user, api, version, getattr(each, kind))) for each in (ours, theirs))
            if mine != other:
                wrong.append(f"version {version}, {kind}:\n  here:  {mine}\n  Kafka: {other}")
    check(f"{api} answers {user} as Kafka does", not wrong, "\n".join(wrong[:1] + wrong[1:][-1:]))


KAFKA = require_kafka() if "--kafka" in sys.argv else None
skiff = Guarded("skiff")
kafka = Guarded("kafka", server=KAFKA) if KAFKA else None
before = skiff.state()
for name, its_versions, its_operation, its_resource in served_apis():
    # The viewer may describe everything, and do nothing else.
    for who in ("nobody",) if its_operation == "DESCRIBE" else ("nobody", "viewer"):
        if kafka:
            compare(skiff, kafka, who, name, its_versions)
        else:
            check_refusal(skiff, who, name, its_versions, its_resource)
same("Metadata of all topics has none", [], skiff.answer("nobody", "Metadata", 12, skiff.real, Topics=None)["Topics"])
same("nothing has changed", before, skiff.state())
check_share_topics(skiff, kafka)
skiff.node.stop()
finish()
