#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The source is rebuilt with a new cluster id, or deletes a topic. What the link leaves behind keeps its records."""

import os
import pty
import re
import shutil
import subprocess

from cluster import Cluster
from cluster_requests import batch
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
    matches(name, "copy another cluster in place of " + west.status("dr")["source_cluster"], shown.decode())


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


def check_topic_left_out():
    """The old source comes back with its disk, so the change to the rebuilt one was a mistake."""
    east, west = create_link("left", "orders", "invoices")
    disk, old_id = east.nodes[0].settings["log.dirs"], west.status("dr")["source_cluster"]
    east.stop()
    shutil.copytree(disk, disk + ".old")
    east = rebuild(east, west, "orders", "invoices")
    check_question(west)
    matches("resync says what --topic leaves out", "(?s)^0: .*keep the old cluster's records", west.link("resync dr --topic orders"))
    check("the chosen topic is copied", west.has_copy_of(east, "orders"))
    west.reaches("the other one is stuck", "dr", "resync dr --topic invoices")

    east.kill()
    shutil.rmtree(disk)
    os.rename(disk + ".old", disk)
    east = east.other_connections().start()
    west.reaches("the link meets the old cluster", "dr", "another cluster answers")
    matches("and changes back", "^0: .*has changed its source", west.link(f"resync dr --topic orders --cluster-id={old_id}"))
    east.write("invoices", batch("f"))
    check("and the copy that was left out goes on", west.has_copy_of(east, "invoices"))
    east.kill()
    west.kill()


def check_replaced_topic(name, option):
    east, west = create_link(name, "orders", "invoices")
    east.run("topics", "--delete", "--topic", "invoices")
    east.create("invoices")
    west.reaches("the topic is stuck", "dr", "created again")
    assert eventually(lambda: west.link(f"failover dr --topic invoices --dry-run {option}").startswith("0: "))
    matches(f"the {name} failover names it", "(?s)^0: .*lost: .*topic invoices", west.link(f"failover dr --topic invoices {option}"))
    west.write("invoices", batch("production"))
    kept = west.batches("invoices")
    matches("the rest of the link has a drill", "^0: ", west.link("failover dr"))
    matches("follow leaves the topic alone", "(?s)^0: .*invoices stays as it is", west.link("follow dr"))
    same("so it keeps its records", kept, west.batches("invoices"))
    east.kill()
    west.kill()


def check_dry_run_without_work():
    east, west = create_link("moved", "orders")
    matches("the only topic is promoted", "^0: ", west.link("promote dr --topic orders"))
    matches("a dry run for the link waits for no offsets", "^0: ", west.link("promote dr --dry-run --timeout 1"))
    east.kill()
    west.kill()


check_fewer_partitions()
check_link_without_topics()
check_topic_left_out()
check_replaced_topic("plain", "")
check_replaced_topic("exact", "--exact")
check_dry_run_without_work()
finish()
