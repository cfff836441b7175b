"""Java processes beside a cluster of Kafka."""

import atexit
import subprocess

from rig import properties, reserve_port


def background(name, *command):
    with open(name + ".log", "ab") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log)
    atexit.register(process.kill)
    return process


def use_zookeeper(cluster, kafka_tool):
    port = reserve_port()
    settings = {"dataDir": "zookeeper", "clientPort": port, "clientPortAddress": "127.0.0.1", "admin.enableServer": "false"}
    background("zookeeper", kafka_tool, "org.apache.zookeeper.server.ZooKeeperServerMain", properties("zookeeper.cfg", settings))
    for i, node in enumerate(cluster.nodes):
        node.settings.update(dict.fromkeys(["process.roles", "node.id", "controller.quorum.voters", "controller.listener.names"]))
        node.settings.update(
            {
                "broker.id": i,
                "listeners": "PLAINTEXT://" + node.address("PLAINTEXT"),
                "zookeeper.session.timeout.ms": 9000,
                "zookeeper.connect": f"127.0.0.1:{port}",
                "zookeeper.connection.timeout.ms": 120000,
            }
        )
