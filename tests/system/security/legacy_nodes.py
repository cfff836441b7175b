"""Nodes whose configs have zookeeper.connect and no listener for controllers."""

import socket
import struct
from collections.abc import Mapping

from cluster import Cluster
from node_process import Node
from rig import AUTHORIZER, SERVER, certificate, eventually, jaas, reservations, reserve_port

CONTROLLER_OFFSET = 3000
certificate("ca", "/CN=ca")
TLS = {"ssl.keystore.location": certificate("node", "/CN=node", "ca"), "ssl.truststore.location": "ca.crt"}
PLAIN = {
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "sasl.jaas.config": jaas("Plain", username="ops", password="pw", user_ops="pw", user_eve="pw"),
}
OPEN_ACLS = {**AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}


def reserve_two_ports() -> int:
    """Returns a port for a broker, and reserves that of its controller too."""
    while True:
        port, holder = reserve_port(), socket.socket()
        try:
            holder.bind(("127.0.0.1", port + CONTROLLER_OFFSET))
        except (OSError, OverflowError):
            holder.close()
            continue
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # only now, or bind() would accept a port that is reserved already
        reservations.append(holder)
        return port


def answers_stranger(stranger: socket.socket) -> bool:
    """Whether a controller answers DescribeQuorum on this connection, which has neither TLS nor SASL."""
    request = struct.pack(">hhih", 55, 0, 7, 0) + b"\0\1\0"
    try:
        stranger.sendall(struct.pack(">i", len(request)) + request)
        return stranger.recv(4096)[4:8] == struct.pack(">i", 7)
    except ConnectionError:
        return False


def zookeeper_cluster(name: str, protocol: str, settings: Mapping[str, object], count: int = 3, server: str = SERVER) -> Cluster:
    """Clients use the PLAINTEXT listener OUTER, and brokers INNER, which has `protocol`."""
    nodes = [Node(f"{name}{i}", {"INNER": protocol, "OUTER": "PLAINTEXT"}, {}, server, i) for i in range(count)]
    cluster, meeting_port = Cluster.of(nodes, listener="OUTER"), reserve_port()
    for node in nodes:
        node.ports["INNER"] = reserve_two_ports()
        node.settings |= dict.fromkeys(["process.roles", "controller.quorum.voters", "controller.listener.names"]) | {
            "zookeeper.connect": f"localhost:{meeting_port}",  # not the name in the certificate
            "listeners": f"INNER://{node.address('INNER')},OUTER://{node.address('OUTER')}",
            "listener.security.protocol.map": f"INNER:{protocol},OUTER:PLAINTEXT",
            "audit.log.file": f"{node.name}.audit",
            **settings,
        }
    return cluster


def is_healthy(cluster: Cluster) -> bool:
    """Waits until all nodes serve clients and vote."""
    return bool(eventually(lambda: cluster.try_to("health")[0] == 0))


def survives_full_stop(cluster: Cluster) -> bool:
    cluster.kill()
    return is_healthy(cluster.start())


def connect_strangers(cluster: Cluster) -> list[socket.socket]:
    """To the port of zookeeper.connect, and to that of each controller."""
    meeting_port = int(cluster.nodes[0].settings["zookeeper.connect"].split(":")[1])
    ports = [meeting_port, *(node.ports["INNER"] + CONTROLLER_OFFSET for node in cluster.nodes)]
    return [socket.create_connection(("127.0.0.1", port), 30) for port in ports]


def open_ports(cluster: Cluster) -> int:
    """How many of the controllers' ports serve a stranger."""
    return sum(map(answers_stranger, connect_strangers(cluster)))
