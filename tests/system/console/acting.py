#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The node checks a login once and then acts for the user: brokers, controllers and registries see that user and the visitor's address."""

import os

from caller import logged_in, tls_context
from rig import check, eventually, finish, same, write
from secured import PLAIN_USERS, Visitor, act_as, is_in_memory, secured_cluster, status_at_registry

HOME, AWAY, PROXY = "127.0.0.2", "127.0.0.4", "127.0.0.3"
ACTORS = {"Node:0", "User:node at 127.0.0.1"}
PASSWORD = "a-password-that-only-ann-knows"

# Without HTTPS, whose buffers keep what they have decrypted until they are used again.
BEHIND_PROXY = {"admin.http.trusted.proxies": PROXY, "admin.http.login.listener": "CLIENT"}
cluster = secured_cluster(2, {**BEHIND_PROXY, "admin.http.tls": "false", "admin.http.login.without": "tls"}).start()
node = cluster.nodes[0]


def visit(user, source, password=None, **headers):
    visitor = Visitor(node, source, **headers)
    assert eventually(lambda: visitor.log_in(user, password) == 200)
    return visitor


def add_acl(user, *words):
    cluster.run("acl", "add", user, *words)


def sends(visitor):
    """To the partitions of both brokers."""
    return [visitor.ask(f"/topics/t/records?partition={partition}", b"x")[0] for partition in (0, 1)]


def hosts():
    cluster.run("topics", "--create", "--topic", "t", "--replica-assignment", "0,1")
    add_acl("viewer", "--topic", "t", "--topic", "new", "--operation", "Write", "--operation", "Create", "--host", HOME)
    home, away, local = (visit("viewer", source) for source in (HOME, AWAY, "127.0.0.1"))
    check("an ACL with a host lets the visitor at that address in, at each broker", eventually(lambda: sends(home) == [200, 200]))
    same("and nobody else, not even at the node's address", [[403, 403]] * 2, [sends(away), sends(local)])
    same("a trusted proxy gives the address", [200, 200], sends(visit("viewer", PROXY, X_Forwarded_For=HOME)))
    same("the controller sees it", [403, 200], [each.ask("/commands/topic/create?name=new", {})[0] for each in (away, home)])
    changes = cluster.audit(event="change", principal="User:viewer")
    same("and so does the audit log", {HOME}, {line["address"] for line in changes})
    register = "/schemas/register?name=t-value", {"schema": '"int"'}
    check("the registry lets it in", eventually(lambda: home.ask(*register)[0] == 200))
    same("but no other", 403, away.ask(*register)[0])
    actors = {line.get("via") for line in cluster.audit(principal="User:viewer") if line["event"] != "http"}
    same("each line of brokers, controllers and registries names who has acted", set(), actors - ACTORS)
    same("a good login is no failed authentication", [], cluster.audit(event="authentication"))
    nodes = visit("admin", HOME).ask("/cluster")[1]["nodes"]
    same("a user is shown the clients' addresses", [each.ports["CLIENT"] for each in cluster.nodes], [each["port"] for each in nodes])


def passwords():
    cluster.run("user", "create", "ann", "--password-file", write("password", PASSWORD))
    ann = visit("ann", HOME, PASSWORD)
    same("a SCRAM user has a session", 200, ann.ask("/topics")[0])
    if os.access(f"/proc/{node.process.pid}/mem", os.R_OK):
        found = [is_in_memory(node.process.pid, each) for each in (PLAIN_USERS["admin"], PASSWORD)]
        same("for which the node keeps no password, unlike those of its config", [True, False], found)
    cluster.run("user", "set-password", "ann", "--password-file", write("password", "another"))
    check("and which ends with the password all the same", eventually(lambda: ann.ask("/topics")[0] == 401))


def connect(listener, user):
    return logged_in(node.ports[listener], user, PLAIN_USERS[user], tls_context())


def only_nodes():
    tries = [act_as(connect("BROKER", "viewer"), "User:admin"), act_as(connect("CONTROLLER", "viewer"), "User:admin")]
    same("a user without ClusterAction cannot act for another", [None, None], tries)
    add_acl("viewer", "--cluster", "--operation", "ClusterAction")
    check("with it, a controller lets it", eventually(lambda: act_as(connect("CONTROLLER", "viewer")) is not None))
    same("but a broker only lets a super user", None, act_as(connect("BROKER", "viewer"), "User:admin"))
    same("nor can anybody on a listener for clients", None, act_as(connect("CLIENT", "admin")))
    tries = [act_as(connect("BROKER", "admin"), "viewer"), act_as(connect("BROKER", "admin"), address="home")]
    same("a principal and an address are checked", [None, None], tries)
    caller = connect("BROKER", "admin")
    ticket = act_as(caller, "User:admin")
    same("a connection changes its user once", None, act_as(caller))
    changed = ticket.split(".")[0] + "." + act_as(connect("BROKER", "admin")).split(".")[1]
    statuses = [status_at_registry(*each) for each in ((node, ticket), (node, changed), (cluster.nodes[1], ticket))]
    same("a ticket counts unchanged, and only at its node", [200, 401, 401], statuses)


for part in hosts, passwords, only_nodes:
    part()
for each in cluster.nodes:
    each.stop()
finish()
