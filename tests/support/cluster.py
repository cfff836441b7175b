"""The cluster of a test in Python. A test chooses options, and may change the settings of each node before it starts them."""

import contextlib
import copy
import http.client
import os
import re
import signal

from apache_kafka import KAFKA_NODE
from caller import logged_in, tls_context
from cluster_links import Links
from cluster_requests import Requests
from node_process import Node
from rig import SERVER, eventually, jaas, properties, tool
from wire_peer import Peer

START_LIMIT_S = 300  # for several JVMs on a busy machine


class LoggedInPeer(Peer):
    def __init__(self, address, login, has_tls):
        super().__init__(address)
        self.login, self.tls = login, tls_context() if has_tls else None

    def connect(self):
        return logged_in(self.address[1], *self.login, self.tls).socket


class Cluster(Requests, Links):
    """Nodes with the names NAME0, NAME1 and so on, and those ids. Each serves HTTP. A setting that is None is left out.

    listener    the one at which the test's requests and commands arrive
    protocols   the security protocols of further listeners, or of that one, which is PLAINTEXT otherwise; brokers use the first
    voters      how many of the first nodes are controllers, if not all
    login       a user and a password for SASL/PLAIN at `listener`; with TLS, the authority is ca.crt
    """

    def __init__(self, name, count=1, settings=(), server=SERVER, protocols=(), *, listener="PLAINTEXT", voters=None, login=None):
        protocols = dict(protocols) if listener in protocols else {listener: "PLAINTEXT", **dict(protocols)}
        defaults = {
            "auto.create.topics.enable": "false",
            "log.cleaner.backoff.ms": 100,
            "offsets.topic.replication.factor": count,
            "transaction.state.log.replication.factor": count,
        }
        nodes = [Node(f"{name}{i}", protocols, defaults, server, i) for i in range(count)]
        self._join(nodes, listener, voters, login)
        for node in nodes:
            node.serve_http()
            node.settings |= dict(settings)

    @classmethod
    def of(cls, nodes, *, listener=None, voters=None, login=None):
        """Of nodes that the test has made. `listener` is their first one by default."""
        cluster = cls.__new__(cls)
        cluster._join(list(nodes), listener or next(iter(nodes[0].ports)), voters, login)
        return cluster

    def _join(self, nodes, listener, voters, login):
        self.nodes, self.voters = [], nodes[:voters]
        for node in nodes:
            self._admit(node)
        self.use_listener(listener, login)

    def _admit(self, node):
        quorum = (f"{voter.settings['node.id']}@{voter.address('CONTROLLER')}" for voter in self.voters)
        node.settings["controller.quorum.voters"] = ",".join(quorum)
        if node not in self.voters:
            node.drop_controller_role()
        self.nodes.append(node)

    def add_broker(self, node):
        """The node is no controller, and is not started."""
        self._admit(node)
        self.use_listener(self.listener, self.login)
        return node

    # ---- how the test reaches it ----

    def use_listener(self, listener, login=None):
        """Sets `address`, `peers` for raw requests, and `client_config`. Without a login, only a PLAINTEXT listener has peers."""
        self.listener, self.login, self.client_config = listener, login, None
        addresses = [node.address(listener) for node in self.nodes]
        self.address = ",".join(addresses)
        protocol = dict(each.split(":") for each in self.nodes[0].settings["listener.security.protocol.map"].split(","))[listener]
        if not login:
            self.peers = list(map(Peer, addresses)) if protocol == "PLAINTEXT" else []
            return
        has_tls = protocol == "SASL_SSL"
        self.peers = [LoggedInPeer(address, login, has_tls) for address in addresses]
        trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": os.path.abspath("ca.crt")} if has_tls else {}
        plain = {"sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas("Plain", username=login[0], password=login[1])}
        self.client_config = properties(f"{login[0]}.properties", {"security.protocol": protocol, **trust, **plain})

    def other_connections(self):
        """The same cluster, for another thread."""
        other = copy.copy(self)
        other.use_listener(self.listener, self.login)
        return other

    def try_to(self, *words, text=""):
        """The exit status of a command of `skiff`, and all that it has printed."""
        config = ("--command-config", self.client_config) if self.client_config else ()
        return tool(*words, "--bootstrap-server", self.address, *config, text=text)

    def run(self, *words, text=""):
        """The output of a command that must succeed."""
        status, output = self.try_to(*words, text=text)
        assert status == 0, (words, output)
        return output

    def http_address(self, node=None):
        """By default that of the first node that runs."""
        return (node or next(filter(Node.is_running, self.nodes), self.nodes[0])).settings["admin.http.listener"]

    def ask_http(self, path, method="GET", node=None):
        """The status and the text."""
        with contextlib.closing(http.client.HTTPConnection(self.http_address(node), timeout=60)) as connection:
            connection.request(method, path)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def http(self, path, node=None):
        status, text = self.ask_http(path, node=node)
        if status != 200:
            raise OSError(f"{path}: {status} {text}")
        return text

    # ---- starting and stopping ----

    def launch(self, **environment):
        for node in self.nodes:
            node.launch(**environment)
        return self

    def start(self, **environment):
        """Returns when each node serves, and knows all brokers."""
        self.launch(**environment)
        for node in self.nodes:
            if node.server != KAFKA_NODE:  # old releases of Kafka log other words
                node.await_start()
        assert eventually(self.is_whole, START_LIMIT_S)
        return self

    def is_whole(self):
        responses = (peer.ask("Metadata", 7, {"Topics": []}) for peer in self.peers)
        return all(isinstance(response, dict) and len(response["Brokers"]) == len(self.nodes) for response in responses)

    def stop(self):
        """Each node must end with status 0, unless the test has killed it."""
        for node in self.nodes:
            if node.process.poll() != -signal.SIGKILL:
                node.stop()

    def kill(self):
        """All at once, so that none reacts to the end of another."""
        for node in self.nodes:
            node.process.kill()
        for node in self.nodes:
            node.process.wait()

    def kill_leader(self, topic, meanwhile):
        leader = self.partitions(topic)[0]["LeaderId"]
        self.nodes[leader].abandon()
        assert eventually(lambda: self.partitions(topic)[0]["LeaderId"] != leader)
        meanwhile()
        self.nodes[leader].launch()
        assert eventually(self.is_whole, START_LIMIT_S)
        assert eventually(lambda: all(len(partition["IsrNodes"]) == len(self.nodes) for partition in self.partitions(topic)))

    # ---- what the nodes have logged ----

    def logs(self):
        return "".join(node.log() for node in self.nodes)

    def controller(self):
        """The id of the last active controller."""
        return max((int(term), int(node)) for node, term in re.findall(r"node (\d+) is the active controller, term (\d+)", self.logs()))[1]

    def audit(self, **wanted):
        return [line for node in self.nodes for line in node.audit() if wanted.items() <= line.items()]
