"""See rebuilt.sh."""

import os
import pty
import re
import shutil
import subprocess

from clusters import Cluster, batch
from features import why_lacking
from rig import TOOL, check, eventually, finish, matches, same
from terminal_output import read_to_end


def create_link(name, *topics, partitions=1):
    east, west = Cluster(name + "-east").start(), Cluster(name + "-west").start()
    for topic in topics:
        east.create(topic, partitions=partitions)
        east.write(topic, batch(*"abcde"))
        east.commit("billing", topic, 3)
    west.create_link("dr", east)
    west.await_copy("dr", east, *topics)
    return east, west


def rebuild(east, west, *topics):
    east.kill()
    shutil.rmtree(east.nodes[0].settings["log.dirs"])
    east = east.other_connections().start()
    for topic in topics:
        east.create(topic)
        east.write(topic, batch("new"))
        east.commit("billing", topic, 1)
    west.reaches("the link meets the new cluster", "dr", "another cluster answers")
    return east


def advice_of(refusal):
    return re.search("`skiff link (resync .*)`", refusal)[1]


def check_question(west):
    name = "the question on a terminal names the change of cluster"
    if reason := why_lacking("pseudo-terminals"):
        check(f"{name} # SKIP {reason}", True)
        return
    person, terminal = pty.openpty()
    with subprocess.Popen([TOOL, "link", "resync", "dr", "-b", west.address], stdin=terminal, stdout=terminal, stderr=terminal):
        os.close(terminal)
        shown = b""
        while b"[y/N]" not in shown:
            shown += os.read(person, 4096)
        os.write(person, b"n\n")
        read_to_end(person)
    os.close(person)
    matches(name, r"copy cluster \S+ in place of " + west.status("dr")["source_cluster"], shown.decode())


def check_fewer_partitions():
    east, west = create_link("fewer", "orders", partitions=2)
    east = rebuild(east, west, "orders")
    refusal = west.link("resync dr")
    matches("a cluster without a fitting topic needs its id", "^1: .*fewer partitions.*--cluster-id", refusal)
    outcome = west.link(advice_of(refusal))
    matches("with it the source changes", "(?s)^1: (?=.*has changed its source).*`skiff topic delete orders`", outcome)
    west.run("topics", "--delete", "--topic", "orders")
    west.reaches("the link is healthy after the advised deletion", "dr", "\nhealthy")
    check("and has copied the topic anew", west.has_copy_of(east, "orders"))
    east.kill()
    west.kill()


def check_link_without_topics():
    east, west = create_link("empty", "orders")
    east.kill()
    west.run("topics", "--delete", "--topic", "orders")
    shutil.rmtree(east.nodes[0].settings["log.dirs"])
    east = east.other_connections().start()
    east.create("invoices")
    east.write("invoices", batch("new"))
    refusal = west.link("resync dr")
    matches("a link without topics takes the advised id", "^0: .*has changed its source", west.link(advice_of(refusal)))
    west.reaches("it finds the new topic", "dr", "invoices")
    check("and copies it", west.has_copy_of(east, "invoices"))
    east.kill()
    west.kill()


def check_exact_failover(west):
    """The exact moment must be one that lacks `invoices`, and has all of `orders`."""
    assert eventually(lambda: re.match("(?s)0: (?!.*each replica)", west.link("failover dr --exact --dry-run")))
    matches("an exact failover names the topic", "(?s)^0: .*lost: .*topic invoices", west.link("failover dr --exact"))
    same("the group keeps its offset in it", 3, west.committed("billing", "invoices")[0])
    matches("a second run sets no group", "(?s)^0: (?!.*is set to)", west.link("failover dr --exact"))


def check_topic_left_out():
    east, west = create_link("left", "orders", "invoices")
    east = rebuild(east, west, "orders", "invoices")
    check_question(west)
    matches("resync says what --topic leaves out", "(?s)^0: .*keep the old cluster's records", west.link("resync dr --topic orders"))
    check("the chosen topic is copied", west.has_copy_of(east, "orders"))
    west.reaches("the other one is stuck", "dr", "resync dr --topic invoices")
    check_exact_failover(west)
    east.kill()
    west.kill()


def check_replaced_topic():
    east, west = create_link("replaced", "orders", "invoices")
    east.run("topics", "--delete", "--topic", "invoices")
    east.create("invoices")
    west.reaches("the topic is stuck", "dr", "created again")
    west.await_copy("dr", east, "orders")
    east.write("orders", batch("f"))
    check("a later record is copied", west.has_copy_of(east, "orders"))
    check_exact_failover(west)
    east.kill()
    west.kill()


check_fewer_partitions()
check_link_without_topics()
check_topic_left_out()
check_replaced_topic()
finish()
