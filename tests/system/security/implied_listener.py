#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The controller listener of a config that names none has the security of the listener for brokers. Its cluster survives a full stop."""

import subprocess

from cluster import Cluster
from legacy_nodes import (
    CONTROLLER_OFFSET,
    OPEN_ACLS,
    PLAIN,
    TLS,
    answers_stranger,
    connect_strangers,
    is_healthy,
    open_ports,
    survives_full_stop,
    zookeeper_cluster,
)
from rig import AUTHORIZER, SERVER, certificate, check, eventually, finish, jaas, matches, same

OPEN_PORTS = "warning +node 0, the controller's port, and that of zookeeper.connect: anybody is let in without TLS and SASL"


def ask_doctor(cluster: Cluster) -> str:
    """A node that has just started may still be missing from the metadata, and then doctor does not examine it."""
    assert eventually(lambda: cluster.try_to("doctor")[1].count("sends clients to") == len(cluster.nodes))
    return cluster.try_to("doctor")[1]


def new_cluster_with_passwords() -> None:
    cluster = zookeeper_cluster("sasl", "SASL_SSL", {**TLS, **PLAIN, **AUTHORIZER, "super.users": "User:ops"})
    cluster.use_listener("INNER", ("ops", "pw"))
    check("three nodes with TLS, SASL and an authorizer that allows nothing form a cluster", is_healthy(cluster.start()))
    check("the votes that they take are audited", any("the voters are 0, 1, 2" in str(node.audit()) for node in cluster.nodes))
    same("no port of a controller serves a stranger", 0, open_ports(cluster))
    check("they come back after a full stop", survives_full_stop(cluster))
    same("and no port was open meanwhile", [], [node.name for node in cluster.nodes if "let anybody in" in node.log()[node.log_start :]])
    twin = cluster.nodes[1].config(**{"log.dirs": "twin.data", "listeners": "INNER://127.0.0.1:0"})
    said = subprocess.run([SERVER, "server", "--config", twin], capture_output=True, text=True, timeout=60, check=False).stderr
    matches("a new node logs in to find that its id is taken", "the id 1 runs in this cluster already", said)
    for node in cluster.nodes:
        node.stop()


def nodes_that_are_no_super_users() -> None:
    cluster = zookeeper_cluster("anonymous", "PLAINTEXT", OPEN_ACLS)
    strangers = []
    check(
        "anonymous nodes come back after a full stop, if the authorizer allows everyone",
        is_healthy(cluster.start()) and survives_full_stop(cluster),
    )
    for node in cluster.nodes:
        node.stop()
        node.settings |= {**TLS, "ssl.client.auth": "required", "listener.security.protocol.map": "INNER:SSL,OUTER:PLAINTEXT"}
        node.settings["ssl.keystore.location"] = certificate(node.name, f"/CN={node.name}", "ca")
        check(f"{node.name} rejoins with TLS between brokers, before the others have it", node.start())
        if node is cluster.nodes[0]:
            matches("doctor says who keeps its ports open", OPEN_PORTS + r" \(broker [12] has PLAINTEXT", ask_doctor(cluster))
            strangers = [each for each in connect_strangers(cluster)[1:2] if answers_stranger(each)]
    check("the ports close when the last one has it", eventually(lambda: open_ports(cluster) == 0))
    same("also for a connection that was open", [False], [answers_stranger(each) for each in strangers])
    users = [word for node in cluster.nodes for word in ("--allow-principal", f"User:CN={node.name}")]
    same("an ACL makes them nodes", 0, cluster.try_to("acls", "--add", "--cluster", *users, "--allow-principal", "User:ANONYMOUS")[0])
    check("they come back by the ACLs that they last knew", survives_full_stop(cluster))
    cluster.kill()


def change_scram_password(cluster: Cluster) -> None:
    def store(user: str, password: str) -> None:
        assert cluster.try_to("configs", "--alter", "--user", user, "--add-config", f"SCRAM-SHA-256=[password={password}]")[0] == 0

    store("ops", "pw")
    store("next", "new")
    for node in cluster.nodes:
        node.stop()
        node.settings["sasl.jaas.config"] = jaas("Scram", username="next", password="new")
        check(f"{node.name} rejoins as a second user", node.start() and is_healthy(cluster))
    same("the first one is deleted", 0, cluster.try_to("configs", "--alter", "--user", "ops", "--delete-config", "SCRAM-SHA-256")[0])
    store("next", "newer")
    last = cluster.nodes[2]
    last.stop()
    last.settings["sasl.jaas.config"] = jaas("Scram", username="next", password="newer")
    last.launch()
    check("after a change in place, the log names the cause", eventually(lambda: "through a second user" in last.log()[last.log_start :]))


def cluster_with_scram() -> None:
    scram = {
        "sasl.enabled.mechanisms": "SCRAM-SHA-256",
        "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-256",
        "sasl.jaas.config": jaas("Scram", username="ops", password="pw"),
    }
    cluster = zookeeper_cluster("scram", "SASL_PLAINTEXT", {**scram, **OPEN_ACLS, "super.users": "User:ops"})
    check(
        "nodes with SCRAM form a cluster before their user is stored, and come back",
        is_healthy(cluster.start()) and survives_full_stop(cluster),
    )
    check("the ports serve no stranger", eventually(lambda: open_ports(cluster) == 0))
    matches("which doctor sees", "ok +node 0, the controller's port", ask_doctor(cluster))
    change_scram_password(cluster)
    cluster.kill()


def single_node() -> None:
    wrong_login = {**PLAIN, "sasl.jaas.config": jaas("Plain", username="nobody", password="x", user_ops="pw")}
    cluster = zookeeper_cluster("single", "SASL_SSL", {**TLS, **wrong_login, **OPEN_ACLS}, 1)
    check("a single node runs, though it could not log in at another one", is_healthy(cluster.start()) and open_ports(cluster) == 0)
    cluster.nodes[0].stop()
    cluster.nodes[0].settings["zookeeper.connect"] = None
    check("also without zookeeper.connect", is_healthy(cluster.start()))
    cluster.nodes[0].stop()


def meeting_at_port_of_controller() -> None:
    cluster = zookeeper_cluster("taken", "PLAINTEXT", {})
    port = cluster.nodes[0].ports["INNER"] + CONTROLLER_OFFSET
    for node in cluster.nodes:
        node.settings["zookeeper.connect"] = f"localhost:{port}"
    cluster.nodes[0].start()
    matches("a controller leaves its port to zookeeper.connect", f"port {port} is in use, so the controller", cluster.nodes[0].log())
    check("and the others join there", all(node.start() for node in cluster.nodes[1:]) and is_healthy(cluster))
    cluster.kill()


new_cluster_with_passwords()
nodes_that_are_no_super_users()
cluster_with_scram()
single_node()
meeting_at_port_of_controller()
finish()
