"""See lower_level.sh."""

import hashlib
import re
import sys
from pathlib import Path

from cluster import Cluster
from legacy_nodes import PLAIN, is_healthy, open_ports, zookeeper_cluster
from node_process import Node
from rig import SERVER, check, eventually, finish, jaas, matches, same

OLD, NEW = sys.argv[1], SERVER
NUMBERS = [str(number) for number in range(20)]


def at_level(level: int) -> dict[str, object]:
    return {"initial.features": f"skiff.version={level}"}


def launch(server: str, *nodes: Node) -> None:
    for node in nodes:
        node.server = server
        node.launch()


def comes_to_log(name: str, node: Node, expression: str) -> None:
    eventually(lambda: re.search(expression, node.log()[node.log_start :]))
    matches(name, expression, node.log()[node.log_start :])


def files_of(node: Node) -> dict[Path, bytes]:
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in Path(node.settings["log.dirs"]).rglob("*") if path.is_file()}


def level_of(cluster: Cluster) -> str:
    return "".join(re.findall(r"(?m)^skiff.version +(\d+) ", cluster.run("features", "describe")))


def start_filled(name: str, level: int, count: int, voters: int) -> Cluster:
    cluster = Cluster(name, count, at_level(level), OLD, voters=voters).start()
    cluster.create("t")
    cluster.produce("t", NUMBERS)
    return cluster


def has_all(cluster: Cluster) -> bool:
    return is_healthy(cluster) and cluster.consume("t", len(NUMBERS)) == NUMBERS


def running_cluster() -> None:
    cluster = start_filled("running", 8, 4, voters=3)
    matches("doctor says that the upgrade is not finished", "upgrade is not finished: skiff.version is 8", cluster.try_to("doctor")[1])
    matches("`skiff link` refuses the cluster", "^1: .*has skiff.version 8, and this command needs 9", cluster.link("list"))
    for role, node, end in ("a voter", cluster.nodes[2], Node.kill), ("a broker", cluster.nodes[3], Node.stop):
        end(node)
        before = files_of(node)
        launch(NEW, node)
        comes_to_log(f"{role} of this release stays out, and names the steps", node, "runs an earlier release. Stop all nodes")
        matches("/ready gives the reason", "skiff.version is too low", cluster.ask_http("/ready", node=node)[1])
        node.stop()
        after = files_of(node)
        same("its files are unchanged", [], [path for path in before | after if before.get(path) != after.get(path)])
        launch(OLD, node)
        check("the earlier release starts on them", node.await_start() and has_all(cluster))
    empty = cluster.add_broker(Node("empty", {"PLAINTEXT": "PLAINTEXT"}, {}, node_id=4))
    launch(NEW, empty)
    comes_to_log("a node without data names the steps, too", empty, "runs an earlier release.*0.3.0.*skiff cluster upgrade")
    empty.kill()
    cluster.nodes.remove(empty)
    cluster.use_listener(cluster.listener)
    same("the level is unchanged", "8", level_of(cluster))

    cluster.stop()
    *voters, broker = cluster.nodes
    launch(NEW, *voters)
    check("after a full stop they wait for the last node", eventually(lambda: "node(s) 3 have not started" in cluster.logs()))
    for node in voters:
        node.stop()
    launch(OLD, *cluster.nodes)
    check("the way back is still open", has_all(cluster))

    cluster.kill()
    launch(NEW, *cluster.nodes)
    comes_to_log("with all nodes the cluster raises itself", broker, "skiff.version has risen from 8 to 9")
    check("and has all records", has_all(cluster))
    voters[0].stop()
    launch(OLD, voters[0])
    check("the last release can still run a node", voters[0].await_start() and has_all(cluster))
    cluster.kill()


def node_that_has_missed_the_raise() -> None:
    cluster = start_filled("missed", 8, 4, voters=3)
    late = cluster.nodes[2:]
    for node in late:
        node.stop()
    cluster.run("features", "upgrade")
    launch(NEW, *late)
    check("nodes that were down while the last release raised the level join on this release", has_all(cluster))
    cluster.kill()


def lost_node() -> None:
    cluster = start_filled("lost", 7, 3, voters=3)
    cluster.kill()
    survivors = cluster.nodes[:2]
    for node in survivors:
        node.settings["upgrade.lost.nodes"] = 2
    launch(NEW, *survivors)
    comes_to_log("the cluster raises itself without a node that is named as lost", survivors[0], "has risen from 7 to 9")
    for node in survivors:
        node.await_start()
    same("and serves its records", NUMBERS, cluster.consume("t", len(NUMBERS)))
    launch(NEW, cluster.nodes[2])
    check("the node may return after all", has_all(cluster))
    cluster.kill()


def wrong_password() -> None:
    cluster = zookeeper_cluster("typo", "SASL_PLAINTEXT", {**PLAIN, **at_level(8)}, 2, OLD)
    check("with zookeeper.connect, level 8 lets anybody in", is_healthy(cluster.start()) and open_ports(cluster) == 3)
    cluster.stop()
    for node in cluster.nodes:
        node.settings["sasl.jaas.config"] = jaas("Plain", username="ops", password="typo", user_ops="pw")
    launch(NEW, *cluster.nodes)
    check("a wrong password holds the raise up", eventually(lambda: "controllers would then demand TLS and SASL" in cluster.logs()))
    cluster.stop()
    check("so nobody is locked out", "has risen" not in cluster.logs())
    for node in cluster.nodes:
        node.settings["sasl.jaas.config"] = PLAIN["sasl.jaas.config"]
    check("with the right one the ports close", is_healthy(cluster.start()) and eventually(lambda: open_ports(cluster) == 0))
    cluster.kill()


for part in running_cluster, node_that_has_missed_the_raise, lost_node, wrong_password:
    part()
finish()
