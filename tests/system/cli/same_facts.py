#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Command line, console, metrics and doctor give the same facts: lags, transactions, few rights, a stuck link, an offline partition."""

import json
import re
import subprocess
import time
import urllib.request
from urllib.parse import urlencode

import wire_cases
from caller import Caller
from cluster import Cluster
from cluster_requests import Transaction, batch
from rig import AUTHORIZER, TOOL, check, eventually, finish, jaas, matches, properties, same, tool

MINUTE_MS = 60_000
SETTINGS = {
    **AUTHORIZER,
    "super.users": "User:ANONYMOUS",
    "share.coordinator.state.topic.replication.factor": 3,
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.jaas.config": jaas("Plain", user_app="x"),
}
LOGIN = {
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.jaas.config": jaas("Plain", username="app", password="x"),
}
OF_THE_MACHINE = {"disk-space", "disk-filling", "disk-slow", "saturated", "open-files"}
ONLY_THE_DOCTORS = {"port", "bootstrap", "link-limits"}

source = Cluster("source").start()
cluster = Cluster("node", 3, SETTINGS, protocols={"SASL": "SASL_PLAINTEXT"}).start()


class User:
    """The front ends, as one user sees them."""

    def __init__(self, *options):
        self.options, self.headers = options, {}

    def skiff(self, words):
        return tool(*words.split(), *self.options)

    def objects(self, words):
        return [json.loads(line) for line in self.skiff(words + " --json")[1].splitlines() if line.startswith("{")]

    def request(self, path, body=None):
        url = f"http://{cluster.nodes[0].settings['admin.http.listener']}{path}"
        return urllib.request.urlopen(urllib.request.Request(url, body, self.headers), timeout=60)

    def page(self, path):
        with self.request(path) as response:
            return json.load(response)

    def log_in(self, user, password):
        self.headers = {"X-Skiff-Token": "none"}
        with self.request("/session", urlencode({"user": user, "password": password}).encode()) as response:
            self.headers = {"X-Skiff-Token": json.load(response)["token"], "Cookie": response.headers["Set-Cookie"].split(";")[0]}

    def lags(self, group):
        """The different answers: lag, age in minutes, verdict."""
        shown = [
            *(row for row in self.objects("group list --lag") if row["group"] == group),
            *self.objects(f"group describe {group} --window 0"),
            *self.page(f"/commands/group/describe?name={group}")["output"],
        ]
        pages = [*(row for row in self.page("/groups")["groups"] if row["name"] == group), self.page(f"/groups/{group}")]
        shown += [{**row, "lag_ms": row["lag_seconds"] and row["lag_seconds"] * 1000} for row in pages]
        answers = {(row["lag"], row["lag_ms"] and row["lag_ms"] // (10 * MINUTE_MS) * 10, row["verdict"]) for row in shown}
        return answers if len(shown) == 5 else shown

    def problems(self):
        """Of doctor, health and the console: each check with its text, in which the minutes may have gone on."""

        def summarize(findings):
            kept = (each for each in findings if each.get("level") != "ok" and each["check"] not in OF_THE_MACHINE | ONLY_THE_DOCTORS)
            return {(each["check"], re.sub(r"\d+ min", "N min", each["text"].lower().rstrip(".")), each["manual"]) for each in kept}

        return [summarize(self.objects(name)[0]["findings"]) for name in ("doctor", "health")] + [
            summarize(self.page("/cluster")["problems"])
        ]

    def finds(self, name, checks, status):
        def do_all_agree():
            doctor, health, console = self.problems()
            return doctor == health == console and {each[0] for each in doctor} == checks

        check(f"doctor, health and the console find {name}", eventually(do_all_agree, 40), self.problems())
        same(f"and both commands exit with {status}", [status] * 2, [self.skiff(command)[0] for command in ("doctor", "health")])


def metric(name, labels=""):
    """The greatest value on the running nodes."""
    values = []
    for node in cluster.nodes:
        if node.process.poll() is None:
            with urllib.request.urlopen(f"http://{node.settings['admin.http.listener']}/metrics", timeout=60) as response:
                values += re.findall(rf"(?m)^{name}\S*{labels}\S* (\d+)", response.read().decode())
    return max(map(int, values), default=None)


def comes_to(name, expected, ask):
    eventually(lambda: ask() == expected, 20)
    same(name, expected, ask())


def has_lag(group, answer, by_kafkas_formula):
    comes_to(f"all front ends give {group} the lag {answer}", {answer}, lambda: admin.lags(group))
    same("so does the end of its chart", answer[0], admin.page(f"/history?group={group}")["lag"][-1])
    same(
        f"Kafka's tool and the metric say {by_kafkas_formula}",
        [by_kafkas_formula] * 2,
        [admin.objects(f"consumer-groups --describe --group {group}")[0]["lag"], metric("skiff_group_lag", f'group="{group}"')],
    )


def write_old_records():
    """A broker's history would tell that these records have just come, and it forgets that in a restart."""
    cluster.create("old")
    cluster.write("old", wire_cases.batch([b"x"] * 100, timestamp=int(time.time() * 1000) - 13 * MINUTE_MS))
    cluster.create("scheduled")
    records = [wire_cases.record(i, None, b"x", [(b"delay-ms", b"%d" % (delay * MINUTE_MS))]) for i, delay in enumerate((1, 60, 60))]
    cluster.write("scheduled", wire_cases.batch(records, records=b"".join(records), timestamp=int(time.time() * 1000) - 13 * MINUTE_MS))
    cluster.stop()
    cluster.start()
    assert admin.skiff("cluster wait --timeout 1m")[0] == 0


def transactions():
    cluster.create("paid")
    Transaction(cluster, "committed", "paid").end(commits=True)
    cluster.commit("ledger", "paid", 0)
    has_lag("ledger", (2, 0, "lagging"), 2)
    cluster.commit("ledger", "paid", 1)
    has_lag("ledger", (1, 0, "caught-up"), 1)
    Transaction(cluster, "aborted", "paid").end(commits=False)
    has_lag("ledger", (3, 0, "caught-up"), 3)
    same("markers and aborted records have no trend", "none", admin.objects("group describe ledger")[0]["trend"])
    pending = Transaction(cluster, "open", "paid")
    has_lag("ledger", (4, 0, "open-transaction"), 4)
    pending.end(commits=True)
    has_lag("ledger", (5, 0, "lagging"), 5)
    admin.finds("nothing in that", set(), 0)


def member_that_keeps_up():
    cluster.create("fresh")
    cluster.write("fresh", batch("a", "b"))
    cluster.commit("busy", "fresh", 1)
    leave = cluster.join("busy")
    has_lag("busy", (1, 0, "keeping-up"), 1)
    same("between two commits it is not stalled", "steady", admin.objects("group describe busy --window 300ms")[0]["trend"])
    leave()


def far_behind():
    cluster.create("long")
    pending = Transaction(cluster, "slow", "long")
    cluster.commit("stopped", "long", 0)
    cluster.write("long", batch(*["x"] * 60_000))
    cluster.write("long", batch(*["x"] * 60_000))
    has_lag("stopped", (120_001, 0, "behind"), 120_001)
    pending.end(commits=True)
    cluster.commit("stopped", "long", 500_000)
    comes_to("an offset behind the log's end has no verdict", {(0, 0, None)}, lambda: admin.lags("stopped"))
    matches("and is pointed out", "lies behind the end of the log", admin.skiff("group describe stopped")[1])
    cluster.commit("stopped", "long", 120_002)


def share_group():
    """It has accepted 99 of 100 records, and still works on the first."""
    cluster.create("jobs")
    cluster.write("jobs", batch(*["x"] * 100))
    cluster.ask("FindCoordinator", 2, {"Key": "workers", "KeyType": 0})
    start = [{"TopicName": "jobs", "Partitions": [{"PartitionIndex": 0, "StartOffset": 0}]}]
    cluster.ask("AlterShareGroupOffsets", 0, {"GroupId": "workers", "Topics": start})
    topic_id = cluster.ask("Metadata", 12, wire_cases.metadata("jobs"))["Topics"][0]["TopicId"]
    leader = Caller(cluster.nodes[cluster.partitions("jobs")[0]["LeaderId"]].ports["PLAINTEXT"])

    def of_member(epoch, **partition):
        topics = [{"TopicId": topic_id, "Partitions": [{"PartitionIndex": 0, **partition}]}]
        return {"GroupId": "workers", "MemberId": "m", "ShareSessionEpoch": epoch, "Topics": topics}

    leader.ask("ShareFetch", 1, {**of_member(0), "MaxWaitMs": 20000, "MinBytes": 1, "MaxRecords": 100, "BatchSize": 100})
    accepted = [{"FirstOffset": 1, "LastOffset": 99, "AcknowledgeTypes": [1]}]
    leader.ask("ShareAcknowledge", 1, of_member(1, AcknowledgementBatches=accepted))
    comes_to("all front ends give the share group a lag of 1", {(1, 0, "lagging")}, lambda: admin.lags("workers"))
    said = admin.skiff("group reset workers --shift-by 1")[1]
    matches("a reset says that it forgets the 99", "up to 99 finished.*skips up to 1 record.s. and reads up to 99 again", said)
    same("none is repeated from the end", 0, admin.objects("group reset workers --to latest --dry-run")[0].get("repeats_finished"))


def share_settings():
    def has_answer(name, answer, *commands):
        for words in commands:
            assert admin.skiff(words + " --yes")[0] == 0
        comes_to(name, {answer}, lambda: admin.lags("queue"))

    cluster.create("undone")
    Transaction(cluster, "aborted", "undone").end(commits=False)
    has_answer("a share group skips aborted records", (2, 0, "caught-up"), "group reset queue --share --topic undone --to 0")
    has_answer("unless it is told otherwise", (2, 0, "lagging"), "group config queue share.isolation.level=read_uncommitted")
    has_answer("old records wait", (1, 10, "behind"), "group delete queue", "group reset queue --share --topic scheduled --to 2")
    has_answer("but not during the topic's delay", (1, 10, "lagging"), "topic config scheduled share.delay.ms=1h")
    has_answer("only after it", (1, 10, "behind"), "topic config scheduled share.delay.ms=1m")
    has_answer("a header replaces that delay", (1, 10, "lagging"), "topic config scheduled share.delay.headers.enable=true")
    has_answer("a record that is not due says nothing about the next", (2, 10, None), "group reset queue --to 1")
    has_answer("one that is overdue counts", (3, 10, "behind"), "group reset queue --to 0")
    admin.skiff("group delete queue --yes")


def lagging():
    # On a busy machine, the unread records of these groups would soon have waited long enough to be a finding, too.
    cluster.run("group", "delete", "ledger", "busy", "stopped", "workers", "--yes")
    cluster.commit("billing", "old", 10)
    has_lag("billing", (90, 10, "behind"), 90)
    cluster.ask("DeleteRecords", 1, wire_cases.cut("old", (0, 90)))
    has_lag("billing", (10, 10, "behind"), 90)
    matches("deleted records are told", "80 more offset.s. were deleted", admin.skiff("group describe billing --window 0")[1])
    admin.finds("the group that is behind", {"group-lag"}, 0)
    matches("with its lag and its age", r"billing has no members, and is 10 records behind.*waited 1\d min", admin.skiff("health")[1])


def few_rights():
    app = User("--bootstrap-server", cluster.nodes[0].address("SASL"), "--command-config", properties("app.properties", LOGIN))
    app.log_in("app", "x")
    matches("and so may a hidden topic", "old is not deleted", app.skiff("topic delete old --if-exists --yes")[1])
    cluster.run("acl", "add", "app", "--group", "billing", "--operation", "Describe")
    comes_to("without the topic the lag is unknown, not 0", {(None, None, None)}, lambda: app.objects("group list") and app.lags("billing"))
    cluster.run("acl", "add", "app", "--topic", "old", "--operation", "Describe")
    comes_to("without Read its age is unknown", {(10, None, None)}, lambda: app.lags("billing"))
    same("and so is the size", [None] * 2, [app.objects("topic describe old")[0]["bytes"], app.page("/topics/old")["bytes"]])
    app.finds("what this user cannot check", {"not-checked"}, 0)
    for text in app.skiff("doctor")[1], str(app.page("/cluster")["not_checked"]):
        matches("which includes the group", "roups are not checked beyond 0", text)
    cluster.run("acl", "add", "app", "--topic", "old", "--operation", "Read")
    app.finds("the lag once the user may read", {"not-checked", "group-lag"}, 0)
    cluster.commit("billing", "old", 100)
    refused_commit(app)


def refused_commit(app):
    cluster.create("revoked")
    cluster.write("revoked", batch("a"))
    cluster.run("acl", "add", "app", "--consumer", "--topic", "revoked", "--group", "revoked")
    words = [TOOL, "consume", "revoked", "-g", "revoked", "-n", "2", *app.options]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as reader:
        reader.stdout.readline()
        cluster.run("acl", "remove", "app", "--group", "revoked", "--yes")
        cluster.write("revoked", batch("b"))
        said = reader.communicate(timeout=60)[1]
    matches("consume fails if its group may no longer commit", "^1 .*authoriz", f"{reader.returncode} {said}")


def stuck_link():
    source.create("copied")
    source.write("copied", batch("a"))
    cluster.create_link("standby", source)
    cluster.await_copy("standby", source, "copied")
    source.ask("DeleteTopics", 3, wire_cases.delete(None, 3, "copied"))
    admin.finds("the stuck link", {"link-stuck"}, 3)
    matches("so does its status", "link standby is stuck; see docs/operate/runbook.md#skifflinkbehind", cluster.link("status standby"))
    same("and the metric", 1, metric("skiff_link_stuck_partitions"))


def offline_partition():
    cluster.run("topic", "create", "single", "--replica-assignment", "2")
    cluster.write("single", batch("a", "b"))
    cluster.commit("waiting", "single", 1)

    def sizes():
        return {admin.objects("topic describe single")[0]["bytes"], admin.page("/topics/single")["bytes"]}

    check("command line and console give a topic one size", len(sizes()) == 1 and min(sizes()) > 0, sizes())
    cluster.nodes[2].stop()
    admin.finds("the offline partition", {"link-stuck", "node-down", "offline", "under-replicated"}, 1)
    same("its size is unknown", {None}, sizes())
    comes_to("and so is the lag in it", {(None, None, None)}, lambda: admin.lags("waiting"))
    counts = [admin.objects("cluster info")[0], admin.page("/topics/single")]
    same("all count one", [1] * 3, [*(each["offline_partitions"] for each in counts), metric("skiff_offline_partitions")])


admin = User("--bootstrap-server", cluster.nodes[0].address("PLAINTEXT"))
write_old_records()
transactions()
member_that_keeps_up()
far_behind()
share_group()
share_settings()
lagging()
few_rights()
stuck_link()
offline_partition()
finish()
