"""See tool_apis_mixed.sh."""

import json
import re
import sys

import rig
from clusters import Cluster, batch
from rig import check, finish, matches, same

SERVERS = {"old": sys.argv[1], "new": rig.SERVER}
TOOLS = {"old": sys.argv[1], "new": rig.TOOL}


def private_requests(cluster):
    """The private APIs that the first node has served."""
    counted = re.findall(r'skiff_requests_total\{api="(\w+)"\} [1-9]', cluster.http("/metrics"))
    return set(counted) & {"NodeFacts", "ListConnections", "QueryLinks", "ChangeLink"}


def check_reports(what, cluster):
    status, said = rig.tool("doctor", "--bootstrap-server", cluster.address)
    check(f"{what}: doctor gets the node's facts", status == 0 and "does not report" not in said, said)
    listed = [json.loads(line) for line in cluster.run("cluster", "connections", "--json").splitlines()]
    same(f"{what}: the connections lack the command's own", [], [each for each in listed if "onnections" in (each["software"] or "")])


def check_link(what, source, destination):
    """A promotion and a reversal send both queries and changes through the relay. Returns the private APIs that the source has
    served before it has a link of its own."""
    source.create("orders", partitions=2)
    source.write("orders", batch("first"))
    source.commit("reader", "orders", 1)
    matches(f"{what}: a link is created", "^0: .*created link", destination.link(f"create dr --source {source.address} --topic *"))
    destination.await_copy("dr", source, "orders")
    same(f"{what}: group offsets follow", 1, destination.committed("reader", "orders")[0])
    matches(f"{what}: it is promoted", "^0: .*nothing is lost", destination.link("promote dr"))
    matches(f"{what}: the source is read-only", "^[1-9]", source.refusal("orders"))
    relayed = private_requests(source)
    matches(f"{what}: it is reversed", "^0: .*reversed link dr", destination.link("reverse dr"))
    return relayed


def check_versions(tools, here, there):
    what, rig.TOOL = f"{tools} tools, {here} destination, {there} source", TOOLS[tools]
    source = Cluster(f"source-{tools}-{here}-{there}", server=SERVERS[there]).start()
    destination = Cluster(f"destination-{tools}-{here}-{there}", server=SERVERS[here]).start()
    check_reports(what, destination)
    relayed = check_link(what, source, destination)
    is_private = tools == here == "new"
    same(f"{what}: private keys at the destination", is_private, {"NodeFacts", "ListConnections"} <= private_requests(destination))
    same(f"{what}: and through the relay", is_private and there == "new", "ChangeLink" in relayed)
    source.stop()
    destination.stop()


def check_mixed_destination(upgraded):
    """Node 0 is the only controller. The cluster stays at the level of the release."""
    rig.TOOL = TOOLS["new"]
    source, destination = Cluster(f"source{upgraded}-").start(), Cluster(f"mixed{upgraded}-", 2, server=SERVERS["old"])
    controller, broker = destination.nodes
    for node in destination.nodes:
        node.settings["controller.quorum.voters"] = "0@" + controller.address("CONTROLLER")
    broker.settings.update({"process.roles": "broker", "listeners": "PLAINTEXT://" + broker.address("PLAINTEXT")})
    destination.start()
    broker.stop()
    controller.stop()
    destination.nodes[upgraded].server = SERVERS["new"]
    destination.start()
    check_link(f"only node {upgraded} is new", source, destination)
    same("no node has got a key that it does not know", [], re.findall(r"key 190\d\d", controller.log() + broker.log()))
    broker.stop()
    controller.stop()
    source.stop()


for versions in ("new new new", "new new old", "new old new", "old new new"):
    check_versions(*versions.split())
for node_id in (0, 1):
    check_mixed_destination(node_id)
finish()
