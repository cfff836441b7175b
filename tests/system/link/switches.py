#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Drills and switches leave nothing behind by which a later one would lose or skip records.

The cases mostly wait for the link's rounds, so they run side by side, each with two clusters of its own.
"""

import itertools
import os
import pty
import re
import shutil
import struct
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import wire_cases
from cluster import Cluster
from cluster_requests import TRANSACTIONAL, Transaction, batch
from features import why_lacking
from rig import AUTHORIZER, TOOL, check, eventually, finish, matches, same, tool
from terminal_output import read_to_end
from wire_cases_share import ACCEPT, LIMITS, acks, starts
from wire_peer import decode_request

sys.path.append(str(Path(__file__).parents[1] / "faults"))
from lossy_proxy import LossyProxy

CASES = []
MANY_PARTITIONS = 300
FETCH, LIST_OFFSETS, OFFSET_COMMIT, DESCRIBE_CONFIGS = b"\0\x01", b"\0\x02", b"\0\x08", b"\0\x20"
EARLIEST, EARLIEST_LOCAL, LAST_TIERED = -2, -4, -5
NO_RETENTION = {"log.retention.check.interval.ms": 3600000, "log.initial.task.delay.ms": 3600000}


def case(function):
    CASES.append(function)
    return function


def linked_pair(name, options="", east=None, west=None):
    """The link dr copies all topics. The topic orders has six records in the first of its two partitions."""
    east, west = (east or Cluster(name + "-east")).start(), (west or Cluster(name + "-west")).start()
    east.create("orders", partitions=2)
    east.write("orders", batch(*"abcdef"))
    west.create_link("dr", east, "--topic * " + options)
    assert west.has_copy_of(east, "orders")
    return east, west


def offsets_of_records(cluster, topic):
    return [int(offset) for offset in cluster.run("consume", topic, "--exit-at-end", "--print", "offset").split()]


def tiered_cluster(name, count=1):
    bucket = Path(name + "-bucket").absolute()
    bucket.mkdir()
    return Cluster(name, count, settings={"remote.log.storage.system.enable": "true", "remote.log.storage.url": f"file://{bucket}"})


class HoldingProxy(LossyProxy):
    """Calls a function before it passes a request of one API on."""

    before_request = None

    def forward(self, source, target, passes):
        def holds_request(frame):
            if self.before_request and frame[4:6] == self.api_key and source.getsockname() == self.listener.getsockname():
                self.before_request()
            return passes(frame)

        super().forward(source, target, holds_request)


class BreakingProxy(LossyProxy):
    """Closes the connection at each request for which a function is true."""

    breaks = None

    def forward(self, source, target, passes):
        def passes_request(frame):
            return not ((breaks := self.breaks) and breaks(frame))

        super().forward(source, target, passes_request if source.getsockname() == self.listener.getsockname() else passes)


def is_lookup_by_time(frame):
    topics = decode_request(frame)["Topics"] if frame[4:6] == LIST_OFFSETS else []
    return any(partition["Timestamp"] >= 0 for topic in topics for partition in topic["Partitions"])


def trim_copy(east, west, topic, *settings):
    """Makes a topic with four records that are an hour old and a new one. The copy lacks the old ones."""
    east.create(topic, "retention.by.arrival=false", *settings)
    east.write(topic, wire_cases.batch([b"old"] * 4, timestamp=int(time.time() - 3600) * 1000))
    east.write(topic, batch("new"))
    assert west.has_copy_of(east, topic)
    west.ask("DeleteRecords", 1, wire_cases.cut(topic, (0, 4)))


def put_behind_proxies(cluster):
    proxies = [HoldingProxy(node.ports["PLAINTEXT"]) for node in cluster.nodes]
    for node, proxy in zip(cluster.nodes, proxies, strict=True):
        node.settings["advertised.listeners"] = "PLAINTEXT://" + proxy.bootstrap
    return proxies


@case
def moved_leader():
    east = Cluster("leader-east", 2)
    proxies = put_behind_proxies(east)
    east, west = linked_pair("leader", east=east)
    west.link("failover dr")
    one_move = threading.Lock()  # A move in the other direction would cancel the one that a proxy is waiting for.

    def move_away(broker):
        own = east.other_connections()
        topics = [{"Name": "orders", "Partitions": [{"PartitionIndex": 0, "Replicas": [1 - broker]}]}]
        request = wire_cases.list_offsets(-1, "orders", [0])
        with one_move:
            own.ask("AlterPartitionReassignments", 0, {"TimeoutMs": 60000, "Topics": topics})
            assert eventually(lambda: own.peers[broker].ask("ListOffsets", 3, request)["Topics"][0]["Partitions"][0]["ErrorCode"])

    # The partition leaves whichever broker is asked, because a late request of the link can move it before the command starts.
    for broker, proxy in enumerate(proxies):
        proxy.api_key, proxy.before_request = LIST_OFFSETS, lambda broker=broker: move_away(broker)
    status, output = tool("link", "reverse", "dr", "--bootstrap-server", west.address)
    for proxy in proxies:
        proxy.before_request = None
    matches("a reversal that meets a new leader says what to do", "^1: .*orders-0 .*changed meanwhile.*try again", f"{status}: {output}")
    matches("and the next one succeeds", "^0: .*reversed link", west.link("reverse dr"))
    return east, west


@case
def absent_leader():
    east, west = linked_pair("absent", east=Cluster("absent-east", 3))
    topics = [{"Name": "orders", "Partitions": [{"PartitionIndex": 0, "Replicas": [2]}]}]
    east.ask("AlterPartitionReassignments", 0, {"TimeoutMs": 60000, "Topics": topics})
    assert eventually(lambda: east.partitions("orders")[0]["ReplicaNodes"] == [2])
    west.link("failover dr")
    east.nodes[2].stop()
    matches("a reversal that meets no leader says what to do", "^1: .*orders-0 .*Start the brokers", west.link("reverse dr"))
    east.nodes[2].launch()
    assert eventually(east.is_whole, 300) and east.end("orders") == 6
    matches("and it succeeds when the leader is back", "^0: .*reversed link", west.link("reverse dr"))
    return east, west


@case
def unknown_expiry():
    """The copy lacks records that the source is free to delete, but the source breaks off the request that would show this."""
    east, west = Cluster("expiry-east", settings=NO_RETENTION), Cluster("expiry-west", settings=NO_RETENTION)
    proxy = BreakingProxy(east.nodes[0].ports["PLAINTEXT"])
    east.nodes[0].settings["advertised.listeners"] = "PLAINTEXT://" + proxy.bootstrap
    east.address = proxy.bootstrap
    linked_pair("expiry", east=east, west=west)
    trim_copy(east, west, "old", "retention.ms=600000")
    matches("a copy may lack expired records", "^0: the copy matches", west.link("verify dr"))
    proxy.breaks = is_lookup_by_time
    shown = west.link("verify dr")
    matches("without the source's response, that cannot be checked", "^1: .*old-0: could not check: .*just stopped, try again", shown)
    check("and the login is not suspected", "TLS" not in shown, shown)
    matches("a promotion calls nothing lost", "^1: (?!.*lost).*unknown whether .* have expired: .*try again", west.link("promote dr"))
    matches("nor does one that accepts a loss", "^0: (?!.*lost).*unknown: old-0 lacks", west.link("promote dr --dry-run --accept-loss"))
    matches("nor a failover", "^0: (?!.*lost:).*unknown: old-0 lacks", west.link("failover dr --dry-run"))
    proxy.breaks = lambda frame: frame[4:6] == DESCRIBE_CONFIGS
    matches("the same holds if the retention is unknown", "^1: (?!.*lost).*unknown: old-0 lacks", west.link("promote dr --dry-run"))
    proxy.breaks = is_lookup_by_time
    west.link("failover dr")
    matches("and follow sets nothing aside", "^1: .*nothing was cut.*oldest records of old", west.link("follow dr"))
    proxy.breaks = None
    matches("until the source responds", "^0: (?!.*aside).*follows its source again", west.link("follow dr"))
    return east, west


def write_segments(cluster, topic):
    """Writes four batches of 10 KB that are about an hour old. With segment.ms=1000, each gets a segment."""
    for i in range(4):
        cluster.write(topic, wire_cases.batch([b"x" * 10000], timestamp=int(time.time() - 3600 + 2 * i) * 1000))


@case
def retention_in_drill():
    """The source keeps all its records. Retention runs only where DeleteRecords starts it."""
    east, west = linked_pair("limit", east=Cluster("limit-east", settings=NO_RETENTION), west=Cluster("limit-west", settings=NO_RETENTION))
    limits = {"pushed": 35000, "due": 35000, "roomy": 99000, "full": 25000, "raised": 25000, "archive": 35000}
    for topic, limit in limits.items():
        east.create(topic, "segment.ms=1000", f"retention.bytes={limit}")
    east.create("longer", "retention.ms=600000", "retention.by.arrival=false")
    for topic in (*limits, "longer"):
        write_segments(east, topic)
    east.create("timeless")
    east.write("timeless", wire_cases.batch([b"a"], timestamp=-1))
    east.write("timeless", batch("b"))
    west.await_copy("dr", east, *limits, "longer", "timeless")
    west.link("failover dr")
    east.ask("DeleteRecords", 1, wire_cases.cut("archive", (0, 3)))
    for topic in ("pushed", "due", "roomy", "archive"):
        west.write(topic, batch("d" * 10000))
    for topic in ("pushed", "full", "raised", "timeless"):
        west.ask("DeleteRecords", 1, wire_cases.cut(topic, (0, 1)))
    east.run("configs", "--alter", "--topic", "raised", "--add-config", "retention.bytes=99000")
    east.run("configs", "--alter", "--topic", "longer", "--add-config", "retention.ms=-1")
    assert eventually(lambda: "retention.ms=-1" in east.run("configs", "--describe", "--topic", "longer"))
    cuts = dict(re.findall(r"(\w+)-0: each replica sets offsets (\d+)", west.link("follow dr")))
    same("records that a drill has pushed over the size limit are copied again", "1", cuts.get("pushed"))
    same("also if a replica has yet to delete them", "0", cuts.get("due"))
    same("or if the source's size limit has been raised", "1", cuts.get("raised"))
    same("or its retention.ms", "0", cuts.get("longer"))
    same("or if they have no timestamp", "1", cuts.get("timeless"))
    same("a log below its limit loses only the drill's records", "4", cuts.get("roomy"))
    same("and so does a full one whose oldest records the source no longer has", "4", cuts.get("archive"))
    same("a full one that the drill has left alone loses nothing", None, cuts.get("full"))
    check("the link gets the records back", all(west.has_copy_of(east, topic) for topic in ("pushed", "due", "timeless")))
    return east, west


@case
def purge_during_prompt():
    if reason := why_lacking("pseudo-terminals"):
        check(f"follow looks again after its prompt # SKIP {reason}", True)
        return ()
    east, west = linked_pair("prompt")
    west.link("failover dr")
    person, terminal = pty.openpty()
    command = [TOOL, "link", "follow", "dr", "--bootstrap-server", west.address]
    with subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal) as follow:
        os.close(terminal)
        shown = b""
        while b"[y/N]" not in shown:
            shown += os.read(person, 4096)
        west.ask("DeleteRecords", 1, wire_cases.cut("orders", (0, 2)))
        os.write(person, b"yes\n")
        shown += read_to_end(person)
    os.close(person)
    outcome = f"{follow.returncode}: {shown.partition(b'[y/N]')[2].decode()}"
    matches("follow looks again after its prompt", "^1: .*nothing was cut.*orders-0 may have lost", outcome)
    west.link("follow dr")
    check("and the next run gets the records back", west.has_copy_of(east, "orders"))
    return east, west


@case
def history_of_a_compacted_topic():
    """The source has compacted away more than the standby's retention has deleted."""
    east, west = linked_pair("history", "--config cleanup.policy=delete", west=Cluster("history-west", settings=NO_RETENTION))
    compacted = "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0", "min.compaction.lag.ms=86400000"
    topics = {"state": "retention.ms=86400000", "forever": "retention.ms=-1"}
    for topic, retention in topics.items():
        east.create(topic, *compacted, retention)
        for age in (80, 60, 40, 20, 0):
            east.write(topic, wire_cases.batch([b"x"], key=b"k", timestamp=int((time.time() - age) * 1000)))
        assert west.has_copy_of(east, topic)
        east.run("configs", "--alter", "--topic", topic, "--add-config", "min.compaction.lag.ms=0")
    assert eventually(lambda: all(offsets_of_records(east, topic)[0] >= 3 for topic in topics))
    for topic in topics:
        west.ask("DeleteRecords", 1, wire_cases.cut(topic, (0, 1)))
    matches("a copy does not lack what the source has compacted away", "^0: ", west.link("verify dr"))
    west.link("failover dr")
    matches("the drill ends", "^0: ", west.link("follow dr"))
    for topic, retention in topics.items():
        east.write(topic, batch("later", key=b"k"))
        assert eventually(lambda topic=topic: west.end(topic) == 6)
        same(f"and the standby keeps the history with {retention}", [1, 2, 3, 4, 5], offsets_of_records(west, topic))
    return east, west


@case
def start_inside_a_batch():
    """The header of a batch has only the latest timestamp, and keeps the first offset after compaction."""
    east, west = linked_pair(
        "inside", east=Cluster("inside-east", settings=NO_RETENTION), west=Cluster("inside-west", settings=NO_RETENTION)
    )
    now = int(time.time() * 1000)
    east.create("mixed")
    records = wire_cases.record(0, b"a", b"x") + wire_cases.record(1, b"b", b"x", timestamp_delta=now + 1)
    east.write("mixed", wire_cases.batch([b"x"] * 2, timestamp=-1, latest=now, records=records))
    east.create(
        "thinned", "cleanup.policy=compact,delete", "segment.bytes=1048576", "min.cleanable.dirty.ratio=0", "min.compaction.lag.ms=86400000"
    )
    east.write(
        "thinned", wire_cases.batch([b"x"] * 2, timestamp=-1, records=wire_cases.record(0, b"k", b"x") + wire_cases.record(1, b"j", b"x"))
    )
    for _ in range(3):
        east.write("thinned", wire_cases.batch([b"x" * 600000], key=b"k", timestamp=now - 60000))
    west.await_copy("dr", east, "mixed", "thinned")
    east.run("configs", "--alter", "--topic", "thinned", "--add-config", "min.compaction.lag.ms=0")
    assert eventually(lambda: offsets_of_records(east, "thinned")[0] == 1)
    for topic in "mixed", "thinned":
        west.ask("DeleteRecords", 1, wire_cases.cut(topic, (0, 1)))
    matches("a record that compaction has taken out of a batch is not missed", "^0: ", west.link("verify dr --topic thinned"))
    matches("one without a timestamp is, though its batch has one", "^1: .*no timestamps", west.link("verify dr --topic mixed"))
    matches("and it blocks a promotion", "^1: .*mixed-0", west.link("promote dr --dry-run"))
    west.link("failover dr")
    west.link("follow dr")
    check("follow gets it back", eventually(lambda: offsets_of_records(west, "mixed") == [0, 1]))
    return east, west


@case
def stale_high_watermark():
    """The source returns without a follower, so its high watermark is below the records that a drill has purged at the standby."""
    east = Cluster("stale-east", 3, settings={"replica.high.watermark.checkpoint.interval.ms": 3600000}).start()
    west = Cluster("stale-west").start()
    east.run(
        "topics",
        "--create",
        "--topic",
        "t",
        "--replica-assignment",
        "0:1",
        "--config",
        "retention.ms=-1",
        "--config",
        "min.insync.replicas=2",
    )
    west.create_link("dr", east)
    for value in "abcdef":
        east.write("t", batch(value))
    west.await_copy("dr", east, "t")
    east.kill()
    west.link("failover dr")
    west.ask("DeleteRecords", 1, wire_cases.cut("t", (0, 4)))
    for node in east.nodes[0], east.nodes[2]:
        node.launch()
    assert eventually(lambda: re.search("(?s)^0: |high watermark", west.link("follow dr --dry-run")))
    matches("follow does not take unread records for expired ones", "^1: .*nothing was cut.*high watermark", west.link("follow dr"))
    east.nodes[1].launch()
    assert eventually(lambda: west.link("follow dr").startswith("0: "))
    check("and gets them back when the source is whole", eventually(lambda: west.begin("t") == 0) and west.has_copy_of(east, "t"))
    return east, west


@case
def source_that_cannot_be_read():
    east = Cluster("unread-east")
    proxy = BreakingProxy(east.nodes[0].ports["PLAINTEXT"])
    east.nodes[0].settings["advertised.listeners"] = "PLAINTEXT://" + proxy.bootstrap
    east.address = proxy.bootstrap
    east, west = linked_pair("unread", east=east)
    proxy.breaks = lambda frame: frame[4:6] == FETCH
    restart(west)
    check("resync says what the link has yet to check", eventually(lambda: "has not checked each partition" in west.link("resync dr")))
    east.ask("DeleteRecords", 1, wire_cases.cut("orders", (0, 6)))
    west.link("failover dr")
    west.write("orders", batch("drill"))
    west.ask("DeleteRecords", 1, wire_cases.cut("orders", (0, 8)))
    matches("follow does not fetch from an empty log, where it would have to wait", "^0: ", west.link("follow dr --dry-run"))
    return east, west


@case
def size_limit_after_abort():
    east, west = linked_pair("mark", east=Cluster("mark-east", settings=NO_RETENTION), west=Cluster("mark-west", settings=NO_RETENTION))
    east.create("full", "retention.bytes=1")
    east.write("full", batch("plain"))
    Transaction(east, "open", "full")
    assert west.has_copy_of(east, "full")
    west.link("failover dr")
    matches("the failover's abort marker does not make a full log begin anew", "^0: .*full-0: [^\n]* 2 to 3 aside", west.link("follow dr"))
    return east, west


@case
def size_limit_with_tiers():
    """The tiered leader closes an idle segment by the clock, and its follower does not. Then the follower leads."""
    west = tiered_cluster("stored-west", 2)
    for node in west.nodes:
        node.settings |= {"remote.log.manager.task.interval.ms": 99, "log.retention.check.interval.ms": 99, "log.initial.task.delay.ms": 0}
    east, west = linked_pair("stored", east=Cluster("stored-east", settings=NO_RETENTION), west=west)
    east.create("big", "retention.bytes=45000", "segment.ms=1000")
    assert west.has_copy_of(east, "big")
    west.run("configs", "--alter", "--topic", "big", "--add-config", "remote.storage.enable=true,local.retention.bytes=1")

    def await_offset(kind, offset):
        request = wire_cases.list_offsets(kind, "big")
        assert eventually(lambda: west.ask("ListOffsets", 9, request)["Topics"][0]["Partitions"][0]["Offset"] >= offset)

    write_segments(east, "big")
    await_offset(LAST_TIERED, 3)
    west.run("configs", "--alter", "--topic", "big", "--add-config", "segment.ms=86400000")
    query = wire_cases.describe(2, "big", ["segment.ms"])
    assert eventually(lambda: all("86400000" in str(peer.ask("DescribeConfigs", 1, query)) for peer in west.peers))
    for _ in range(2):
        east.write("big", batch("x" * 10000))
    await_offset(EARLIEST, 1)
    await_offset(EARLIEST_LOCAL, 3)
    matches("records in the object store count towards the size limit", "^0: the copy matches", west.link("verify dr"))
    assert eventually(lambda: len(west.partitions("big")[0]["IsrNodes"]) == 2)
    other = 1 - west.partitions("big")[0]["LeaderId"]
    moves = [{"Name": "big", "Partitions": [{"PartitionIndex": 0, "Replicas": [other]}]}]
    west.ask("AlterPartitionReassignments", 0, {"TimeoutMs": 60000, "Topics": moves})
    assert eventually(lambda: west.partitions("big")[0]["LeaderId"] == other)
    check("and so does a local segment that begins below the store's end", eventually(lambda: west.link("verify dr").startswith("0: ")))
    return east, west


@case
def size_limit_within_segment():
    """The first segment of each copy still holds the records that DeleteRecords has removed. The copy's broker can break off reads."""
    west = Cluster("sizes-west", settings=NO_RETENTION)
    proxy = BreakingProxy(west.nodes[0].ports["PLAINTEXT"])
    west.nodes[0].settings["advertised.listeners"] = "PLAINTEXT://" + proxy.bootstrap
    east, west = linked_pair("sizes", east=Cluster("sizes-east", settings=NO_RETENTION), west=west)
    for topic, start in {"full": 1, "purged": 2}.items():
        east.create(topic, "retention.bytes=25000")
        for _ in range(4):
            east.write(topic, batch("x" * 10000))
        west.await_copy("dr", east, topic)
        west.ask("DeleteRecords", 1, wire_cases.cut(topic, (0, start)))
    shown = west.link("promote dr --dry-run")
    matches("deleted records do not fill the size limit", "^1: .*lost: purged-0 lacks", shown)
    matches("but the rest of their segment does", "differs: full-0 lacks[^\n]*They have expired", shown)
    proxy.breaks = lambda frame: frame[4:6] == FETCH
    shown = west.link("promote dr --topic full --dry-run")
    matches("if that cannot be read, the verdict says so", "^1: (?!.*lost).*unknown: full-0 lacks.*the copy cannot be read", shown)
    return east, west


@case
def source_with_login():
    east = Cluster("login-east", settings={"sasl.enabled.mechanisms": "SCRAM-SHA-256"}, protocols={"SASL": "SASL_PLAINTEXT"}).start()
    west = Cluster("login-west").start()
    shown = west.link(f"create dr --source {east.nodes[0].address('SASL')} --topic *")
    matches("a source that wants a login gets the hint", "^1: .*without --source-config", shown)
    return east, west


@case
def moved_coordinator():
    east = Cluster("moved-east", 2)
    proxies = put_behind_proxies(east)
    east, west = linked_pair("moved", east=east)
    west.link("failover dr")
    east.write("orders", batch("uncopied"))
    east.commit("billing", "orders", 7)
    first = east.partitions("__consumer_offsets")[0]["LeaderId"]

    def move():
        topics = [{"Name": "__consumer_offsets", "Partitions": [{"PartitionIndex": 0, "Replicas": [1 - first]}]}]
        east.ask("AlterPartitionReassignments", 0, {"TimeoutMs": 60000, "Topics": topics})
        request = wire_cases.committed(0, group="billing", topic="orders")(None, 5)
        assert eventually(lambda: east.peers[first].ask("OffsetFetch", 5, request)["ErrorCode"])

    proxies[first].api_key, proxies[first].before_request = OFFSET_COMMIT, move
    matches("reverse finds a coordinator that has moved", "^0: .*reversed link", west.link("reverse dr --set-aside"))
    same("and sets its group back", 6, east.committed("billing", "orders")[0])
    return east, west


@case
def retention_during_verify():
    east = Cluster("overtaken-east")
    (proxy,) = put_behind_proxies(east)
    east, west = linked_pair("overtaken", east=east)
    topics = {"there": -1, "emptied": -1, "both": -1, "early": -1, "expired": 10}
    for topic, size in topics.items():
        east.create(topic, f"retention.bytes={size}")
        for letter in "abcd":
            east.write(topic, batch(letter * 700000))  # so that each needs a fetch of its own
    west.await_copy("dr", east, *topics)
    west.link("pause dr")  # so that only the command fetches
    west.reaches("the link is paused", "dr", "paused")

    def verify(cluster, topic, starts):
        def delete():
            if starts:
                cluster.ask("DeleteRecords", 1, wire_cases.cut(topic, (0, starts.pop(0))))

        proxy.api_key, proxy.before_request = FETCH, delete
        return west.link(f"verify dr --topic {topic}")

    matches("verify goes on when the source deletes records", "^0: the copy equals.*: 2 offsets", verify(east, "there", [1, 2]))
    matches("or all of them", "^0: the copy equals.*: 0 offsets", verify(east, "emptied", [4]))
    matches("or when the copy does", "^0: the copy matches.*: 1 offsets.* 3 more", verify(west, "expired", [3]))
    matches("unless that was too early", "^1: .*lacks the source's oldest offsets, 0 to 2", verify(west, "early", [3]))
    west.ask("DeleteRecords", 1, wire_cases.cut("both", (0, 2)))
    matches("the copy does not lack what the source has just deleted", "^0: the copy equals", verify(east, "both", [3]))
    return east, west


@case
def retention_during_promote():
    west = Cluster("shortened-west")
    (proxy,) = put_behind_proxies(west)
    east = Cluster("shortened-east").start()
    east.create("keys", "segment.bytes=1048576", "min.cleanable.dirty.ratio=0")
    west.start().create_link("dr", east, "--topic * --config cleanup.policy=compact,delete")  # so that each verdict compares
    for letter in "abcd":
        east.write("keys", batch(letter * 700000, key=letter.encode()))
    west.await_copy("dr", east, "keys")
    west.reaches("the copy has been compacted", "dr", "may lack records")
    words, fetches = "promote dr --dry-run --quiet-seconds 2", itertools.count()  # with that option, only the comparisons fetch
    assert eventually(lambda: west.link(words).startswith("0"))
    proxy.api_key, proxy.before_request = FETCH, lambda: next(fetches)
    west.link(words)
    left = itertools.count(next(fetches) - 1, -1)
    proxy.before_request = lambda: next(left) or west.ask("DeleteRecords", 1, wire_cases.cut("keys", (0, 4)))
    matches("promote counts what the copy deletes before the last fetch", "^1: .*lacks the source's oldest", west.link(words))
    return east, west


@case
def cut_that_empties_only_the_leader():
    east, west = linked_pair("emptied", west=Cluster("emptied-west", 3))
    east.create("output")
    east.commit("billing", "orders", 1)
    west.await_copy("dr", east, "output")
    assert eventually(lambda: (shown := west.link("failover dr --exact --dry-run")).startswith("0") and "aside" not in shown)
    west.link("pause dr --topic output")  # so that no later moment is stored
    west.reaches("the output is paused", "dr --topic output", "paused")
    east.write("output", batch("missed"))
    east.write("orders", batch("late"))
    partition = west.partitions("orders")[0]
    leader = west.nodes[partition["LeaderId"]]
    follower = next(node for node in reversed(west.nodes) if node is not leader)
    assert eventually(lambda: "orders 0 7" in Path(follower.settings["log.dirs"], "replication-offset-checkpoint").read_text())
    follower.stop()
    west.ask("DeleteRecords", 1, wire_cases.cut("orders", (0, 6)))
    with ThreadPoolExecutor(1) as operator:
        failover = operator.submit(west.link, "failover dr --exact")
        assert eventually(lambda: failover.done() or "They are set aside" in leader.log())
        follower.launch()
    matches("replicas with different log starts agree after a cut", "^0: ", failover.result())
    matches("the longer log is kept, and its leader is not accused", r"INFO [^\n]*has emptied its log for the link's cut", follower.log())
    return east, west


@case
def replica_that_misses_a_cut():
    east, west = linked_pair("uncut", west=Cluster("uncut-west", 3))
    west.link("failover dr")
    end = west.write("orders", batch(*["drill"] * 20)) + 20
    absent = west.nodes[west.partitions("orders")[0]["ReplicaNodes"][-1]]
    assert eventually(lambda: f"orders 0 {end}" in Path(absent.settings["log.dirs"], "replication-offset-checkpoint").read_text())
    absent.stop()
    west.link("follow dr --timeout 5")
    assert eventually(lambda: all("They are set aside" in node.log() for node in west.nodes if node is not absent))
    matches("a failover does not wait for a replica that has missed a cut", "^0: ", west.link("failover dr"))
    west.write("orders", batch("acknowledged"))
    written = west.batches("orders")
    absent.launch()
    assert eventually(lambda: len(west.partitions("orders")[0]["IsrNodes"]) == 3)
    check("and that replica's longer log does not replace the new records", west.batches("orders") == written, absent.log())
    return east, west


@case
def disk_from_before_a_resync(name="snapshot", is_undeleted=False):
    """X-RECOPY. The new records have the leader epoch and the offsets of the old ones, and both histories end with the same batch."""
    east, west = linked_pair(name, west=Cluster(f"{name}-west", 3))
    counts, last = {"longer": 3, "shorter": 1, "emptied": 2, "equal": 2, "passed": 5}, batch("last")
    for topic in counts:
        east.create(topic)
        for records in batch("former-0"), batch("former-1"), last:
            east.write(topic, records)
        assert west.has_copy_of(east, topic)
    node = west.nodes[2]
    data = Path(node.settings["log.dirs"])

    def stored(topic):
        return b"".join(segment.read_bytes() for segment in sorted(data.glob(f"{topic}-0/*.log")))

    def await_sync(topics):
        assert eventually(lambda: all(len(west.partitions(topic)[0]["IsrNodes"]) == 3 for topic in topics))

    def restart(meanwhile, topics=counts):
        node.stop()
        meanwhile()
        node.start()
        await_sync(topics)

    def check_restart(name, topics):
        restart(lambda: None, topics)
        check(name, " anew" not in node.log()[node.log_start :])

    def put_snapshot_back():
        shutil.rmtree(data)
        shutil.move(name, data)

    west.ask("DeleteRecords", 1, wire_cases.cut("emptied", (0, 3)))
    assert eventually(lambda: not stored("emptied"))
    restart(lambda: shutil.copytree(data, name))
    east.ask("DeleteTopics", 3, wire_cases.delete(None, 3, *counts))
    for topic, count in counts.items():
        east.create(topic)
        for i in range(count):
            east.write(topic, batch(f"later-{i}"))
        east.write(topic, last)
    assert eventually(lambda: west.link("resync dr").startswith("0: ") and all(west.batches(t) == east.batches(t) for t in counts), 120)
    west.promote("dr")
    matches("the link is deleted", "^0: ", west.link("delete dr"))
    west.ask("DeleteRecords", 1, wire_cases.cut("passed", (0, 4)))
    deleted = [topic for topic in counts if is_undeleted and topic != "equal"]
    # The link may have replaced an empty copy by itself, and then two deleted topics have that name.
    ids = {topic: re.search(r"TopicId: (\S+)", west.run("topics", "--describe", "--topic", topic))[1] for topic in deleted}
    for topic in deleted:
        west.ask("DeleteTopics", 3, wire_cases.delete(None, 3, topic))
    restart(put_snapshot_back, counts.keys() - deleted)
    if deleted:
        check_restart("a deleted topic with an old log makes no restart copy another topic anew", ["equal"])
    for topic in deleted:
        west.run("topic", "undelete", topic, f"--id={ids[topic]}")
    await_sync(counts)
    for topic, count in counts.items():
        expected = [b"later-%d" % i for i in range(4 if topic == "passed" else 0, count)]
        values = re.findall(rb"(?:former|later)-\d", stored(topic))
        same(f"a disk from before a resync gets the new records of the {topic} topic{', undeleted' * is_undeleted}", expected, values)
    if not deleted:  # after an undelete, the leader may be alone in the ISR
        same("only a log that is longer than its leader's is set aside", ["shorter-0"], [path.stem for path in data.glob("*-stray")])
    check_restart("and the next restart copies nothing anew", counts)
    return east, west


@case
def old_disk_beside_a_single_replica():
    """The leader's log may be damaged without anyone knowing, and then the old copy has the only good batch."""
    east, west = linked_pair("single", west=Cluster("single-west", 3))
    node = west.nodes[2]
    data = Path(node.settings["log.dirs"])
    assert eventually(lambda: len(west.partitions("orders")[0]["IsrNodes"]) == 3)
    node.stop()
    shutil.copytree(data, "single")
    for checkpoint in Path("single").rglob("replication-offset-checkpoint"):  # as in a copy from before the first checkpoint
        checkpoint.write_text("0\n1\norders 0 0\n")
    node.start()
    assert eventually(lambda: all(len(partition["IsrNodes"]) == 3 for partition in west.partitions("orders")))
    matches("a drill begins", "^0: ", west.link("failover dr"))
    matches("and ends", "^0: ", west.link("follow dr"))
    east.write("orders", batch("later"))
    assert west.has_copy_of(east, "orders")
    moves = [{"Name": "orders", "Partitions": [{"PartitionIndex": 0, "Replicas": [0, 2]}]}]
    west.ask("AlterPartitionReassignments", 0, {"TimeoutMs": 60_000, "Topics": moves})
    assert eventually(lambda: sorted(west.partitions("orders")[0]["ReplicaNodes"]) == [0, 2])
    node.stop()
    shutil.rmtree(data)
    shutil.move("single", data)
    node.start()
    assert eventually(lambda: len(west.partitions("orders")[0]["IsrNodes"]) == 2)
    check("an old log is set aside if only the leader has another copy", any(data.glob("orders-0.*-stray")))
    return east, west


@case
def disk_from_before_a_resync_of_deleted_topics():
    return disk_from_before_a_resync("undeleted", is_undeleted=True)


def pair_with_few_descriptors(name):
    west = Cluster(f"{name}-west")
    west.nodes[0].launcher = ("prlimit", "--nofile=256")
    return linked_pair(name, west=west)


def begin_crowded_drill(name, written):
    """The end of this drill cuts every partition at once, and sets a record aside in those that were written."""
    east, west = pair_with_few_descriptors(name)
    east.create("t", partitions=MANY_PARTITIONS)
    for i in range(MANY_PARTITIONS):
        east.write("t", batch("copied"), i)
    west.await_copy("dr", east, "t")
    matches("a drill begins", "^0: ", west.link("failover dr"))
    for i in range(written):
        west.write("t", batch("drill"), i)
    return east, west


@case
def drill_in_more_partitions_than_descriptors(name="crowded", written=MANY_PARTITIONS):
    east, west = begin_crowded_drill(name, written)
    node = west.nodes[0]
    matches("a drill in more partitions than there are descriptors ends", "^0: ", west.link("follow dr"))
    data = Path(node.settings["log.dirs"])
    check("all its records are set aside", eventually(lambda: len(list(data.glob("t-*-stray"))) == written))
    east.write("t", batch("later"), MANY_PARTITIONS - 1)
    check("the link copies again", west.has_copy_of(east, "t", MANY_PARTITIONS - 1))
    check("and nothing has failed", not re.search("cannot be set aside|taking it offline", node.log()))
    return east, west


@case
def drill_in_more_idle_partitions_than_descriptors():
    return drill_in_more_partitions_than_descriptors("unwritten", written=1)


@case
def failover_while_a_drill_ends():
    east, west = begin_crowded_drill("hasty", MANY_PARTITIONS)
    matches("a drill ends", "^0: ", west.link("follow dr"))
    matches("and a failover follows at once", "^0: (?!.*has not finished)", west.link("failover dr"))
    same("no record of the drill stays", [], [i for i in range(MANY_PARTITIONS) if b"drill" in b"".join(west.batches("t", i))])
    return east, west


def seconds_at_risk(cluster, topic):
    found = re.search(topic + r": what the source took in the last (\d+) s may be lost", cluster.link("failover dr --dry-run"))
    return int(found[1]) if found else -1


def lag_in_metrics(cluster):
    found = re.search(r"(?m)^skiff_link_lag_seconds\S* (\S+)", cluster.http("/metrics"))
    return float(found[1]) if found else 0


def restart(cluster):
    cluster.stop()
    cluster.start()


@case
def source_dies_during_the_first_copy():
    east, west, week = Cluster("unfinished-east").start(), Cluster("unfinished-west").start(), 7 * 24 * 3600
    for topic, timestamp in ("old", int(time.time() - week) * 1000), ("timeless", -1):
        east.create(topic, "retention.ms=-1")
        for _ in range(100):
            east.write(topic, wire_cases.batch([b"x" * 20000], timestamp=timestamp))
    west.create_link("dr", east, "--topic * --rate 10KB")
    assert eventually(lambda: west.end("old") > 0 and west.end("timeless") > 0)
    shown = west.link("status dr --topic timeless")
    matches("a copy with an unknown lag is behind", "it is unknown how much.*timeless-0: it is behind the source", shown)
    east.kill()
    check("a failover knows that a first copy lacks old records", week <= seconds_at_risk(west, "old") < week + 3600)
    restart(west)
    check("and so does a new leader", eventually(lambda: week <= seconds_at_risk(west, "old") < week + 3600))
    matches("records without a time show no lag", "timeless: how much the copy lacks is unknown", west.link("failover dr --dry-run"))
    return (west,)


def begin_slow_first_copy(name, timestamp):
    east, west = Cluster(name + "-east").start(), Cluster(name + "-west").start()
    east.create("t", "retention.ms=-1")
    for _ in range(300):
        east.write("t", wire_cases.batch([b"x" * 5000], timestamp=timestamp))
    west.create_link("dr", east, "--topic * --rate 5KB")
    assert eventually(lambda: west.end("t") > 0)
    return east, west


@case
def first_copy_without_timestamps():
    east, west = begin_slow_first_copy("undated", -1)
    check("the metric of an unknown lag grows while records are copied", eventually(lambda: lag_in_metrics(west) > 55, 120))
    check("and the link counts as behind", eventually(lambda: "link dr is behind" in west.link("status dr")))
    return east, west


@case
def first_copy_from_a_clock_that_is_ahead():
    east, west = begin_slow_first_copy("fast-clock", int(time.time() + 1800) * 1000)
    check("a timestamp in the future does not hide the lag", eventually(lambda: (west.status("dr")["lag_ms"] or 0) > 3000))
    return east, west


@case
def source_dies_after_a_drill():
    east, west = linked_pair("dormant")
    west.link("failover dr")
    west.ask("DeleteRecords", 1, wire_cases.cut("orders", (0, 6)))
    east.ask("DeleteRecords", 1, wire_cases.cut("orders", (0, 6)))
    matches("a drill without records ends", "^0: ", west.link("follow dr"))
    west.reaches("and the link is healthy again", "dr", "\nhealthy")
    east.kill()
    check("the lag of an empty partition counts from the source's last answer", 0 < seconds_at_risk(west, "orders") < 3600)
    restart(west)
    assert eventually(lambda: west.end("orders") == 6)
    check("a new leader does not count it from 1970", eventually(lambda: lag_in_metrics(west)) < 3600)
    matches("it does not know it", "orders: how much the copy lacks is unknown", west.link("failover dr --dry-run"))
    return (west,)


@case
def drill_ends_on_a_full_disk():
    east, west = begin_crowded_drill("full", 1)
    node = west.nodes[0]
    node.stop()
    node.settings["log.dir.reserved.bytes"] = shutil.disk_usage(".").total
    node.start()
    matches("a drill ends in a full log directory", "^0: ", west.link("follow dr"))
    check("the idle partitions are cut", eventually(lambda: all(west.end("t", i) == 1 for i in range(1, MANY_PARTITIONS))))
    matches("a failover names the records that stay", "may read them in:\n  t-0, from offset 1 on\n(?!  )", west.link("failover dr"))
    check("and the node still runs", node.process.poll() is None)
    return east, west


@case
def first_copy_of_more_trimmed_partitions_than_descriptors():
    east, west = pair_with_few_descriptors("trimmed")
    west.nodes[0].stop()
    east.create("t", partitions=MANY_PARTITIONS)
    for i in range(MANY_PARTITIONS):
        east.write("t", batch("deleted"), i)
    east.ask("DeleteRecords", 1, wire_cases.cut("t", *[(i, 1) for i in range(MANY_PARTITIONS)]))
    east.write("t", batch("kept"))
    west.nodes[0].start()
    check("partitions that start above offset 0 are copied", all(west.has_copy_of(east, "t", i) for i in range(MANY_PARTITIONS)))
    check("and their log directory stays online", "taking it offline" not in west.nodes[0].log())
    return east, west


@case
def open_transaction_at_the_old_site():
    east, west = linked_pair("open")
    unfinished = Transaction(east, "unfinished", "orders")
    assert west.has_copy_of(east, "orders")
    west.link("failover dr")
    matches("reverse waits for a transaction there", "^1: .*orders-0 has an open transaction in the other", west.link("reverse dr"))
    unfinished.end(False)
    matches("until it has ended", "^0: .*reversed link", west.link("reverse dr --set-aside"))
    return east, west


def fetch_shared(cluster, member, *acknowledged):
    """The offsets that a member of the share group gets."""
    peer, answers = cluster.peers[0], []
    peer.ids["orders"] = cluster.ask("Metadata", 12, wire_cases.metadata("orders"))["Topics"][0]["TopicId"]
    session = {"GroupId": "workers", "MemberId": member, "ShareSessionEpoch": 0}
    with peer.connect() as connection:
        request = {**session, **LIMITS, "MaxWaitMs": 8000, "MaxRecords": 6, **acks(peer, topic="orders")}
        peer.insist("ShareFetch", 1, request, lambda answer: answers.append(answer) or True, connection)
        request = {**session, "ShareSessionEpoch": -1, **acks(peer, *acknowledged, topic="orders")}
        peer.insist("ShareAcknowledge", 1, request, kept=connection)
    ranges = answers[0]["Responses"][0]["Partitions"][0]["AcquiredRecords"]
    return [offset for got in ranges for offset in range(got["FirstOffset"], got["LastOffset"] + 1)]


@case
def undone_drill():
    east, west = linked_pair("drill")
    east.ask_coordinator("AlterShareGroupOffsets", 0, {"GroupId": "workers", **starts(0, "orders")})
    east.commit("billing", "orders", 6)
    west.await_copy("dr", east)
    west.link("failover dr")
    fetch_shared(west, "in-the-drill", (1, 5, ACCEPT))
    for cluster in (east, west):
        cluster.create("new")
    matches("a drill is undone", "^0: ", west.link("follow dr"))
    same("a group has only the source's offsets again", [6, -1], [west.committed("billing", "orders", i)[0] for i in range(2)])
    west.reaches("a topic that the drill has made is in the way", "dr", "topic new is not copied: another topic")
    west.await_copy("dr", east)
    matches("and a failover names it", "(?s)new: this topic is no copy.*may skip the input", west.link("failover dr"))
    same("a share group gets what it has acknowledged only in a drill", [0, 1, 2, 3, 4, 5], fetch_shared(west, "after-the-drill"))
    return east, west


@case
def one_topic_there_and_back():
    east, west = linked_pair("part", "--config retention.ms=-1")
    options = west.status("dr")["options"]
    for way_back in ("reverse dr", "reverse dr --topic orders"):
        matches("one topic is switched", "^0: ", west.link("reverse dr --topic orders"))
        matches("and switched back", "^0: ", east.link(way_back))
        same(f"after `{way_back}` the standby's link is as before", options, west.status("dr")["options"])
    return east, west


@case
def standby_that_keeps_less():
    east, west = linked_pair("less", "--follow-start")
    west.link("reverse dr")
    same("a switch keeps --follow-start", True, east.status("dr")["options"]["follow_start"])
    east.await_copy("dr", west)
    east.link("failover dr")
    east.ask("DeleteRecords", 1, wire_cases.cut("orders", (0, 4)))
    matches("unless that would delete the old site's records", "^0: .*has no --follow-start", east.link("reverse dr"))
    same("which stay", (False, 0), (west.status("dr")["options"]["follow_start"], west.begin("orders")))
    return east, west


@case
def idle_group():
    east, west = linked_pair("idle", west=Cluster("idle-west", settings={"offsets.retention.minutes": 1}))
    east.commit("billing", "orders", 6)
    assert eventually(lambda: west.committed("billing", "orders")[0] == 6)
    written = west.end("__consumer_offsets")
    check("an offset that does not change is renewed before it expires", eventually(lambda: west.end("__consumer_offsets") > written, 50))
    west.link("pause dr")
    west.link("resume dr --topic orders")
    east.commit("late", "orders", 1)
    check("a topic that is resumed alone gets its groups", eventually(lambda: west.committed("late", "orders")[0] == 1))
    return east, west


def is_unhealthy(cluster, reason):
    status = cluster.status("dr")
    return status["health"] == "not healthy" and reason in str(status["reasons"])


@case
def refused_copies():
    east, west = linked_pair("refused", west=Cluster("refused-west", settings={"offset.metadata.max.bytes": 1}))
    east.commit("billing", "orders", 3)
    check("a link is not healthy if a group is refused", eventually(lambda: is_unhealthy(west, "Raise offset.metadata.max.bytes")))
    assert eventually(lambda: "is set to offset 3" in west.link("failover dr --exact --dry-run"))
    west.create("a_b")
    east.create("a.b")
    check("nor if a topic is", eventually(lambda: is_unhealthy(west, "collides")))
    matches("the seconds of loss leave that topic out, and say so", "besides any topic that is not copied", west.link("status dr"))
    matches("the alert's metric counts it", r'skiff_link_problems\{link="dr"\} [1-9]', west.http("/metrics"))
    matches("and the doctor names it", "link dr does not copy everything", tool("doctor", "-b", west.address)[1])
    matches("a failover leaves out metadata that is too large", "^0: .*without their metadata", west.link("failover dr --exact"))
    same("and sets the group", 3, west.committed("billing", "orders")[0])
    return east, west


@case
def group_of_another_type():
    east, west = linked_pair("type")
    east.commit("workers", "orders", 6)
    west.await_copy("dr", east)
    east.ask("DeleteGroups", 1, {"GroupsNames": ["workers"]})
    east.ask("AlterShareGroupOffsets", 0, {"GroupId": "workers", **starts(6, "orders")})
    matches("a group that has become a share group is lost", "^1: .*lost: .*`skiff group delete workers`", west.link("promote dr"))
    west.run("consumer-groups", "--delete", "--group", "workers")
    matches("until its old copy is deleted", "^0: .*nothing is lost", west.link("promote dr"))
    return east, west


@case
def groups_without_commits():
    long_sessions = {"group.consumer.session.timeout.ms": 300000, "group.consumer.max.session.timeout.ms": 300000}
    east, west = linked_pair("silent", east=Cluster("silent-east", settings=long_sessions))
    member = east.ask_coordinator("JoinGroup", 3, wire_cases.join("classic", session_ms=300000)(None, 3))
    assignment = {"MemberId": member["MemberId"], "Assignment": struct.pack(">hih6siii", 0, 1, 6, b"orders", 1, 0, -1)}
    ids = {"GroupId": "classic", "MemberId": member["MemberId"], "GenerationId": member["GenerationId"]}
    east.ask("SyncGroup", 2, {**ids, "Assignments": [assignment]})
    heartbeat = {"GroupId": "modern", "MemberId": "m", "RebalanceTimeoutMs": 300000, "SubscribedTopicNames": ["orders"]}
    east.ask("ConsumerGroupHeartbeat", 1, {**heartbeat, "MemberEpoch": 0, "TopicPartitions": []})
    eventually(lambda: len(west.verdict("failover dr --dry-run")[1]["offsets"]) == 4)
    matches("members without a commit block a promotion", "^1: .*group classic has members", west.link("promote dr --dry-run"))
    same("the link gives them no offset", -1, west.committed("classic", "orders")[0])
    east.kill()
    west.link("failover dr")
    same("but a failover does", [0, 0], [west.committed(group, "orders")[0] for group in ("classic", "modern")])
    return east, west


def edit_reader(cluster, verb, user, topic="orders"):
    cluster.run("acls", verb, "--force", "--allow-principal", "User:" + user, "--operation", "Read", "--topic", topic)


@case
def revoked_after_a_switch():
    east, west = (Cluster(name, settings={**AUTHORIZER, "super.users": "User:ANONYMOUS"}) for name in ("acls-east", "acls-west"))
    linked_pair("acls", "--acls", east, west)
    for user, topic in (("auditor", "*"), ("early", "orders"), ("late", "orders")):
        edit_reader(east, "--add", user, topic)
    assert eventually(lambda: "User:late" in west.run("acls", "--list"))
    west.link("failover dr")
    east.create("local")
    edit_reader(west, "--remove", "early")
    matches("reverse names a right that only the old site gives", "^0: .*only the other cluster .*User:early", west.link("reverse dr"))
    edit_reader(west, "--remove", "late")
    check("a right that is revoked after a switch goes at both sites", eventually(lambda: "User:late" not in east.run("acls", "--list")))
    matches("the old site's own topics keep their readers", "User:auditor", east.run("acls", "--list", "--topic", "*"))
    return east, west


@case
def share_group_without_a_start():
    east, west = linked_pair("unstarted")
    east.ask_coordinator("AlterShareGroupOffsets", 0, {"GroupId": "workers", **starts(6, "orders")})
    alter = ("configs", "--alter", "--entity-type", "groups", "--entity-name", "workers", "--add-config")
    east.run(*alter, "share.auto.offset.reset=earliest,share.isolation.level=read_uncommitted")
    matches("a share group would begin later here", f"^1: .*lost: .*{' '.join(alter)} share.auto", west.link("promote dr --dry-run"))
    west.run(*alter, "share.auto.offset.reset=earliest")
    matches("until it has the source's setting", "^0: .*differs: group workers has share.isolation", west.link("promote dr"))
    east.ask("DeleteShareGroupOffsets", 0, {"GroupId": "workers", "Topics": [{"TopicName": "orders"}]})
    west.link("follow dr")
    left = west.ask("DescribeShareGroupOffsets", 0, {"Groups": [{"GroupId": "workers", "Topics": None}]})["Groups"][0]["Topics"]
    same("follow deletes the start offsets that the source lacks", [], left)
    return east, west


@case
def missed_marker():
    settings = {"producer.id.expiration.ms": 100, "producer.id.expiration.check.interval.ms": 100}
    east, west = Cluster("marker-east", settings=settings).start(), Cluster("marker-west").start()
    east.create("keyed", "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0", "delete.retention.ms=100")
    transaction = Transaction(east, "replaced", "keyed")
    west.create_link("dr", east)
    assert west.has_copy_of(east, "keyed")
    west.link("pause dr")
    west.reaches("the link is paused in a transaction", "dr", "paused")
    transaction.end(True)
    assert eventually(lambda: east.write("keyed", batch("later")) and not any(data[22] & TRANSACTIONAL for data in east.batches("keyed")))
    west.link("resume dr")
    assert eventually(lambda: west.end("keyed") == east.end("keyed"))
    matches("verify finds a transaction whose marker is gone", "^1: .*missed the end of the transaction", west.link("verify dr"))
    matches("and resync repairs that", "^0: .*resyncing", west.link("resync dr"))
    return east, west


def lose_tombstone(name, compacts_copy):
    def has_compacted(cluster, value):
        east.write("keys", batch("later", key=b"filler"))
        return not any(value in data for data in cluster.batches("keys"))

    east, west = Cluster(f"{name}-east").start(), Cluster(f"{name}-west", 1, {"log.cleaner.enable": str(compacts_copy).lower()}).start()
    east.create("keys", "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0")
    east.write("keys", batch("wanted", key=b"key"))
    east.stop()
    shutil.copytree(f"{name}-east0.data", f"{name}-east.saved")
    east.start()
    west.create_link("dr", east)
    west.await_copy("dr", east, "keys")
    east.write("keys", batch(None, key=b"key"))
    assert eventually(lambda: has_compacted(west, b"wanted") if compacts_copy else west.end("keys") == 2)
    west.link("pause dr")
    west.reaches("the link is paused before its source is restored", "dr", "paused")
    east.stop()
    shutil.rmtree(f"{name}-east0.data")
    shutil.move(f"{name}-east.saved", f"{name}-east0.data")
    east.start()
    while east.end("keys") < west.end("keys"):
        east.write("keys", batch("replaced", key=b"filler"))
    assert eventually(lambda: has_compacted(east, b"replaced"))
    matches(
        f"{name}: verify finds a key whose tombstone the source has lost", "only the copy deletes a key at offset 1", west.link("verify dr")
    )
    return east, west


@case
def lost_tombstone():
    return lose_tombstone("lost", True)


@case
def lost_tombstone_beside_its_value():
    east, west = lose_tombstone("uncompacted", False)
    west.link("resume dr")
    assert eventually(lambda: west.end("keys") == east.end("keys"))
    matches("the status asks for a comparison", "run `skiff link verify dr --topic keys`", west.link("status dr"))
    matches("a promotion compares the keys, and refuses", "(?s)^1: .*only the copy deletes a key", west.link("promote dr"))
    return east, west


@case
def thinned_batch_of_a_restored_source():
    def has_thinned_it():
        east.write("keys", batch("later", key=b"filler"))
        return not any(b"replaced" in data for data in east.batches("keys"))

    east, west = Cluster("thinned-east").start(), Cluster("thinned-west", 1, {"log.cleaner.enable": "false"}).start()
    east.create("keys", "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0")
    east.write("keys", batch("first", key=b"key"))
    east.stop()
    shutil.copytree("thinned-east0.data", "thinned-east.saved")
    east.start()
    east.write("keys", batch("lost", "too", key=b"lost"))
    west.create_link("dr", east)
    west.await_copy("dr", east, "keys")
    west.link("pause dr")
    west.reaches("the link is paused behind a batch of two records", "dr", "paused")
    east.stop()
    shutil.rmtree("thinned-east0.data")
    shutil.move("thinned-east.saved", "thinned-east0.data")
    east.start()
    east.write("keys", batch("replaced", "kept", key=b"other"))
    assert eventually(has_thinned_it)
    west.link("resume dr")
    assert eventually(lambda: west.end("keys") == east.end("keys"))
    matches("a promotion finds another batch in its place", "^1: .*the records differ", west.link("promote dr"))
    return east, west


@case
def missed_abort():
    def has_only_the_next_transaction(topic):
        east.write(topic, batch("later", key=b"filler"))
        return sum(bool(data[22] & TRANSACTIONAL) for data in east.batches(topic)) == 2

    east, west = Cluster("abort-east").start(), Cluster("abort-west").start()
    transactions = {}
    for topic in ("aborted", "committed"):
        east.create(topic, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0", "delete.retention.ms=100")
        east.write(topic, batch("value"))
        transactions[topic] = Transaction(east, topic, topic, is_tombstone=True)
    west.create_link("dr", east, "--topic * --config min.compaction.lag.ms=3600000")
    assert all(west.has_copy_of(east, topic) for topic in transactions)
    west.link("pause dr")
    west.reaches("the link is paused after a tombstone", "dr", "paused")
    for topic, transaction in transactions.items():
        transaction.end(topic == "committed")
        Transaction(east, topic, topic, key=b"next").end(True)
    assert eventually(lambda: all(map(has_only_the_next_transaction, transactions)))
    west.link("resume dr")
    assert eventually(lambda: all(west.end(topic) == east.end(topic) for topic in transactions))
    matches("verify finds an aborted tombstone that counts here", "^1: .*only the copy deletes", west.link("verify dr --topic aborted"))
    matches("a committed one is no difference", "^0: ", west.link("verify dr --topic committed"))
    return east, west


@case
def share_group_set_back_in_an_outage():
    def set_start(cluster, offset):
        cluster.ask_coordinator("AlterShareGroupOffsets", 0, {"GroupId": "workers", **starts(offset, "orders")})

    def is_at(offset):
        found = west.verdict("failover dr --dry-run")[1]["offsets"]
        return found and found[0]["before"] == offset

    east, west = Cluster("replay-east").start(), Cluster("replay-west").start()
    east.create("orders")
    east.write("orders", batch(*"abcdef"))
    set_start(east, 6)
    west.create_link("dr", east)
    assert eventually(lambda: is_at(6))
    west.stop()
    set_start(east, 1)
    west.start().await_copy("dr", east, "orders")
    check("a share group is set back after the standby's restart", eventually(lambda: is_at(1)))
    set_start(west, 4)
    set_start(east, 2)
    west.reaches("one that has moved here is only reported", "dr", "share group workers is further here")
    return east, west


@case
def forgotten_drill():
    east, west = linked_pair("forgotten")
    west.link("failover dr")
    east.write("orders", batch("uncopied"))
    west.reaches("the source goes on after a drill", "dr", "the source has grown")
    same("a dry run does not call the copy whole", "unknown", west.verdict("promote dr --dry-run")[1]["outcome"])
    matches("and a promotion is refused", "^1: .*lost: orders-0, offsets 6 to 6.*`skiff link follow dr`", west.link("promote dr"))
    return east, west


@case
def retention_raised_just_before_a_promotion():
    east, west = linked_pair("raised")
    east.run("configs", "--alter", "--topic", "orders", "--add-config", "retention.ms=7777777777")
    matches("a promotion waits for a new setting", "^0: (?!.*newest topic settings)", west.link("promote dr"))
    matches("and the copy has it", "retention.ms=7777777777", west.run("topics", "--describe", "--topic", "orders"))
    return east, west


@case
def retention_raised_faster_than_it_is_copied():
    east = Cluster("unseen-east")
    (proxy,) = put_behind_proxies(east)
    east.address = proxy.bootstrap
    east, west = linked_pair("unseen", east=east)
    values, lock = itertools.count(7777777777), threading.Lock()

    def raise_retention():
        with lock:
            setting = {"Name": "retention.ms", "ConfigOperation": 0, "Value": str(next(values))}
            east.ask("IncrementalAlterConfigs", 0, {"Resources": [{"ResourceType": 2, "ResourceName": "orders", "Configs": [setting]}]})

    proxy.api_key, proxy.before_request = DESCRIBE_CONFIGS, raise_retention
    matches("a promotion warns of a setting that has not come", "^0: .*newest topic settings", west.link("promote dr"))
    with lock:
        proxy.before_request = lambda: None
    return east, west


@case
def undone_promotion_of_a_deleted_topic():
    east, west = linked_pair("undone")
    west.link("promote dr")
    west.ask("DeleteTopics", 3, wire_cases.delete(None, 3, "orders"))
    matches("a promotion is undone without the copy", "^0: ", west.link("follow dr"))
    check("and the source takes records again", eventually(lambda: east.refusal("orders").startswith("0:")))
    return east, west


@case
def name_of_an_earlier_link():
    old, east = linked_pair("earlier")
    east.link("failover dr")
    west = Cluster("earlier-third").start()
    west.create_link("dr", east)
    matches("reverse refuses a name that is taken", "^1: .*from a third cluster", west.link("reverse dr"))
    matches("before it stops the source", "^0: ", east.refusal("orders"))
    return old, east, west


@case
def tiered_sites():
    east, west = linked_pair("tiered", "--config remote.storage.enable=true", tiered_cluster("tiered-east"), tiered_cluster("tiered-west"))
    east.run("configs", "--alter", "--topic", "orders", "--add-config", "remote.storage.enable=true,remote.log.delete.on.disable=true")
    matches("two tiered sites switch", "^0: .*reversed link", west.link("reverse dr"))
    west.run("configs", "--alter", "--topic", "orders", "--add-config", "max.message.bytes=54321")
    assert eventually(lambda: "=54321" in east.run("topics", "--describe", "--topic", "orders"))
    matches("the old site's topic stays tiered", "remote.storage.enable=true", east.run("topics", "--describe", "--topic", "orders"))
    return east, west


@case
def unclean_election():
    west = Cluster("unclean-west", 3, {"unclean.leader.election.enable": "true", "min.insync.replicas": 1}, voters=1)
    east, west = Cluster("unclean-east").start(), west.start()
    west.run("topics", "--create", "--topic", "invoices", "--replica-assignment", "1:2")
    west.end("invoices")
    for topic in ("orders", "invoices"):
        east.create(topic)
    west.create_link("dr", east)
    west.await_copy("dr", east)

    def lose_invoice(keeper, heir, before_election):
        assert eventually(lambda: len(west.partitions("invoices")[0]["IsrNodes"]) == 2)
        west.nodes[heir].stop()
        end = east.write("orders", batch("order")) + 1
        east.write("invoices", batch("invoice"))
        east.commit("billing", "orders", end)
        east.commit("mail", "invoices", end)
        assert eventually(lambda: west.committed("billing", "orders")[0] == west.committed("mail", "invoices")[0] == end)
        before_election()
        west.nodes[keeper].stop()
        west.nodes[heir].launch()
        assert eventually(lambda: west.partitions("invoices")[0]["LeaderId"] == heir)
        west.nodes[keeper].launch()
        assert eventually(west.is_whole)

    lose_invoice(1, 2, lambda: None)
    west.await_copy("dr", east, "invoices")
    check("a copy recovers from an unclean election", eventually(lambda: not west.status("dr")["ahead_of"]))
    check("and so do the offsets in it", eventually(lambda: west.committed("mail", "invoices")[0] == 1))
    lose_invoice(2, 1, east.kill)
    west.reaches("without the source it stays behind the offsets", "dr", "ahead of topic invoices")
    matches("a failover knows that", "^0: .*output may be missing(?!.*committed in the last)", west.link("failover dr"))
    check("and the group repeats the input of the lost output", west.committed("billing", "orders")[0] < 2)
    return east, west


@case
def unused_registry():
    east, west = linked_pair("registry")
    north = Cluster("registry-north").start()
    north.create_link("dr", east)
    for cluster in (west, north):
        cluster.create("_schemas", "cleanup.policy=compact")
    north.write("_schemas", batch("own", key=b"k"))
    east.create("_schemas", "cleanup.policy=compact")
    east.write("_schemas", batch("schema", key=b"k"))
    check("an empty _schemas becomes the copy", west.has_copy_of(east, "_schemas"))
    north.reaches("one with a record does not", "dr", "topic _schemas is not copied")
    same("and stays writable", 1, north.write("_schemas", batch("more", key=b"k")))
    return east, west, north


@case
def local_state():
    east, west = linked_pair("state")
    matches(
        "a failover without a changelog is silent about local state", "^0: (?!.*(state.dir|Connect))", west.link("failover dr --dry-run")
    )
    for name in "app-counts-changelog", "connect-offsets":
        east.create(name, "cleanup.policy=compact")
        assert west.has_copy_of(east, name)
    said = west.link("failover dr")
    matches("with one it warns", "^0: .*Empty its state.dir", said)
    matches("and likewise of the positions of connectors", "in connect-offsets, a source connector may skip", said)
    east.create("late")
    matches("verify names a topic that the source has got since", "only the source has topic late", west.link("verify dr"))
    return east, west


@case
def deleted_group():
    east, west = linked_pair("deleted")
    for group in "kept", "gone":
        east.commit(group, "orders", 6)
    assert eventually(lambda: west.committed("gone", "orders")[0] == west.committed("kept", "orders")[0] == 6)
    east.ask("DeleteGroups", 1, {"GroupsNames": ["gone"]})
    deleted_at = time.monotonic()

    def has_newer_moment():
        east.write("orders", batch("x"))  # The link stores a moment only if it differs from the last one.
        elapsed = time.monotonic() - deleted_at
        age = re.search(r"would go back ([\d.]+) s", west.link("status dr"))
        return age and float(age[1]) + 1 < elapsed

    assert eventually(has_newer_moment) and west.has_copy_of(east, "orders")
    matches(
        "a failover names a group that the source has deleted", "^0: (?!.*group kept has).*group gone has offsets", west.link("failover dr")
    )
    return east, west


with ThreadPoolExecutor(5) as pool:
    for clusters in pool.map(lambda function: function(), CASES):
        for cluster in clusters:
            cluster.kill()
finish()
