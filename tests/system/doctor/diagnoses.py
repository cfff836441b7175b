#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""health, doctor, node list and the dashboard name the cause, and say what they have not checked."""
import json
import re
import shutil
import signal
import struct
import urllib.request

from caller import Caller
from cluster import Cluster
from node_process import Node
from rig import AUTHORIZER, check, eventually, finish, jaas, matches, properties, reserve_port, same, tool

HTTP = reserve_port()
SETTINGS = {**AUTHORIZER, "super.users": "User:ANONYMOUS", "sasl.enabled.mechanisms": "PLAIN", "initial.features": "transaction.version=1",
            "sasl.jaas.config": jaas("Plain", user_app="x"), "log.flush.policy": "os"}
APP = properties("app.properties", {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
                                    "sasl.jaas.config": jaas("Plain", username="app", password="x")})
nodes = [Node(f"node{i}", {"PLAINTEXT": "PLAINTEXT", "SASL": "SASL_PLAINTEXT"}, SETTINGS, node_id=i) for i in range(3)]
nodes[0].settings["admin.http.listener"] = f"127.0.0.1:{HTTP}"
Cluster.of(nodes).start()


def skiff(words, text="", listener="PLAINTEXT"):
    return tool(*words.split(), "--bootstrap-server", nodes[0].address(listener), text=text)[1]


def page(path):
    with urllib.request.urlopen(f"http://127.0.0.1:{HTTP}{path}", timeout=60) as answer:
        return json.load(answer)


def problems():
    return json.dumps(page("/cluster")["problems"])


def shows(name, view, wanted, unwanted="(?!)"):
    def is_right():
        is_right.text = view()
        return re.search(wanted, is_right.text) and not re.search(unwanted, is_right.text)
    check(name, eventually(is_right), is_right.text)


def all_show(name, wanted, unwanted="(?!)"):
    for view, ask in (("doctor", lambda: skiff("doctor")), ("the dashboard", problems)):
        shows(f"{view} shows {name}", ask, wanted, unwanted)


def lacking_rights():
    for words in ("health", "doctor", "node list", "node drain 2"):
        shows(f"{words} tells a user without rights what it has not checked",
              lambda w=words: skiff(f"{w} --command-config {APP}", listener="SASL"),
              "may not Describe the cluster", "(?i)no (active )?controller|unreachable|upgrade it|unhealthy")
    matches("the producer names the right that it lacks", "needs Write on the topic",
            skiff(f"console-producer --topic t --command-config {APP}", "x\n", "SASL"))


def upgrade():
    nodes[2].stop()
    shows("an upgrade warns of a node that is down", lambda: skiff("cluster upgrade --dry-run"),
          r"(?s)node\(s\) 2 have not answered.*[1-9] partition\(s\) are under-replicated")
    nodes[2].start()
    skiff("cluster wait --node 2 --timeout 60s")
    matches("and says that there is no way back", "no way back", skiff("features upgrade"))


def groups():
    def find():
        return Caller(nodes[0].ports["PLAINTEXT"]).ask("FindCoordinator", 1, {"Key": "g"})
    assert eventually(lambda: find()["ErrorCode"] == 0)
    caller = Caller(find()["Port"])

    def join():
        joined = caller.ask("JoinGroup", 0, {"GroupId": "g", "SessionTimeoutMs": 600_000, "ProtocolType": "consumer",
                                             "Protocols": [{"Name": "range"}]})
        return joined["ErrorCode"] == 0 and {"GroupId": "g", "GenerationId": joined["GenerationId"], "MemberId": joined["MemberId"]}
    skiff("console-producer --topic t", "x\n" * 150_000)
    member = eventually(join)
    first_partition = struct.pack(">hih1siii", 0, 1, 1, b"t", 1, 0, -1)
    caller.ask("SyncGroup", 0, {**member, "Assignments": [{"MemberId": member["MemberId"], "Assignment": first_partition}]})
    same("a partition without a commit has a lag", [150_000, 1], [page("/groups/g").get(key) for key in ("lag", "uncommitted_partitions")])
    shows("which is a problem", problems, "150000 records behind.*committed nothing", "rebalanced")

    def after_rebalances(view):
        for _ in range(4):
            caller.ask("LeaveGroup", 0, {"GroupId": "g", "MemberId": member["MemberId"]})
            member.update(join())
        return view()
    for name, view in (("health", lambda: skiff("health")), ("the dashboard", problems)):
        shows(f"{name} shows a group that keeps rebalancing", lambda v=view: after_rebalances(v), "g has rebalanced .* a member left")


def slow_stop():
    """A broker that stops waits until the others know its successors, and answers meanwhile."""
    nodes[1].process.send_signal(signal.SIGSTOP)
    nodes[2].process.terminate()
    text = eventually(lambda: "have no leader" in (said := skiff("doctor --timeout-ms 300")) and said or nodes[2].process.poll() == 0)
    check("a broker that stops is not taken for a lost disk", "none is known" not in str(text), text)
    nodes[1].process.send_signal(signal.SIGCONT)
    nodes[2].process.wait(60)


def full_disk():
    all_show("a broker that is down", "(?i)start the missing brokers")
    nodes[2].settings["log.dir.reserved.bytes"] = 1 << 60
    nodes[2].start()
    all_show("a full disk, without its consequences", "is full", "(?i)start the|in.sync replica|too few|space left")
    matches("so does node list", "disk of node 2 is full", skiff("node list"))
    matches("and the producer", "disk of node 2 is full", skiff("console-producer --topic pair --command-property retries=0", "x\n"))
    del nodes[2].settings["log.dir.reserved.bytes"]


def lost_copy():
    nodes[2].stop()
    shutil.rmtree("node2.data")
    nodes[2].start()
    all_show("that the only copy is lost", "brokers run, but none is known to have all records", "(?i)start the|bring back the brokers")


def one_voter():
    skiff("quorum remove 1 2 --yes")
    shows("one voter among three controllers is not healthy", lambda: skiff("health"), "^degraded: only 1 of 3 nodes can vote")
    skiff("quorum add 1 2")


for topic, replicas in (("t", "0"), ("pair", "0:2 --config min.insync.replicas=2"), ("single", "2")):
    skiff(f"topics --create --topic {topic} --replica-assignment {replicas}")
skiff("console-producer --topic single", "x\n")
lacking_rights()
upgrade()
groups()
one_voter()
slow_stop()
full_disk()
lost_copy()
finish()
