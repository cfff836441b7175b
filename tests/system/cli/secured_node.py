"""A node with TLS, logins, ACLs and a registry, and the commands of its users. They run in the node's build, so with its sanitizers."""

import json
import os
import subprocess

from node_process import Node
from rig import AUTHORIZER, SERVER, certificate, jaas, properties, reserve_port

ADMIN_PASSWORD = "admin-sesame"
TRUST = {"ssl.truststore.type": "PEM", "ssl.truststore.location": os.path.abspath("ca.crt")}
certificate("ca", "/CN=authority")
certificate("node", "/CN=node", "ca")


def start(name="node", more_protocols=None, **changes):
    """PLAINTEXT is for the nodes and for raw requests."""
    settings = {
        **TRUST,
        **AUTHORIZER,
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": os.path.abspath("node.pem"),
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "sasl.jaas.config": jaas("Plain", user_admin=ADMIN_PASSWORD),
        "super.users": "User:admin;User:ANONYMOUS;User:operator",
        "connection.failed.authentication.delay.ms": 0,
        "schema.registry.listener": "127.0.0.1:0",
        "schema.registry.security.protocol": "SASL_SSL",
        "admin.http.listener": f"127.0.0.1:{reserve_port()}",
    }
    return Node(name, {"PLAINTEXT": "PLAINTEXT", "SASL_SSL": "SASL_SSL", **(more_protocols or {})}, settings | changes).start()


class User:
    def __init__(self, node, name="admin", password=ADMIN_PASSWORD, mechanism="PLAIN", **more):
        login = jaas("Plain" if mechanism == "PLAIN" else "Scram", username=name, password=password).replace("\\", "\\\\")
        settings = {"bootstrap.servers": node.address("SASL_SSL"), "security.protocol": "SASL_SSL", "sasl.mechanism": mechanism}
        self.config = properties(f"client-{id(self)}.properties", {**settings, **TRUST, "sasl.jaas.config": login, **more})

    def command(self, *words):
        return [SERVER, *map(str, words), "--command-config", self.config]

    def run(self, *words, data=b"", **environment):
        """`said` is the status, a blank, and all output."""
        done = subprocess.run(self.command(*words), input=data, capture_output=True, timeout=120, check=False, env=os.environ | environment)
        done.said = f"{done.returncode} {(done.stdout + done.stderr).decode(errors='replace')}"
        return done

    def lines(self, *words, **options):
        done = self.run(*words, **options)
        assert done.returncode == 0, f"skiff {words}: {done.said}"
        return done.stdout.decode().splitlines()

    def objects(self, *words, **options):
        return [json.loads(line) for line in self.lines(*words, "--json", **options)]
