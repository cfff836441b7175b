#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A link between two Skiff nodes: what follows, a promotion, a reversal and a failover."""
import json
import re
import urllib.error
import urllib.request

import wire_cases
from cluster import Cluster
from cluster_requests import Transaction, batch
from rig import check, eventually, finish, matches, reserve_port, same


def registry(cluster, path, schema=None):
    body = schema and json.dumps({"schema": json.dumps(schema)}).encode()
    url = f"http://{cluster.nodes[0].settings['schema.registry.listener']}{path}"
    try:
        with urllib.request.urlopen(urllib.request.Request(url, body, {"Content-Type": "application/json"}), timeout=60) as response:
            return response.read().decode()
    except urllib.error.HTTPError as error:
        return f"{error.code}: {error.read().decode()}"


def settings_of(topic):
    return west.run("topics", "--describe", "--topic", topic).splitlines()[0]


def share_start(cluster):
    request = {"Groups": [{"GroupId": "workers", "Topics": [{"TopicName": "orders", "Partitions": [0]}]}]}
    return cluster.ask("DescribeShareGroupOffsets", 0, request)["Groups"][0]["Topics"][0]["Partitions"][0]["StartOffset"]


east = Cluster("east", settings={"log.retention.hours": 1000, "schema.registry.listener": f"127.0.0.1:{reserve_port()}"}).start()
west = Cluster("west", settings={"num.shards": 2, "schema.registry.listener": f"127.0.0.1:{reserve_port()}"}).start()
east.create("orders", "max.message.bytes=5000", "min.insync.replicas=1", "message.timestamp.type=LogAppendTime", partitions=2)
east.create("app-repartition")
east.create("wide", partitions=1000)
east.write("app-repartition", batch("a", "b"))
east.write("orders", batch("first", pid=0, epoch=0, sequence=0), partition=1)
east.write("orders", batch("a", "b", attributes=1))
Transaction(east, "aborted", "orders").end(False)
Transaction(east, "c", "orders").end(True)
east.commit("billing", "orders", 1)
east.ask("AlterShareGroupOffsets", 0,
         {"GroupId": "workers", "Topics": [{"TopicName": "orders", "Partitions": [{"PartitionIndex": 0, "StartOffset": 2}]}]})
check("the source has a schema", eventually(lambda: '"id":1' in registry(east, "/subjects/orders/versions", "string")))

# ---- creating ----
for words, expected in [
        (f"create dr --source {west.address} --topic *", "^1: .*is this cluster"),
        (f"create dr --source 127.0.0.1:{reserve_port()} --topic *", "^1: .*broker 0 cannot reach"),
        (f"create dr --source {east.address} --topic a,b", "^1: .*its own option"),
        (f"create dr --source {east.address} --topic * --config retention.ms=long", "^1: .*--config retention.ms"),
        (f"create dr --source {east.address} --topic * --replication-factor 2", "^1: .*number of brokers"),
        (f"create dr --source {east.address} --topic orders --dry-run --json", r'^0: \{"topic":"orders".*"offsets":7.*"message":"'),
        (f"create dr --source {east.address} --topic * --dry-run", r"^0: .*orders +2 +7.*group billing.*not copied.*nothing was changed"),
        ("create dr --topic *", "^2: .*needs --source"),
        ("promote dr", "^1: .*has no link dr")]:
    matches(re.sub(r":\d+", "", words), expected, west.link(words))
west.create("orders")
west.write("orders", batch("own"))
matches("a topic with records is not taken over", "^1: .*orders exists here", west.link(f"create dr --source {east.address} --topic *"))
west.run("topics", "--delete", "--topic", "orders")
west.create_link("dr", east)
matches("a circle is refused", "^1: .*circle", east.link(f"create back --source {west.address} --topic *"))

# ---- copying ----
check("batches arrive byte for byte", west.has_copy_of(east, "orders"))
same("read_committed works on the copy", ["a", "b", "c"], west.consume("orders", 3, "--partition", 0))
matches("a producer is refused with the link's name", "^44: .*link dr", west.refusal("orders"))
matches("settings are copied, and the source's default retention", "^(?=.*bytes=5000).*retention.ms=3600000000", settings_of("orders"))
check("a group's offset follows, with its epoch and metadata", eventually(lambda: west.committed("billing", "orders") == (1, 0, "note")))
check("a share group's start follows", eventually(lambda: share_start(west) == 2))
check("schemas follow", eventually(lambda: "string" in registry(west, "/schemas/ids/1")))
matches("the registry is read-only", r"^[45]\d\d: .*link dr", registry(west, "/subjects/other/versions", "int"))

leave = west.join("local")
east.commit("local", "orders", 2)
west.run("configs", "--alter", "--topic", "orders", "--add-config", "retention.ms=5555555555")
east.run("configs", "--alter", "--topic", "orders", "--add-config", "max.message.bytes=5500")
assert eventually(lambda: "bytes=5500" in settings_of("orders"))
east.run("configs", "--alter", "--topic", "orders", "--add-config", "retention.ms=7777777777,retention.bytes=999999,max.message.bytes=6000")
east.ask("CreatePartitions", 1, wire_cases.grow("orders", 3))
east.create("later")
east.write("later", batch("x"))
east.write("orders", batch("y"), partition=2)
for topic in ("orders", "app-repartition"):
    east.ask("DeleteRecords", 1, wire_cases.cut(topic, (0, 1)))
check("new topics and partitions follow", west.has_copy_of(east, "later") and west.has_copy_of(east, "orders", 2))
matches("so does a setting, unless it was changed here", "^(?=.*bytes=6000).*retention.ms=5555555555", settings_of("orders"))
matches("or would delete more", "retention.bytes=-1", settings_of("orders"))
west.reaches("which the status says", "dr", "`skiff topic alter orders retention.bytes=999999`")
same("only a repartition topic follows the log start", 0, eventually(lambda: west.begin("app-repartition") == 1) and west.begin("orders"))
same("a group with members here is not overwritten", -1, west.committed("local", "orders")[0])
leave()
matches("a topic with 1,000 partitions is linked, too", "^44: .*link dr", west.refusal("wide"))
matches("verify", "^0: the copy equals the source", west.link("verify dr"))
matches("metrics", r'skiff_link_copied_bytes_total\{link="dr"\} [1-9]', west.http("/metrics"))
same("the dashboard's view", [("dr", "copying")], [(link["name"], link["state"]) for link in json.loads(west.http("/links"))["links"]])
matches("a link that copies is not deleted", "^1: .*still linked", west.link("delete dr"))

# ---- promoting ----
matches("pause", "^0: paused", west.link("pause dr --topic later"))
matches("a paused topic blocks a promotion", "^1: .*later-0: paused", west.link("promote dr"))
matches("resume", "^0: resumed", west.link("resume dr"))
leave = east.join("billing")
matches("so does a group with members", "^1: .*group billing has members", west.link("promote dr"))
leave()
unfinished = Transaction(east, "d", "orders")
west.reaches("the status names an open transaction", "dr", "open transaction in orders")
matches("which blocks it, too", "^1: .*not promoted", west.link("promote dr --timeout 1"))
unfinished.end(True)
east.commit("billing", "orders", 4)
east.write("orders", batch("e"))
west.ask("DeleteRecords", 1, wire_cases.cut("orders", (2, 1)))
matches("promote refuses a loss", "^1: .*lost: orders-2 lacks the source's oldest offsets, 0 to 0", west.link("promote dr"))
matches("until it is accepted", "^0: (?!.*nothing is lost).*with the losses above", west.link("promote dr --accept-loss"))
matches("the source is read-only", "^44: .*link dr", east.refusal("orders"))
same("the group has its last offset", 4, west.committed("billing", "orders")[0])
west.write("orders", batch("second", pid=0, epoch=0, sequence=0), partition=1)
same("a record with a copied producer id and sequence is no duplicate", ["first", "second"], west.consume("orders", 2, "--partition", 1))
check("new producer ids are far above", west.ask("InitProducerId", 1, {"TransactionalId": None})["ProducerId"] >= 10**12)
matches("the registry goes on with the next id", '"id":2', registry(west, "/subjects/other/versions", "int"))

# ---- the other way, and the loss of a site ----
matches("reverse", "^0: .*reversed link dr", west.link("reverse dr"))
check("the old source follows", east.has_copy_of(west, "orders", 1))
torn = Transaction(west, "torn", "orders", "later")
assert east.has_copy_of(west, "later")
east.link("pause dr --topic later")
torn.end(True)
west.write("later", batch("only-in-the-west"))
west.commit("billing", "orders", 6)
assert eventually(lambda: east.end("orders") == west.end("orders"))
east.reaches("the group offsets pass a paused topic in the end", "dr", "the group offsets are ahead of topic later")
assert eventually(lambda: east.committed("billing", "orders")[0] == 6)
west.kill()
matches("a promotion needs the source", "^1: .*cannot be reached", east.link("promote dr"))
matches("failover names a torn transaction", "^0: .*aborted: later-0 .*committed in orders-0", east.link("failover dr"))
same("no input is skipped whose output is missing", 4, east.committed("billing", "orders")[0])
east.write("later", batch("z"))
same("the transaction is aborted", ["x", "z"], east.consume("later", 2))
west.start()
east.reaches("what only the source has is reported", "dr", "the source has grown by 2 offsets")
matches("also for the alert", r'skiff_link_source_growth_records\{link="dr"\} 2', east.http("/metrics"))
matches("and on the dashboard", "Link dr has ended", east.http("/cluster"))
west.commit("uncopied", "later", 5)
matches("a reversal does not cut that unasked", "^1: .*--set-aside.*later-0: offsets 3 to 4", east.link("reverse dr"))
matches("but on request", "^0: .*reversed", east.link("reverse dr --set-aside"))
same("a group there goes back to the cut", 3, west.committed("uncopied", "later")[0])
check("and follows", west.has_copy_of(east, "later"))
check("the record is still on its disk", west.keeps("only-in-the-west"))
east.stop()
west.stop()
finish()
