"""Actions on topics, configs and ACLs."""

from client import GROUP_RESOURCE
from symbols import GROUPS, SPACE, TOPICS, TRANSACTIONAL_IDS, USER
from world import World

from broker import Message

TOPIC_RESOURCE = 2
SET, DELETE, APPEND, SUBTRACT = range(4)
CONFIGS = {
    TOPIC_RESOURCE: {
        "cleanup.policy": ("compact", "delete", "compact,delete"),
        "compression.type": ("gzip", "uncompressed", "producer"),
        "max.message.bytes": ("200", "100000"),
        "message.timestamp.type": ("CreateTime", "LogAppendTime"),
        "message.timestamp.before.max.ms": ("60000", "86400000"),
        "min.insync.replicas": ("1", "2"),
        "min.compaction.lag.ms": ("0", "90000000"),
        "max.compaction.lag.ms": ("80000000", "99000000"),
        "retention.ms": ("-1", "86400000"),
        "leader.replication.throttled.replicas": ("0:1", "0:1,1:1", "*"),
    },
    GROUP_RESOURCE: {
        "consumer.heartbeat.interval.ms": ("6000", "15000"),
        "consumer.session.timeout.ms": ("50000", "60000"),
        "share.auto.offset.reset": ("earliest", "latest", "by_duration:PT9H"),
        "share.heartbeat.interval.ms": ("7000",),
        "share.isolation.level": ("read_committed", "read_uncommitted"),
        "share.record.lock.duration.ms": ("40000",),
        "share.renew.acknowledge.enable": ("true", "false"),
        "streams.heartbeat.interval.ms": ("8000",),
        "streams.num.standby.replicas": ("0", "1"),
    },
}
ACL_RESOURCES = {2: TOPICS, 3: GROUPS, 4: ["kafka-cluster"], 5: TRANSACTIONAL_IDS}
ANY, MATCH, LITERAL, PREFIXED = 1, 2, 3, 4
DENY, ALLOW = 2, 3
ALL, READ, WRITE, DESCRIBE = 2, 3, 4, 8


# ---- topics ----


def first_topics(w: World) -> None:
    topics = [{"Name": name, "NumPartitions": w.pick(1, 1, 2, 3), "ReplicationFactor": 1} for name in TOPICS[: w.pick(1, 1, 2)]]
    w.send("CreateTopics", 4, Topics=topics)


def create_topics(w: World) -> None:
    def topic(name: str) -> Message:
        layout = {"NumPartitions": w.mostly(w.pick(-1, 1, 2), 0), "ReplicationFactor": w.mostly(w.pick(-1, 1), 0, 2)}
        if w.chance(0.2):
            assignment = {"PartitionIndex": w.mostly(0, 1), "BrokerIds": w.mostly([0], [7], [0, 0], [])}
            layout = {"NumPartitions": w.mostly(-1, 1), "ReplicationFactor": -1, "Assignments": [assignment]}
        return {"Name": w.mostly(name, name + "!"), **layout, "Configs": w.pick([], configs(w, TOPIC_RESOURCE))}

    w.send("CreateTopics", Topics=[topic(name) for name in w.some(TOPICS)], ValidateOnly=w.chance(0.15))


def delete_topics(w: World) -> None:
    version, name = w.version("DeleteTopics"), w.topic()
    names = {"Topics": [w.topic_key(name, w.chance(0.5))]} if version >= 6 else {"TopicNames": [name]}
    w.send("DeleteTopics", version, TimeoutMs=10000, **names)
    if name not in w.topics:
        w.ends.update({key: 0 for key in w.ends if key[0] == name})
        if w.chance(0.7):
            w.send("CreateTopics", 4, Topics=[{"Name": name, "NumPartitions": w.pick(1, 2), "ReplicationFactor": 1}])


def create_partitions(w: World) -> None:
    name = w.topic()
    assignments = w.pick(None, [{"BrokerIds": w.mostly([0], [7], [0, 0])}])
    topic = {"Name": name, "Count": w.partition_count(name) + w.mostly(1, 0, -1, 2), "Assignments": assignments}
    w.send("CreatePartitions", Topics=[topic], TimeoutMs=10000, ValidateOnly=w.chance(0.15))


def metadata(w: World) -> None:
    version = w.version("Metadata")
    is_by_id = w.chance(0.3) and version >= 12
    w.send(
        "Metadata",
        version,
        Topics=[{"Name": None, **w.topic_key(name, is_by_id)} for name in w.topic_names()],
        AllowAutoTopicCreation=w.chance(0.3),
        IncludeClusterAuthorizedOperations=w.chance(0.5),
        IncludeTopicAuthorizedOperations=w.chance(0.5),
    )


def describe_partitions(w: World) -> None:
    body = {"Topics": [{"Name": name} for name in w.topic_names()], "ResponsePartitionLimit": w.pick(1, 2, 100)}
    if cursor := w.send("DescribeTopicPartitions", **body).get("NextCursor"):
        w.send("DescribeTopicPartitions", **body, Cursor=cursor)


def describe_cluster(w: World) -> None:
    w.send("DescribeCluster", IncludeClusterAuthorizedOperations=w.chance(0.8))


def find_coordinator(w: World) -> None:
    version = w.version("FindCoordinator")
    key_type = w.pick(0, min(version, 1))
    keys = w.some(TRANSACTIONAL_IDS if key_type else GROUPS)
    w.send("FindCoordinator", version, KeyType=key_type, Key=keys[0], CoordinatorKeys=keys)


# ---- configs ----


def configs(w: World, resource_type: int) -> list[Message]:
    known = CONFIGS[resource_type]
    return [
        {"Name": w.mostly(name, name + ".x"), "Value": w.mostly(w.pick(*known[name]), "nonsense", "-5", None)}
        for name in w.some(list(known))
    ]


def resource(w: World) -> Message:
    topic = (TOPIC_RESOURCE, w.topic())
    resource_type, name = w.pick(topic, topic, (GROUP_RESOURCE, w.group()))
    return {"ResourceType": resource_type, "ResourceName": name}


def alter_configs(w: World) -> None:
    target = resource(w)
    changes = configs(w, target["ResourceType"])
    api = "AlterConfigs" if w.chance(0.25) else "IncrementalAlterConfigs"
    if api == "IncrementalAlterConfigs":
        for change in changes:
            is_list = change["Name"].endswith(("policy", "throttled.replicas"))
            change["ConfigOperation"] = w.pick(SET, DELETE, APPEND, SUBTRACT) if is_list else w.mostly(w.pick(SET, SET, DELETE), APPEND)
    w.send(api, Resources=[{**target, "Configs": changes}], ValidateOnly=w.chance(0.1))


def describe_configs(w: World) -> None:
    target = resource(w)
    keys = None if w.chance(0.1) else list(CONFIGS[target["ResourceType"]])
    w.send("DescribeConfigs", Resources=[{**target, "ConfigurationKeys": keys}], IncludeSynonyms=w.chance(0.3))


def list_config_resources(w: World) -> None:
    w.send("ListConfigResources", ResourceTypes=w.some(list(CONFIGS)))


# ---- ACLs ----
# Each ACL and each filter names the sequence's user or its name space, so that it cannot touch another sequence.


def acl(resource_type: int, name: str, operation: int, permission: int = ALLOW) -> Message:
    return {
        "ResourceType": resource_type,
        "ResourceName": name,
        "ResourcePatternType": PREFIXED if name == SPACE else LITERAL,
        "Principal": USER,
        "Host": "*",
        "Operation": operation,
        "PermissionType": permission,
    }


def first_acls(w: World) -> None:
    w.send("CreateAcls", Creations=[acl(kind, SPACE, w.pick(ALL, ALL, ALL, READ, WRITE, DESCRIBE)) for kind in (2, 3, 5)])


def create_acls(w: World) -> None:
    def creation() -> Message:
        kind = w.pick(2, 2, 2, 3, 4, 5)
        name = ACL_RESOURCES[kind][0] if kind == 4 else w.pick(*ACL_RESOURCES[kind][:2], SPACE, "*")
        entry = acl(kind, w.mostly(name, ""), w.pick(ALL, READ, DESCRIBE, w.pick(*range(ALL, 13)), w.pick(*range(ALL, 13))))
        entry.update(PermissionType=w.pick(ALLOW, DENY), Host=w.pick("*", "*", "127.0.0.1", "127.0.0.9"))
        allows_idempotence = kind == TOPIC_RESOURCE and entry["Operation"] in (ALL, WRITE)  # also to the users of other sequences
        return {**entry, "Principal": "User:*"} if w.chance(0.3) and name == SPACE and not allows_idempotence else entry

    w.send("CreateAcls", Creations=[creation() for _ in range(w.pick(1, 2, 3))])


def acl_filter(w: World) -> Message:
    kind = w.pick(*ACL_RESOURCES)
    name, pattern_type = w.pick(None, None, SPACE, "*", ACL_RESOURCES[kind][0]), w.pick(ANY, MATCH, LITERAL, PREFIXED)
    return {
        "ResourceTypeFilter": w.pick(ANY, kind),
        "ResourceNameFilter": name,
        "PatternTypeFilter": pattern_type,
        "PrincipalFilter": w.pick(USER, None, "User:*") if name == SPACE and pattern_type != MATCH else USER,
        "HostFilter": w.pick(None, None, "*", "127.0.0.1"),
        "Operation": w.pick(ANY, ANY, ALL, READ),
        "PermissionType": w.pick(ANY, ANY, ALLOW, DENY),
    }


def describe_acls(w: World) -> None:
    w.send("DescribeAcls", **acl_filter(w))


def delete_acls(w: World) -> None:
    w.send("DeleteAcls", Filters=[acl_filter(w) for _ in range(w.pick(1, 2))])
