#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""How the console reaches brokers and registries for a user, and what nobody else gains by asking in the same way."""

import contextlib
import shutil

from caller import logged_in, tls_context
from rig import check, eventually, finish, jaas, matches, same, write
from secured import Visitor, act_as, secured_cluster, status_at_registry

cluster = secured_cluster(1)
[node] = cluster.nodes
usual = dict(node.settings)


@contextlib.contextmanager
def running(settings):
    node.settings = {**usual, **settings}
    shutil.rmtree(node.settings["log.dirs"], ignore_errors=True)
    cluster.start()
    yield
    node.stop()


def visit(user, password=None, at=node):
    visitor = Visitor(at)
    assert eventually(lambda: visitor.log_in(user, password) == 200)
    return visitor


def creates(visitor, topic):
    return visitor.ask("/commands/topic/create?name=" + topic, {})[0]


def between_brokers(user):
    entry = jaas("Plain", username=user, password="x", user_other="x", user_viewer="viewer-secret")
    return {"listener.name.broker.plain.sasl.jaas.config": entry}


def single_node():
    implied = {
        **dict.fromkeys(("controller.quorum.voters", "controller.listener.names", "process.roles")),
        "listeners": f"BROKER://{node.address('BROKER')},CLIENT://{node.address('CLIENT')}",
        "listener.security.protocol.map": "BROKER:SASL_SSL,CLIENT:SASL_SSL",
    }
    cases = {
        "has no rights": between_brokers("other"),
        "is unknown, also to the controller": {**between_brokers("nobody"), **implied},
        "is anonymous": {"listener.security.protocol.map": "BROKER:PLAINTEXT,CLIENT:SASL_SSL,CONTROLLER:SASL_SSL"},
    }
    for name, settings in cases.items():
        with running(settings):
            admin = visit("admin")
            same(f"a single node serves its users if the inter-broker user {name}", 200, creates(admin, "t"))
            same("with their own rights", 403, creates(visit("viewer"), "u"))
            same("and with records", [200, 200], [admin.ask("/topics/t/records", body)[0] for body in (b"x", None)])
            same("and lists its connections, which have passed no gate", 200, admin.ask("/commands/cluster/connections")[0])
            same("and checks all of the cluster", [], admin.ask("/cluster")[1]["not_checked"])


def other_node():
    pair = secured_cluster(2, between_brokers("other"))
    for each in pair.nodes:
        shutil.rmtree(each.settings["log.dirs"], ignore_errors=True)
    pair.start().run("topics", "--create", "--topic", "far", "--replica-assignment", "1")
    admin = visit("admin", at=pair.nodes[0])
    check("the first node knows the topic", eventually(lambda: admin.ask("/topics/far")[0] != 404))
    said = str(admin.ask("/topics/far/records", b"x"))
    matches("another node's refusal is told with its cause", "does not let this node act for its users.*super.users", said)
    for each in pair.nodes:
        each.stop()


def registers(visitor):
    status, answer = visitor.ask("/schemas/register?name=t-value", {"schema": '"int"'})
    return f"{status} {answer}"


def without_authorizer():
    forger, own = (logged_in(node.ports["BROKER"], user, user + "-secret", tls_context()) for user in ("viewer", "node"))
    statuses = [status_at_registry(node, act_as(caller, "User:admin")) for caller in (forger, own)]
    same("a node can vouch for a user at the registry, but a user whom it refuses cannot", [401, 200], statuses)
    topic = {"Name": "forged", "NumPartitions": 1, "ReplicationFactor": 1, "Assignments": [], "Configs": []}
    forger.ask("CreateTopics", 3, {"Topics": [topic], "TimeoutMs": 9000})
    lines = eventually(lambda: [line for line in cluster.audit(event="change") if "forged" in line["change"]])
    same("the audit log names who has really made a change", "User:viewer at 127.0.0.1", lines[0]["via"])


def registry_users():
    own = {
        "authorizer.class.name": None,
        "listener.name.registry.sasl.enabled.mechanisms": "PLAIN",
        "listener.name.registry.plain.sasl.jaas.config": jaas("Plain", user_admin="admin-secret", user_node="another"),
    }
    with running(own):
        admin = visit("admin")
        check("a user of both the listener and the registry gets in", eventually(lambda: registers(admin).startswith("200")))
        cluster.run("user", "create", "ann", "--password-file", write("password", "ann-secret"))
        others = {"user": visit("viewer"), "password": visit("node", "node-secret"), "mechanism": visit("ann", "ann-secret")}
        for name, visitor in others.items():
            matches(f"the registry refuses another {name}", "^403 .*admin.http.login.without=registry", registers(visitor))
        without_authorizer()
    with running({**own, "admin.http.login.without": "registry"}):
        viewer = visit("viewer")
        check("unless that setting allows it", eventually(lambda: registers(viewer).startswith("200")))


def anonymous_nodes():
    protocols = "BROKER:PLAINTEXT,CLIENT:SASL_SSL,CONTROLLER:SASL_SSL"
    settings = {"authorizer.class.name": None, "listener.security.protocol.map": protocols, "schema.registry.security.protocol": "SASL_SSL"}
    pair = secured_cluster(2, settings)
    for each in pair.nodes:
        shutil.rmtree(each.settings["log.dirs"], ignore_errors=True)
    for each in pair.start().nodes:
        viewer = visit("viewer", at=each)
        check("nodes without a login reach their own registry", eventually(lambda viewer=viewer: registers(viewer).startswith("200"), 20))
    for each in pair.nodes:
        each.stop()


for part in single_node, registry_users, other_node, anonymous_nodes:
    part()
finish()
