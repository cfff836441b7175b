#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Nodes that have halted after a rollback still take logins over TLS, so that doctor can name the command.

All listeners need TLS and a login. The controller returns from an old copy, and the broker has the proof.
"""

import os
import shutil

from node_process import Node
from rig import AUTHORIZER, certificate, check, eventually, finish, jaas, matches, properties, tool

certificate("ca", "/CN=authority")
TRUST = {"ssl.truststore.type": "PEM", "ssl.truststore.location": os.path.abspath("ca.crt")}
SETTINGS = {
    **TRUST,
    **AUTHORIZER,
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": certificate("node", "/CN=node", "ca"),
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "sasl.jaas.config": jaas("Plain", username="admin", password="sesame", user_admin="sesame"),
    "super.users": "User:admin;User:operator",
}
PROTOCOLS = {"SECURE": "SASL_SSL", "CONTROLLER": "SASL_SSL"}
controller = Node("controller", PROTOCOLS, SETTINGS).start()
broker = Node("broker", PROTOCOLS, {**controller.settings, "process.roles": "broker"})
broker.settings |= {"node.id": 2, "log.dirs": os.path.abspath("broker.data"), "listeners": f"SECURE://{broker.address('SECURE')}"}


def run(node, *words, user="admin", password="sesame", text=""):
    module, mechanism = ("Plain", "PLAIN") if user == "admin" else ("Scram", "SCRAM-SHA-512")
    secret = jaas(module, username=user, password=password)
    login = {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism, "sasl.jaas.config": secret}
    return tool(*words, "-b", node.address("SECURE"), "-c", properties("client.properties", TRUST | login), text=text)


def check_doctor(when):
    for node in (controller, broker):
        for user in ("admin", "operator"):
            is_named = eventually(lambda n=node, u=user: "skiff recover" in run(n, "doctor", user=u)[1], 30)
            check(f"{when}, doctor at the {node.name} names the command to {user}", is_named, run(node, "doctor", user=user)[1])


check("a user is stored in the metadata", run(controller, "user", "create", "operator", text="sesame\n")[0] == 0)
controller.stop()
shutil.copytree("controller.data", "copy")
controller.start()
broker.start()
check("a topic is created after the copy", run(broker, "topic", "create", "later")[0] == 0)
broker.stop()
controller.stop()
shutil.rmtree("controller.data")
os.rename("copy", "controller.data")
controller.start()
broker.launch()
check_doctor("after the rollback")
for halted in (broker, controller):
    halted.abandon()
    halted.launch()
check_doctor("after a restart")
matches("a wrong password is still refused", "Authentication failed", run(controller, "doctor", password="wrong")[1])
finish()
