"""Nodes with TLS, SASL and ACLs on every port, and HTTP to their consoles."""

import contextlib
import http.client
import json
import os
import re
import struct
from urllib.parse import urlencode

from caller import Closed, tls_context
from cluster import Cluster
from rig import AUTHORIZER, certificate, jaas, read

PLAIN_USERS = {"admin": "admin-secret", "viewer": "viewer-secret"}
ACT_AS = 20203


def is_in_memory(pid, text):
    """Of a process that this test has started, or of its child."""
    with open(f"/proc/{pid}/mem", "rb", 0) as memory:
        for first, last in re.findall(r"(?m)^(\w+)-(\w+) (?:rw|.*memfd:)", read(f"/proc/{pid}/maps")):
            start, size = int(first, 16), int(last, 16) - int(first, 16)
            with contextlib.suppress(OSError):
                if size < 1 << 28 and text.encode() in os.pread(memory.fileno(), size, start):
                    return True
    return False


def act_as(caller, principal="User:viewer", address="127.0.0.2"):
    """The ticket, or None if the connection is closed."""
    body = b"".join(bytes([tag << 3 | 2, len(text)]) + text.encode() for tag, text in ((1, principal), (2, address), (4, "PLAIN")))
    try:
        return re.sub(rb"^[^A-Za-z]*", b"", caller.exchange(struct.pack(">hhih", ACT_AS, 0, 1, 0) + body)[6:]).decode()
    except Closed:
        return None


def status_at_registry(server, ticket):
    connection = http.client.HTTPSConnection(server.settings["schema.registry.listener"], timeout=60, context=tls_context())
    with contextlib.closing(connection):
        connection.request("GET", "/subjects", headers={"Authorization": "Skiff " + ticket})
        return connection.getresponse().status


def secured_cluster(count, settings=()):
    """The test acts as admin, who is a super user. viewer has no rights until a test gives some."""
    authority = certificate("ca", "/CN=ca").replace(".pem", ".crt")
    trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": authority}
    own = {"username": "node", "password": "node-secret", "user_node": "node-secret"}
    common = {
        **AUTHORIZER,
        **trust,
        "super.users": "User:node;User:admin",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": certificate("node", "/CN=node", "ca"),
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "sasl.jaas.config": jaas("Plain", **own, **{f"user_{name}": password for name, password in PLAIN_USERS.items()}),
        "listener.name.client.sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "listener.name.registry.sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "connection.failed.authentication.delay.ms": 0,
        "admin.http.tls": "true",
        "log.cleaner.backoff.ms": None,
    }
    protocols, admin = dict.fromkeys(("BROKER", "CLIENT", "CONTROLLER"), "SASL_SSL"), ("admin", PLAIN_USERS["admin"])
    cluster = Cluster("node", count, {**common, **dict(settings)}, protocols=protocols, listener="CLIENT", login=admin)
    for node in cluster.nodes:
        node.settings["audit.log.file"] = os.path.abspath(node.name + ".audit")
        node.serve_http("schema.registry.listener")
    return cluster


class Visitor:
    """Keeps the cookie and the token of a session, as a browser does."""

    def __init__(self, node, source="127.0.0.1", certificate=None, **headers):
        prefix = "admin.http.console." if node.settings.get("admin.http.console.listener") else "admin.http."
        self.address, self.source, self.response = node.settings[prefix + "listener"], (source, 0), None
        self.tls = tls_context(certificate) if node.settings.get(prefix + "tls") == "true" else None
        self.headers = {"X-Skiff-Token": "none", **{name.replace("_", "-"): value for name, value in headers.items()}}

    def connect(self):
        if self.tls:
            return http.client.HTTPSConnection(self.address, timeout=60, source_address=self.source, context=self.tls)
        return http.client.HTTPConnection(self.address, timeout=60, source_address=self.source)

    def ask(self, path, form=None, method=None, **headers):
        """The status and the JSON. A header that is None is left out."""
        connection = self.connect()
        headers = {**self.headers, **{name.replace("_", "-"): value for name, value in headers.items()}}
        body = urlencode(form, doseq=True) if isinstance(form, dict) else form
        connection.request(method or ("GET" if form is None else "POST"), path, body, {k: v for k, v in headers.items() if v is not None})
        self.response = connection.getresponse()
        text = self.response.read()
        connection.close()
        return self.response.status, json.loads(text) if self.response.headers["Content-Type"] == "application/json" else text

    def send_login(self, form, path="/session"):
        status, answer = self.ask(path, form)
        if status == 200:
            self.headers["Cookie"] = self.response.headers["Set-Cookie"].split(";")[0]
            self.headers["X-Skiff-Token"] = answer.get("token", "none")
        return status, answer

    def log_in(self, user, password=None):
        return self.send_login({"user": user, "password": password or PLAIN_USERS[user]})[0]
