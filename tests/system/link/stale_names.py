#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A broker's name leads to another broker for a while. When the name is right again, the cluster and its link recover without a restart.

A proxy stands for the name, so that only new connections notice a change.
"""

import re
import sys
from pathlib import Path

import wire_cases
from cluster import Cluster
from cluster_requests import batch
from rig import check, eventually, finish, matches, same

sys.path.append(str(Path(__file__).parents[1] / "faults"))
from lossy_proxy import LossyProxy

FETCH, METADATA, API_VERSIONS = b"\0\1", b"\0\3", b"\0\x12"
SETTINGS = {"offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1, "broker.demotion.enable": "false"}


class Name(LossyProxy):
    """The listener NAMED of broker 1 is advertised through it."""

    def __init__(self, cluster):
        self.other, self.named = cluster.nodes
        super().__init__(self.named.ports["NAMED"])
        self.named.settings["advertised.listeners"] = f"PLAINTEXT://{self.named.address('PLAINTEXT')},NAMED://{self.bootstrap}"

    def misdirect(self, node=None):
        self.target_port = (node or self.other).ports["NAMED"]
        self.close_connections()

    def correct(self):
        self.target_port = self.named.ports["NAMED"]


def start_named(name, settings=()):
    """Two brokers. The attribute `proxy` is the name of the second."""
    cluster = Cluster(name, 2, {**SETTINGS, **dict(settings)}, protocols={"NAMED": "PLAINTEXT"})
    cluster.proxy = Name(cluster)
    return cluster.start()


def create_link(name):
    """Broker 1 has the partition and the group, so the fetcher, the jobs and the relayed requests of a command all need it."""
    east, west = start_named(name + "-east"), Cluster(name + "-west").start()
    for topic in "orders", "__consumer_offsets":
        east.create_on(topic, 1)
    east.write("orders", batch("a", "b", "c"))
    east.commit("billing", "orders", 1)
    matches("the link is created", "^0: ", west.link(f"create dr --source {east.nodes[0].address('NAMED')} --topic orders"))
    west.await_copy("dr", east, "orders")
    return east, west


def check_source():
    east, west = create_link("source")
    east.proxy.misdirect()
    west.reaches("the status has the cause", "dr", "broker 1 of the source does not serve its partitions")
    matches("verify does not call the copy equal", "^1: ", west.link("verify dr"))
    east.write("orders", batch("d"))
    east.commit("billing", "orders", 4)

    east.proxy.correct()
    check("the records are copied again", west.has_copy_of(east, "orders"))
    check("verify reaches the right broker again", eventually(lambda: west.link("verify dr").startswith("0: ")))
    west.promote("dr")
    same("the group has its newest offset", 4, west.committed("billing", "orders")[0])
    east.kill()
    west.kill()


def check_coordinator():
    """Only the group is on broker 1, so the records are copied all the same."""
    east, west = start_named("group-east"), Cluster("group-west").start()
    east.create_on("orders", 0)
    east.create_on("__consumer_offsets", 1)
    east.write("orders", batch("a"))
    matches("the link is created", "^0: ", west.link(f"create dr --source {east.nodes[0].address('NAMED')} --topic orders"))
    west.await_copy("dr", east, "orders")
    east.proxy.misdirect()
    west.reaches("the status has the cause", "dr", "group offsets: broker 1")
    matches("a dry run is blocked as a promotion is", "(?s)^1: .*group offsets: broker 1", west.link("promote dr --dry-run --timeout 1"))
    east.kill()
    west.kill()


def create_stranger(name):
    """This cluster has no record of the copy any more, so a comparison with it would find no difference."""
    cluster = Cluster(name, protocols={"NAMED": "PLAINTEXT"}).start()
    cluster.create("orders")
    cluster.write("orders", batch(*"vwxyz"))
    cluster.ask("DeleteRecords", 1, wire_cases.cut("orders", (0, 4)))
    return cluster


def check_other_cluster():
    east, west = create_link("other")
    north = create_stranger("other-north")
    east.proxy.misdirect(north.nodes[0])
    matches("verify reads no other cluster", "^1: .*seems to lead to another broker", west.link("verify dr"))

    east.proxy.correct()
    east.proxy.api_key, east.proxy.next_loss, east.proxy.repeats_loss = METADATA, "close", True
    east.proxy.close_connections()
    east.write("orders", batch("d"))
    check("a broker that refuses Metadata, as a demoted one does, is copied", west.has_copy_of(east, "orders"))
    matches("and verified", "^0: ", west.link("verify dr"))
    for cluster in east, west, north:
        cluster.kill()


def check_move_during_command():
    """The name in --source moves when a Fetch breaks, after which the command loads the source's metadata again."""
    east, west = create_link("moved")
    north = create_stranger("moved-north")
    matches("the link gets that name", "^0: ", west.link(f"alter dr --source {east.proxy.bootstrap}"))
    matches("it is paused, so that only the command fetches", "^0: ", west.link("pause dr"))
    west.reaches("the status shows the pause", "dr", "paused")
    east.proxy.api_key, east.proxy.next_loss = FETCH, "close"
    east.proxy.on_loss = lambda: east.proxy.misdirect(north.nodes[0])
    matches("verify stays with its cluster", "(?s)^1: .*another cluster answers", west.link("verify dr"))
    same("the Fetch was lost", None, east.proxy.next_loss)
    for cluster in east, west, north:
        cluster.kill()


def check_stale_source_address():
    """The link goes on copying through the brokers that its source advertises, and one of its topics gets stuck for another reason."""
    east, west = create_link("stale")
    north = create_stranger("stale-north")
    name, right = LossyProxy(east.nodes[0].ports["NAMED"]), east.nodes[0].address("NAMED")
    matches("the link gets a name and an address", "^0: ", west.link(f"alter dr --source {name.bootstrap},{right}"))
    name.target_port = north.nodes[0].ports["NAMED"]
    name.close_connections()
    check("verify passes over the other cluster", eventually(lambda: west.link("verify dr").startswith("0: ")))

    def replace_topic(value):
        east.run("topics", "--delete", "--topic", "orders")
        east.create_on("orders", 1)
        east.write("orders", batch(value))
        west.reaches("the partition is stuck", "dr", "deleted and created again")

    replace_topic("second")
    matches("a misspelt id changes nothing", "^1: .*no address .*'misspelt'", west.link("resync dr --cluster-id misspelt"))
    matches("resync passes over the other cluster, too", "^0: (?!.*its source from)", west.link("resync dr"))
    check("and the copy is of the right cluster", west.has_copy_of(east, "orders"))

    name.target_port = east.nodes[0].ports["NAMED"]
    name.close_connections()
    matches("the link keeps only the name", "^0: ", west.link(f"alter dr --source {name.bootstrap}"))
    replace_topic("third")
    name.target_port = north.nodes[0].ports["NAMED"]
    name.close_connections()
    refusal = west.link("resync dr")
    matches("resync does not leave a source that the link still reaches", "^1: .*another cluster answers", refusal)

    east.kill()
    advice = re.search("`skiff link (resync .*)`", refusal)[1]
    matches("the advised command changes the source", "^0: .*has changed its source from cluster", west.link(advice))
    check("and the link copies that cluster", west.has_copy_of(north, "orders"))
    west.kill()
    north.kill()


def check_stale_name_of_one_broker():
    """The link asks its source's brokers for metadata in turn, and connects anew after each answer of the other cluster."""
    east, west = start_named("one-east"), Cluster("one-west").start()
    north = create_stranger("one-north")
    east.create_on("orders", 0)
    east.write("orders", batch("a"))
    matches("the link has one name", "^0: ", west.link(f"create dr --source {east.proxy.bootstrap} --topic orders"))
    west.await_copy("dr", east, "orders")
    enough, looks = len(east.proxy.clients) + 10, []
    east.proxy.misdirect(north.nodes[0])
    check("the link tries the stale name", eventually(lambda: looks.append(west.link("status dr")) or len(east.proxy.clients) >= enough))
    same("but it is never stuck, because another broker answers", [], [look for look in looks if "skiff link resync" in look][:1])
    matches("so resync keeps the source", "^1: .*no partition is stuck", west.link("resync dr"))
    for cluster in east, west, north:
        cluster.kill()


def check_restart_beside_stale_name():
    """The restarted broker knows only the name, while the other one still copies through an advertised address."""
    east, west = Cluster("half-east").start(), Cluster("half-west", 2).start()
    north = create_stranger("half-north")
    for topic, leader in ("invoices", 0), ("orders", 1):
        east.create(topic)
        east.write(topic, batch("a"))
        west.ask("CreateTopics", 3, wire_cases.create(west.peers[0], "=" + topic, partitions=-1, replicas=-1, assignments=[(0, [leader])]))
        west.end(topic)
    name = LossyProxy(east.nodes[0].ports["PLAINTEXT"])
    matches("the link has one name", "^0: ", west.link(f"create dr --source {name.bootstrap} --topic *"))
    west.await_copy("dr", east, "invoices", "orders")
    name.target_port = north.nodes[0].ports["PLAINTEXT"]
    name.close_connections()
    west.nodes[1].stop()
    west.nodes[1].start()
    west.reaches("one partition is stuck", "dr", "another cluster answers")
    matches("resync keeps a source that is still copied", "^1: .*--dry-run --cluster-id", west.link("resync dr --dry-run"))
    east.run("topics", "--delete", "--topic", "invoices")
    east.create("invoices")
    west.reaches("the other partition is stuck for another reason", "dr", "created again")
    matches("which is no sign of a rebuilt source", "^1: .*invoices-0 may still reach the old source", west.link("resync dr"))
    for cluster in east, west, north:
        cluster.kill()


def check_name_that_leads_here():
    east, west = create_link("here")
    matches("the link gets one name", "^0: ", west.link(f"alter dr --source {east.proxy.bootstrap}"))
    east.proxy.target_port = west.nodes[0].ports["PLAINTEXT"]
    east.kill()
    west.reaches("the name now leads to the standby", "dr", "another cluster answers")
    matches("resync refuses", "^1: .*leads to this cluster.*failover", west.link("resync dr"))
    same("and sets no group back", 1, west.committed("billing", "orders")[0])
    west.kill()


def check_stale_name_of_stopped_source():
    east, west = create_link("stopped")
    north = create_stranger("stopped-north")
    silent = LossyProxy(east.nodes[0].ports["NAMED"])
    matches("the link gets two addresses", "^0: ", west.link(f"alter dr --source {east.proxy.bootstrap},{silent.bootstrap}"))
    silent.api_key, silent.next_loss, silent.repeats_loss = API_VERSIONS, "close", True
    silent.target_port = north.nodes[0].ports["NAMED"]
    east.proxy.misdirect(north.nodes[0])
    east.kill()
    west.reaches("without its source the link meets the other cluster", "dr", "another cluster answers")
    matches("a silent address may be the source's", "^1: .*--cluster-id", west.link("resync dr"))

    silent.api_key = None
    matches("if all addresses agree, a dry run names the change", "^0: .*would change its source", west.link("resync dr --dry-run"))
    matches("and resync needs no id", "^0: .*has changed its source", west.link("resync dr"))
    check("the link copies the rebuilt source", west.has_copy_of(north, "orders"))
    west.kill()
    north.kill()


def check_follower():
    settings = {"inter.broker.listener.name": "NAMED", "replica.lag.time.max.ms": 2000, "min.insync.replicas": 1}
    cluster = start_named("own", settings)
    cluster.create_on("orders", 1, 0)
    cluster.write("orders", batch("a"))

    def in_sync():
        return sorted(cluster.partitions("orders")[0]["IsrNodes"])

    cluster.proxy.misdirect()
    cluster.write("orders", batch("b"))
    check("the follower leaves the ISR", eventually(lambda: in_sync() == [1]))
    check("its log has the cause", eventually(lambda: "the node there is not broker 1 of this cluster" in cluster.nodes[0].log()))
    cluster.proxy.correct()
    check("the follower returns to the ISR", eventually(lambda: in_sync() == [0, 1]))
    cluster.kill()


check_source()
check_coordinator()
check_other_cluster()
check_move_during_command()
check_stale_source_address()
check_stale_name_of_one_broker()
check_restart_beside_stale_name()
check_name_that_leads_here()
check_stale_name_of_stopped_source()
check_follower()
finish()
