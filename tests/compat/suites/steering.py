"""Nodes on the ports that a client's suite expects, and the commands with which the suite steers their containers."""

import http.server
import shlex
import threading
from pathlib import PurePath

from cluster import Cluster
from node_process import Node
from rig import jaas

STEERING_PORT = 9000  # stand-ins/docker


def logins(*listeners, **passwords):
    settings = {"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"}
    plain = jaas("Plain", **{f"user_{name}": password for name, password in passwords.items()})
    for listener in listeners:
        for mechanism, entry in (("plain", plain), ("scram-sha-256", jaas("Scram")), ("scram-sha-512", jaas("Scram"))):
            settings[f"listener.name.{listener}.{mechanism}.sasl.jaas.config"] = entry
    return settings


def node(node_id, settings, **ports):
    """A listener is named after its protocol. Brokers have one of their own."""
    made = Node(f"node-{node_id}", {"BROKERS": "PLAINTEXT"} | {name: name for name in ports}, {}, node_id=node_id)
    made.ports |= ports
    made.settings["listeners"] = ",".join(f"{name}://{made.address(name)}" for name in made.ports)
    made.settings["advertised.listeners"] = ",".join(f"{name}://localhost:{made.ports[name]}" for name in ("BROKERS", *ports))
    made.settings |= settings
    return made


class Containers(http.server.HTTPServer):
    """Starts the nodes, and stands in for Docker."""

    def __init__(self, *nodes):
        super().__init__(("127.0.0.1", STEERING_PORT), Steering)
        self.nodes = {each.settings["node.id"]: each for each in nodes}
        for each in nodes:
            for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic"):
                each.settings |= {f"{topic}.replication.factor": min(len(nodes), 3), f"{topic}.num.partitions": 5}
        self.admin = Cluster.of(nodes).start().run
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def add_user(self, name, bits, password):
        entry = f"SCRAM-SHA-{bits}=[password={password}]"
        self.admin("configs", "--alter", "--entity-type", "users", "--entity-name", name, "--add-config", entry)

    def run_kafka_tool(self, line):
        """The suites still point Kafka's tools at ZooKeeper."""
        program, *arguments = shlex.split(line)
        at = next(i for i, word in enumerate(arguments) if word in ("--zookeeper", "--authorizer-properties"))
        return self.admin(PurePath(program).stem.removeprefix("kafka-"), *arguments[:at], *arguments[at + 2 :])

    def steer(self, words):
        match words:
            case ["ps", *_]:
                return "broker"
            case ["exec", *_, line]:
                return self.run_kafka_tool(line)
            case ["compose", "start" | "stop" | "logs" as verb, *_, service]:
                target = self.nodes[int(service.removeprefix("kafka-"))]
                if verb == "stop":
                    target.stop()
                if verb == "start" and not target.is_running():
                    target.launch()
                return target.log() if verb == "logs" else ""
        raise RuntimeError(f"no stand-in for docker {words}")


class Steering(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        output = self.server.steer(self.rfile.read(int(self.headers["Content-Length"])).decode().split("\0"))
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(output.encode())
