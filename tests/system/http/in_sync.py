#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""/ready?in-sync, the probe for rolling restarts. A throttle stands in for a large backlog."""
import http.client
import shutil

from cluster import Cluster
from rig import check, eventually, finish, matches, same, tool


def get(node, path):
    connection = http.client.HTTPConnection(node.settings["admin.http.listener"], timeout=30)
    connection.request("GET", path)
    response = connection.getresponse()
    return response.status, response.read().decode()


def is_in_sync(node):
    return get(node, "/ready?in-sync")[0] == 200


def run(command, *arguments, text=""):
    status, output = tool(command, "--bootstrap-server", nodes[0].address("PLAINTEXT"), *arguments, text=text)
    assert status == 0, output
    return output


def throttle(rate):
    run("configs", "--alter", "--broker", 2, "--add-config", f"follower.replication.throttled.rate={rate}")


def isr(topic):
    return sorted(run("topics", "--describe", "--topic", topic).split("Isr:")[1].split()[0].split(","))


nodes = Cluster("node", 3).launch().nodes
check("a new cluster is in sync", eventually(lambda: all(map(is_in_sync, nodes))))
run("topics", "--create", "--topic", "t", "--replica-assignment", "0:1:2", "--config", "follower.replication.throttled.replicas=*")
throttle(10000)
nodes[2].stop()
run("console-producer", "--topic", "t", text=("x" * 50000 + "\n") * 100)
check("a node that stops does not affect the others", all(map(is_in_sync, nodes[:2])))

nodes[2].start()
check("/ready does not wait for a backlog", eventually(lambda: get(nodes[2], "/ready")[0] == 200))
matches("/ready?in-sync does", r"^\(503, .*not caught up since the start: 1", str(get(nodes[2], "/ready?in-sync")))
throttle(10**9)
same("it ends with a full ISR", ["0", "1", "2"], eventually(lambda: is_in_sync(nodes[2])) and isr("t"))

nodes[2].stop()
shutil.rmtree(nodes[2].settings["log.dirs"])
nodes[2].launch()
check("a node with an empty disk gets in sync", eventually(lambda: is_in_sync(nodes[2])))
nodes[1].process.kill()
check("then the quorum and the ISR can do without another node", eventually(lambda: isr("t") == ["0", "2"]))
finish()
