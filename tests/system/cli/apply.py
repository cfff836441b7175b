#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""skiff export, plan and apply, on a secured node."""

import json
import os
import re

import secured_node
from rig import certificate, check, finish, matches, same, write
from secured_node import User

node = secured_node.start(more_protocols={"SSL": "SSL"}, **{"schema.registry.listener": None, "ssl.client.auth": "requested"})
admin = User(node)
FILE = """\
# The shop.
topics:
  - name: orders
    partitions: 3
    config: &kept {retention.ms: 30d, cleanup.policy: [compact, delete], preallocate: FALSE}
  - {name: "007", minPartitions: 2, replicationFactor: 1, config: {<<: *kept, retention.ms: 1h}}
users:
  - {name: billing, passwordFile: billing}
  - {name: "ann \\e[2J", passwordEnv: ANN, mechanisms: SCRAM-SHA-512}
acls:
  - {principal: "User:billing", topic: ord, prefixed: true, operations: [Read, describe_configs]}
  - {principal: "User:*", group: "*", host: 10.0.0.1, deny: true, operations: All}
  - {principal: "User:billing", cluster: true, operations: [Describe]}
quotas:
  - {user: billing, defaultClientId: true, config: {producer_byte_rate: 10MB, request_percentage: 12.5}}
  - {ip: "0:0::1", config: {connection_creation_rate: 100}}
"""


def run(verb, text, *options, user=admin):
    return user.run(verb, write("cluster.yaml", text), *options, ANN="iterations=1,a b").said


def export():
    return admin.run("export").stdout


def can_log_in(password):
    return User(node, "billing", password, "SCRAM-SHA-256").run("topics", "--list").stdout == b"orders\n"


def test_apply():
    write("billing", "\ufefffirst, secret\r\n")
    empty = export()
    planned = run("plan", FILE)
    matches(
        "plan lists the changes", r"^0 \+ topic 007: partitions 2.*retention.ms 1h\n.*\n10 to create, 0 to change, 0 to delete", planned
    )
    same("and makes none", empty, export())
    same("apply makes those", planned.splitlines()[:-1], run("apply", FILE).splitlines()[: planned.count("\n") - 1])
    check("names cannot control the terminal", "\x1b" not in planned, planned)
    check("the user and its ACL work", can_log_in("first, secret"))
    same("a second apply changes nothing", "0 No changes.\n", run("apply", FILE))
    same("nor does the file from Windows", "0 No changes.\n", run("apply", FILE.replace("\n", "\r\n").encode("utf-16"), "--prune"))
    write("billing", "second")
    changed = FILE.replace("partitions: 3", "partitions: 4").replace("30d", "2w")
    matches(
        "a drift fails a check",
        r"^1 ~ topic orders: retention.ms 30d -> 14d\n~ user billing: new password",
        run("plan", changed, "--check"),
    )
    matches("changes are applied", "partitions 3 -> 4\n0 created, 3 changed", run("apply", changed))
    same("only the new password works", (False, True), (can_log_in("first, secret"), can_log_in("second")))


def test_export():
    exported = export()
    same("an export is the cluster", "0 No changes.\n", run("plan", exported, "--prune"))
    same("so is its JSON", "0 No changes.\n", run("plan", admin.run("export", "--json").stdout, "--prune"))
    matches("it is written for people", r'(?s)^topics:\n  - name: "007"\n.*retention.ms: 1h\n.*producer_byte_rate: 10M', exported.decode())
    other = secured_node.start("other", **{"schema.registry.listener": None})
    matches("it has no passwords", "^1 .*billing does not exist, so it needs passwordFile", run("apply", exported, user=User(other)))
    rest = admin.run("export", "--only", "topics,acls,quotas").stdout
    run("apply", rest, user=User(other))
    same("all else reaches another cluster", rest, User(other).run("export", "--only", "topics,acls,quotas").stdout)
    other.stop()


def test_mistakes():
    before = export()
    new = "topics:\n  - name: new\n"
    for text, said in (
        ("", "has no topics, users, acls or quotas"),
        ("topics:\n", "has no topics"),
        ("topcis: []", r":1: .*did you mean topics\?"),
        (new + "\tpartitions: 2", ":3: .*indent with spaces"),
        (new + "    partitions: 2\n    partitions: 3", ":4: partitions is given twice"),
        (new + "  - name: new", "topic new is also on line"),
        (new + "---\n" + new, ":4: a second document"),
        (new + "  - {name: orders, partitions: 1}", ":3: topic orders has 4 partitions and cannot shrink"),
        (new + "  - {name: orders, replicationFactor: 2}", "has 1 of 2 replicas"),
        (new + "  - {name: orders, config: {retention.ms: soon}}", ":3: topic orders: .*soon"),
        (new + "  - {name: a/b}", ":3: topic a/b: "),
        (new + "users: [{name: bob, password: x}]", "holds no password"),
        (new + "users: [{name: bob, passwordEnv: UNSET}]", r"\$UNSET must hold a password"),
        (new + "acls: [{principal: 'User:a', topic: t, host: , operations: Read}]", "host has no value"),
        (new + "acls: [{principal: 'User:a', group: g, operations: Write}]", "operations on a group are All, Read"),
        (new + "quotas: [{user: a, config: {speed: 1}}]", ":3: quota user a: .*speed"),
        (new + "acls: [{principal: 'User:a', topic: !env TOPIC, operations: Read}]", ":3: the tag !env has no meaning"),
        (new + "users: !!set {a}", ":3: the tag !!set has no meaning"),
        (new + "keep: {topic: a}", r":3: .*did you mean topics\?"),
        (r'{"users": [{"name": "\ud83d"}]}', "invalid Unicode"),
        ("topics: " + "[" * 100_000, "more than 16 deep"),
        ("topics: [&t {name: t, config: {k: [&w " + "x" * 19 + ", *w" * 199 + "]}}" + ", *t" * 5000 + "]", ":1: with its aliases.*16 MiB"),
        ("topics: &a [*a]", r"\*a has no &a above it"),
    ):
        matches(f"refused: {said}", "^1 .*" + said, run("apply", text, "--prune", "--yes"))
    same("and none has changed anything", before, export())
    denial = "acls: [{principal: 'User:a', topic: 'pay*', deny: true, operations: Read}]"
    matches("a star that is no wildcard is pointed out", r":1: the star in pay\* .*prefixed: true", run("plan", denial))
    matches("so is an ACL that matches nobody", ":1: .*has no effect.*User:", run("plan", denial.replace("User", "user")))
    matches("and such a quota", ":1: .*no wildcard", run("plan", "quotas: [{clientId: '*', config: {producer_byte_rate: 1MB}}]"))
    billing = User(node, "billing", "second", "SCRAM-SHA-256")
    matches("a user's rights apply", "^1 .*topic new: .*nothing was changed", run("apply", new, user=billing))
    matches(
        "passwords are compared only for who may set them",
        "counts as changed",
        run("plan", "users: [{name: billing, passwordFile: billing}]", user=billing),
    )


def test_prune():
    admin.lines("topics", "--create", "--topic", "_schemas")
    run("apply", "users: [{name: operator, passwordEnv: ANN}]")
    file = "topics: [{name: orders, config: {retention.ms: 14d}}]\nusers: []\nquotas: []\n"
    before = export()
    matches(
        "nothing is deleted without --prune", "^0 Not in the file, and kept without --prune: topic 007, .*No changes", run("apply", file)
    )
    matches("nor without --yes", "^1 .*This will delete topic 007, cleanup.policy of topic orders.*--yes", run("apply", file, "--prune"))
    same("so all is still there", before, export())
    run("apply", file, "--prune", "--yes")
    left = json.loads(admin.run("export", "--json").stdout)
    same("--prune deletes", ([{"retention.ms": "1209600000"}], []), ([topic["config"] for topic in left["topics"]], left["quotas"]))
    same("but no super user", ["operator"], [user["name"] for user in left["users"]])
    same("no internal topic", ["_schemas", "orders"], admin.lines("topics", "--list"))
    same("and no section that the file lacks", 3, len(left["acls"]))
    matches("an empty list is one", "4 deleted", run("apply", "acls: []", "--prune", "--yes"))


def test_syntax():
    merged = "topics:\n- &a {name: a, partitions: 2}\n- &b {name: b, partitions: 3, replicationFactor: 1}\n- {<<: [*a, *b], name: !!str 1}"
    matches("of merged mappings the first counts", "topic 1: partitions 2, replication factor 1", run("plan", merged))
    name = '"\U0001f600 \\ud83d\\ude00'
    acl = {"principal": "User:" + name, "topic": "t", "operations": "Read"}
    matches("JSON may escape a character as two surrogates", re.escape(name), run("plan", json.dumps({"acls": [acl]})))


def test_keep():
    theirs = """
topics: [{name: b-log}, {name: stray}]
users: [{name: b-app, passwordEnv: ANN}]
acls: [{principal: "User:b-app", topic: t, operations: Read}, {principal: "User:x", topic: b-log, operations: Read}]
quotas: [{clientId: b-app, config: {producer_byte_rate: 1MB}}]
"""
    run("apply", theirs)
    empty = "topics: [{name: orders, config: {retention.ms: 14d}}]\nusers: []\nacls: []\nquotas: []\n"
    matches("all that is not in the file would go", "6 to delete", run("plan", empty, "--prune"))
    matches("a list needs its brackets", "^1 .*can match no topic", run("plan", empty + "keep:\n  topics: b-log, stray", "--prune"))
    matches("a pattern that keeps nothing is named", "'b-.*' under keep matches no", run("plan", empty + "keep: {users: b-.*}", "--prune"))
    keep = "keep: {topics: b-*, users: [b-*], acls: ['User:b-*', b-*], quotas: [b-*]}"
    matches("but not what others manage", "^0 - topic stray.*\n0 created, 0 changed, 1 d", run("apply", empty + keep, "--prune", "-y"))
    run("apply", empty, "--prune", "--yes")


def test_own_rights():
    rights = """
users: [{name: deploy, passwordEnv: ANN}]
acls:
  - {principal: "User:deploy", cluster: true, operations: All}
  - {principal: "User:deploy", group: g, operations: Read, deny: true}
  - {principal: "User:*", topic: "*", operations: [DescribeConfigs, Describe, Write]}
  - {principal: "User:*", cluster: true, operations: Describe}
  - {principal: "User:ops", cluster: true, operations: Alter}
  - {principal: "User:CN=pipeline", cluster: true, operations: All}
"""
    run("apply", rights)
    certificate("pipeline", "/CN=pipeline", "ca")
    keys = {"ssl.keystore.type": "PEM", "ssl.keystore.location": os.path.abspath("pipeline.pem")}
    pipeline = User(node, **keys, **{"security.protocol": "SSL", "bootstrap.servers": node.address("SSL")})
    planned = run("plan", "acls: []", "--prune", user=pipeline)
    matches("with a certificate, any administrator may be the caller", "CN=pipeline .* may be you", planned)
    deploy = User(node, "deploy", "iterations=1,a b", "SCRAM-SHA-256")
    file = "topics: [{name: orders, config: {retention.ms: 14d}}]\nusers: [{name: deploy, mechanisms: SCRAM-SHA-512}]\nacls: []"
    matches("--prune says what it spares", "^0 .*5 deleted.*it is your own", run("apply", file, "--prune", "--yes", user=deploy))
    left = [(acl["principal"], acl["operations"]) for acl in json.loads(admin.run("export", "--json").stdout)["acls"]]
    same("these are the rights that it needs", [("User:*", ["Describe", "DescribeConfigs"]), ("User:deploy", ["All"])], left)
    matches("so it can run again", "^0 No changes", run("plan", file, "--prune", "--check", user=deploy))
    run("apply", "acls: [{principal: 'User:deploy', topic: orders, operations: Read}]", "--prune", "--yes")
    matches("an export is whole, or says which rights it needs", "^1 skiff export: .*need DescribeConfigs", deploy.run("export").said)


def test_many():
    file = "topics:\n" + "".join(f"  - {{name: t{i}, config: {{retention.ms: {i + 1}d}}}}\n" for i in range(230))
    matches("many topics take several requests", "230 created", run("apply", file))
    same("and are all found again", [], admin.objects("plan", "cluster.yaml"))


for test in (test_apply, test_export, test_mistakes, test_prune, test_syntax, test_keep, test_own_rights, test_many):
    test()
node.stop()
finish()
