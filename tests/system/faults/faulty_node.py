"""Nodes with --allow-faults, and `skiff fault` for them."""

import contextlib
import json
import urllib.error
import urllib.request

from cluster import Cluster
from node_process import Node
from rig import check, eventually, reserve_port, tool


def options_of(fields):
    """The command line for the members of a rule's JSON."""
    for name, value in fields.items():
        option = "--" + name.removesuffix("_ms").replace("_", "-")
        yield option if value is True else f"{option}={value}{'ms' * name.endswith('_ms')}"


class FaultyNode(Node):
    flags = ("--allow-faults",)

    def __init__(self, name, settings, **more):
        self.http_port = reserve_port()
        super().__init__(name, {"CLIENT": "PLAINTEXT"}, {"admin.http.listener": f"127.0.0.1:{self.http_port}", **settings}, **more)
        self.bootstrap = self.address("CLIENT")

    def tool(self, *arguments):
        return tool(*arguments, "--bootstrap-server", self.bootstrap)

    def create(self, topic, partitions=1):
        status, said = self.tool("topics", "--create", "--topic", topic, "--partitions", partitions)
        assert status == 0, said
        assert eventually(lambda: self.tool("get-offsets", "--topic", topic)[1].count(":0\n") == partitions)
        return topic

    def run(self, *words, **fields):
        status, said = self.tool("fault", *words, *options_of(fields), "--json")
        assert status == 0, said
        return json.loads(said)

    def hits(self, rule):
        return next(each["hits"] for each in self.run("list")["faults"] if each["id"] == rule["id"])

    @contextlib.contextmanager
    def fault(self, is_hit=True, **fields):
        """Fails the test unless `is_hit` says whether the rule was hit."""
        rule = self.run("add", **fields)
        try:
            yield rule
        finally:
            rule.update(self.run("clear", rule["id"]))
        if bool(rule["hits"]) != is_hit:
            check(f"{fields} is {'hit' if is_hit else 'not hit'}", False)

    def http(self, method, path, body=None, headers=None, tls=None):
        data = json.dumps(body).encode() if isinstance(body, dict) else body
        url = f"{'https' if tls else 'http'}://127.0.0.1:{self.http_port}{path}"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
        try:
            response = opener.open(urllib.request.Request(url, data, headers or {}, method=method), timeout=60)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.read().decode() if path == "/metrics" else json.load(response)


def start_cluster(name):
    replicated = ("default", "offsets.topic", "transaction.state.log")
    settings = {"num.shards": 2, "min.insync.replicas": 2, **{f"{each}.replication.factor": 3 for each in replicated}}
    nodes = [FaultyNode(f"{name}-{number}", settings, node_id=number) for number in (1, 2, 3)]
    return Cluster.of(nodes).start().nodes
