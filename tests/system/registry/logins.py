#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""TLS, logins and ACLs at the registry's port."""
import base64
import contextlib
import json
import os
import select
import socket
import ssl

from issuer import SigningKey, bearer_settings, key_set
from rig import AUTHORIZER, certificate, check, eventually, finish, jaas, properties, reserve_port, same, tool, write
from visitor import RegistryNode, Visitor, error_of, record

certificate("ca", "/CN=authority")
certificate("other-ca", "/CN=other authority")
certificate("node", "/CN=node", "ca")
certificate("alice", "/O=Acme/CN=alice", "ca")
certificate("forged", "/O=Acme/CN=alice", "other-ca")
key = SigningKey("issuer", "ES256")
TRUST = {"ssl.truststore.type": "PEM", "ssl.truststore.location": os.path.abspath("ca.crt")}
node = RegistryNode("node", {"SASL_SSL": "SASL_SSL", "CONTROLLER": "SASL_SSL"}, {
    **TRUST, **AUTHORIZER, **bearer_settings("file:" + write("keys.json", key_set(key))), "ssl.keystore.type": "PEM",
    "ssl.keystore.location": os.path.abspath("node.pem"), "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512,OAUTHBEARER",
    "sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN", "super.users": "User:node",
    "sasl.jaas.config": jaas("Plain", username="node", password="node:secret", user_node="node:secret"), "audit.log.file": os.path.abspath("audit.log"),
    "connection.failed.authentication.delay.ms": 10})
AS_NODE = ("--bootstrap-server", node.address("SASL_SSL"), "--command-config", properties("node.client", {
    **TRUST, "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas("Plain", username="node", password="node:secret")}))
ORDER = record("Order")


def tls(own=None):
    context = ssl.create_default_context(cafile="ca.crt")
    if own:
        context.load_cert_chain(own + ".pem")
    return context


def user(name, password):
    return Visitor(node, {"Authorization": "Basic " + base64.b64encode(f"{name}:{password}".encode()).decode()}, tls())


def bearer(token):
    return Visitor(node, {"Authorization": "Bearer " + token}, tls())


def with_little_room():
    tool("topics", *AS_NODE, "--delete", "--topic", "_schemas")
    for name in "greedy", "modest":
        tool("acl", "add", name, "--producer", "--topic", name, "--prefix", *AS_NODE)
    greedy, modest = bearer(key.token(sub="greedy")), bearer(key.token(sub="modest"))
    assert eventually(lambda: "id" in modest.register("modest-key", ORDER))
    answers = [greedy.register(f"greedy{i}-value", record("Large", "x" * 100_000)) for i in range(12)]
    same("one user gets three quarters of the registry's storage", 4, answers.count(error_of(42205)))
    check("so another still registers", "id" in modest.register("modest-value", record("Small")))


def is_shut_out(visitor):
    try:
        visitor.get("/subjects")
    except OSError:
        return True
    return False


def set_password(password):
    tool("configs", *AS_NODE, "--alter", "--user", "alice", "--add-config", f"SCRAM-SHA-512=[password={password}]")
    return eventually(lambda: user("alice", password).get("/") == {})


def with_logins():
    stranger = Visitor(node, tls=tls())
    check("the registry has the protocol of the brokers: no plain HTTP", is_shut_out(Visitor(node)))
    same("a stranger is asked to log in", [error_of(401), "Basic"], [stranger.get("/subjects"), stranger.response.getheader("WWW-Authenticate").split()[0]])
    same("also with a large body", error_of(401), stranger.register("a", record("A", "x" * 100_000)))
    admin = user("node", "node:secret")
    same("a user of PLAIN registers", {"id": 1}, admin.register("secret-value", record("Secret", "x" * 100_000)))
    check("a user of SCRAM logs in", set_password("first"))
    wrong = [user("alice", "wrong"), user("nobody", "first"), user("node", "first"), user("alice", ""), user("", ""), bearer(key.token(aud="other")),
             bearer("x"), Visitor(node, {"Authorization": "Basic ?"}, tls()), Visitor(node, {"Authorization": "Digest x"}, tls())]
    same("wrong logins are refused, all in the same words", [[error_of(401)] * len(wrong), 1], [[each.get("/") for each in wrong], len({each.message for each in wrong})])
    alice = user("alice", "first")
    same("without an ACL she sees and may nothing", [[], error_of(40403), error_of(40301)],
         [alice.get("/subjects"), alice.get("/schemas/ids/1"), alice.register("orders-value", ORDER)])
    tool("acls", *AS_NODE, "--add", "--allow-principal", "User:alice", "--producer", "--topic", "orders")
    check("a producer's ACLs let her register", eventually(lambda: alice.register("orders-value", ORDER) == {"id": 2}))
    same("but not delete, or change the rules", [error_of(40301)] * 2, [alice.ask("DELETE", "/subjects/orders-value"), alice.ask("PUT", "/config", {"compatibility": "NONE"})])
    tool("acls", *AS_NODE, "--add", "--allow-principal", "User:olga", "--consumer", "--topic", "orders", "--group", "g")
    check("a consumer with a token reads the schema", eventually(lambda: bearer(key.token()).get("/schemas/ids/2") == {"schema": ORDER}))
    same("and registers none", error_of(40301), bearer(key.token()).register("orders-key", ORDER))
    same("a new password ends the old one, also on an open connection", [True, error_of(401)], [set_password("second"), alice.get("/")])
    lines = node.audit()
    check("the audit log has the change, the denial and the refused login", all(any(wanted.items() <= line.items() for line in lines) for wanted in (
        {"event": "change", "principal": "User:alice", "api": "schema registry", "change": "POST /subjects/orders-value/versions"},
        {"event": "authorization", "principal": "User:alice", "operation": "Delete", "resource": "orders", "allowed": False},
        {"event": "authentication", "user": "nobody", "listener": "registry"})), lines)
    check("the metrics count refusals", eventually(lambda: node.metric('skiff_authentications_failed_total{listener="registry"}') >= len(wrong)))
    check("no password is in the log", "node:secret" not in node.log())


def with_unfinished_uploads():
    token = key.token(sub="nobody")
    with contextlib.ExitStack() as stack:
        for size in [8_000_000] * 2 + [1 << bits for bits in range(22, 14, -1)]:
            uploader = bearer(token)
            stack.callback(uploader.connection.close)
            uploader.connection.request("POST", "/subjects/a", b" " * size, {**uploader.headers, "Content-Length": size + 1})
        check("large requests are limited by the node's memory", eventually(lambda: f"of {16 << 20} bytes" in node.log()))
        check("and one user's leave room for another's large schema", "schema" in user("node", "node:secret").get("/schemas/ids/1"))
    check("their memory comes back", eventually(lambda: bearer(token).ask("POST", "/subjects/a", b" " * 8_000_000) == error_of(40301)))


def with_wrong_passwords():
    tool("configs", *AS_NODE, "--alter", "--user", "slow", "--add-config", "SCRAM-SHA-512=[iterations=16384,password=right]")
    other, context = user("slow", "wrong"), tls()
    other.connection.source_address = ("127.0.0.2", 0)
    crowd = [Visitor(node, tls=context) for _ in range(30)]

    def overtakes():
        for each in *crowd, other:
            each.get("/")
        for each in crowd:
            each.connection.request("GET", "/", headers=other.headers)
        sockets = [each.connection.sock for each in crowd]
        select.select(sockets, [], [], 60)
        other.get("/")
        answered = select.select(sockets, [], [], 0)[0]
        return all(each.connection.getresponse().read() for each in crowd) and len(answered) <= 15

    check("a password does not wait for all the wrong ones of another address", eventually(overtakes))


def with_certificates():
    same("a certificate names the user", ["orders-value"], Visitor(node, tls=tls("alice")).get("/subjects"))
    same("the next connection does not inherit it", [], Visitor(node, tls=tls()).get("/subjects"))
    same("a header is no login there", [], user("node", "node:secret").get("/subjects"))
    check("one of another authority is refused", is_shut_out(Visitor(node, tls=tls("forged"))))


def with_costly_checks():
    fields = [{"name": f"f{n}", "type": "int", "default": 0} for n in range(15_000)]
    of_alice, of_other = tls("alice"), tls()
    assert "id" in Visitor(node, tls=of_alice).register("orders-key", json.dumps({"type": "record", "name": "Key", "fields": fields}))

    def overtakes():
        with contextlib.ExitStack() as stack:
            checks = [stack.enter_context(contextlib.closing(Visitor(node, tls=of_alice).connection)) for _ in range(10)]
            for each in checks:  # after a response, no ticket of TLS makes the socket readable
                each.request("GET", "/")
                each.getresponse().read()
            for each in checks:
                each.request("POST", "/compatibility/subjects/orders-key/versions/1", json.dumps({"schema": record("Key")}))
            sockets = [each.sock for each in checks]
            select.select(sockets, [], [], 60)
            Visitor(node, tls=of_other).get("/subjects")
            answered = select.select(sockets, [], [], 0)[0]
            return all(each.getresponse().read() for each in checks) and len(answered) <= 6

    check("a new client does not wait for all the costly checks of another user", eventually(overtakes))


def stop_reading(stack, context, target):
    """Small segments keep the kernel from taking the whole response, as it would on loopback."""
    plain = stack.enter_context(socket.socket())
    plain.settimeout(60)
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
    plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    plain.connect(("127.0.0.1", node.registry_port))
    with contextlib.suppress(OSError):
        secured = stack.enter_context(context.wrap_socket(plain, server_hostname="127.0.0.1"))
        secured.sendall(f"GET {target} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        secured.recv(1)


def with_unread_responses():
    context = tls("alice")
    large = Visitor(node, tls=context).register("orders-value", record("Order", "x" * 900_000))
    with contextlib.ExitStack() as stack:
        for _ in range(52):
            stop_reading(stack, context, f"/schemas/ids/{large['id']}")
        check("clients that do not read keep nobody out", eventually(lambda: not is_shut_out(Visitor(node, tls=tls())), 20))


node.start(KAFKA_HEAP_OPTS="-Xmx64m")
with_logins()
with_unfinished_uploads()
with_wrong_passwords()
node.stop()
node.settings.update({"schema.registry.security.protocol": "SSL", "listener.name.registry.ssl.client.auth": "requested",
                      "listener.name.registry.ssl.principal.mapping.rules": "RULE:^CN=(.*?),.*$/$1/"})
# As in a container, the node cannot reach its advertised address.
node.settings["advertised.listeners"] = f"SASL_SSL://127.0.0.1:{reserve_port()}"
node.settings["schema.registry.max.connections"] = 24
node.start()
with_certificates()
with_costly_checks()
with_unread_responses()
node.stop()
node.settings.update({"schema.registry.security.protocol": None, "advertised.listeners": None, "schema.registry.max.bytes": 1_000_000,
                      "delete.internal.topic.enable": "true"})
node.start()
with_little_room()
node.stop()
finish()
