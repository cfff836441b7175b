#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A standby of three Kafka brokers with TLS gets through their ordinary life without a person. A drill, its undoing and a promotion follow.

  life.py [MINUTES]     the length of that life (30); each of its events happens at least once
"""

import collections
import itertools
import re
import shlex
import sys
import time

import wire_cases
from apache_kafka import KAFKA_NODE, require_clients, require_kafka
from cluster import Cluster
from cluster_requests import batch
from life_clients import BROKER_TLS, CLIENT_CONFIG, LongTransactions, Producer, start_flink, start_streams, start_tool, tls_address
from rig import check, eventually, finish, matches, read, same, tool

require_kafka("-XX:TieredStopAtLevel=1 -XX:-UseG1GC -XX:+UseSerialGC -Xms200M -Xmx400M")
require_clients("kafka-streams", "flink")
MINUTES = float(sys.argv[1]) if sys.argv[1:] else 30
WAIT_S, OUTAGE_S = 420, 35
SETTINGS = {**BROKER_TLS, "min.insync.replicas": 2, "log.retention.check.interval.ms": 3000, "log.cleaner.backoff.ms": 3000}
KAFKA_SETTINGS = {**SETTINGS, "inter.broker.listener.name": "SSL", "log.cleaner.dedupe.buffer.size": 1 << 21}
# These save CPU time, and keep a busy machine from causing elections.
KAFKA_SETTINGS |= {"num.io.threads": 2, "num.network.threads": 1, "metadata.max.idle.interval.ms": 0, "replica.fetch.wait.max.ms": 2000}
KAFKA_SETTINGS |= {"controller.quorum.fetch.timeout.ms": 10000, "broker.session.timeout.ms": 18000}
CLEANED_SOON = ("segment.ms=10000", "min.cleanable.dirty.ratio=0.01")
REPARTITION, CHANGELOG = (f"counter-KSTREAM-AGGREGATE-STATE-STORE-0000000002-{kind}" for kind in ("repartition", "changelog"))
READERS = [("counter", "numbers", 0), ("counter", "numbers", 1), ("copier", "numbers", 0), ("copier", "numbers", 1), ("books", "ledger", 0)]


# ---- what the clusters show ----


def await_that(name, is_so, shown=lambda: skiff.link("status old")):
    """Ends the test if it never is so, because each step builds on those before it."""
    began = time.monotonic()
    is_good = eventually(lambda: is_so() or time.sleep(2), WAIT_S)
    if not check(name, is_good, "" if is_good else shown()):
        finish()
    print(f"# after {time.monotonic() - began:.0f} s", flush=True)


def records(cluster, topic):
    """The committed keys and values."""
    return [tuple(line.split("\t")) for line in cluster.run("consume", topic, "--exit-at-end", "--print", "key,value").splitlines()]


def values(cluster, topic):
    return [value for _, value in records(cluster, topic)]


def numbers_in(cluster, topic):
    return sorted(map(int, values(cluster, topic)))


def counts_of(numbers):
    """What CountOnce writes for this input."""
    counts = collections.Counter(number % 10 for number in numbers)
    return sorted(10 * i + digit for digit, count in counts.items() for i in range(count))


def same_items(name, expected, actual):
    missing, extra = (collections.Counter(a) - collections.Counter(b) for a, b in ((expected, actual), (actual, expected)))
    check(f"{name} ({len(expected)})", expected and expected == actual, f"missing: {list(missing)[:50]}\nextra: {list(extra)[:50]}")


def last_values(keyed):
    return sorted((key, value) for key, value in dict(keyed).items() if value != "null")


def offsets(cluster):
    return [cluster.committed(*reader)[0] for reader in READERS]


def has_streams_read_all():
    """The repartition topic ends in a marker, which the group need not pass."""
    places = [(topic, i, markers) for topic, markers in (("numbers", 0), (REPARTITION, 1)) for i in range(2)]
    return all(skiff.committed("counter", topic, i)[0] >= skiff.end(topic, i) - markers for topic, i, markers in places)


def was_compacted_here(topic):
    """Holes in the offsets would not show it, because the copy also has those of the source."""
    return all(f"{topic}-0: compacted up to offset" in node.log() for node in skiff.nodes)


def setting(cluster, topic, name):
    return cluster.ask("DescribeConfigs", 2, wire_cases.describe(2, topic, [name]))["Results"][0]["Configs"][0]["Value"]


def status_has(topic, pattern):
    return re.search(f"{topic}.*{pattern}", skiff.link("status old --topic " + topic))


def is_healthy(apart_from):
    status = skiff.status("old")
    return status["health"] == "healthy" or (apart_from and all(apart_from in reason for reason in status["reasons"]))


def check_standby(when, apart_from=None):
    """The groups must first move at the source, so offsets that stand still on both sides do not pass."""
    before = offsets(kafka)
    await_that(
        f"{when}: the groups go on at the source",
        lambda: all(map(int.__gt__, offsets(kafka), before, strict=False)),
        lambda: offsets(kafka),
    )
    wanted = offsets(kafka)
    await_that(f"{when}: their offsets come", lambda: all(map(int.__ge__, offsets(skiff), wanted, strict=False)))
    await_that(f"{when}: the link is healthy" + (f", apart from {apart_from}" if apart_from else ""), lambda: is_healthy(apart_from))


# ---- the life; nothing in it changes the link or a topic of the standby ----


def alter(topic, *settings):
    changes = [(*text.split("="), 0) for text in settings]
    kafka.ask("IncrementalAlterConfigs", 0, wire_cases.alter(2, topic, *changes))


def create_and_fill(topic, value):
    kafka.create(topic)
    kafka.write(topic, batch(value, value))
    kafka.commit("trial", topic, 1)


def delete(topic):
    kafka.ask("DeleteTopics", 3, wire_cases.delete(None, 3, topic))
    assert eventually(lambda: topic not in kafka.run("topics", "--list").split(), WAIT_S)


def a_deleted_topic(turn):
    topic = f"scratch-{turn}"
    create_and_fill(topic, "scratch")
    await_that(f"{topic} is copied", lambda: skiff.committed("trial", topic)[0] == 1)
    delete(topic)


def a_remade_topic(turn):
    delete("staging")
    create_and_fill("staging", f"staging-{turn}")
    await_that("the remade topic is noticed", lambda: status_has("staging", "created again"))


def changed_settings(turn):
    limit = str(500000 + turn)
    alter("profiles", "max.message.bytes=" + limit)
    alter("payments", f"retention.ms={86400000 - turn}")
    kafka.ask("CreatePartitions", 1, wire_cases.grow("clicks", len(kafka.partitions("clicks")) + 1))
    await_that("a harmless setting follows", lambda: setting(skiff, "profiles", "max.message.bytes") == limit)
    await_that("a shorter retention waits", lambda: status_has("payments", "keeps more"))


def compact_the_ledger():
    """The lag keeps Kafka from removing a record in the moment before the link fetches it."""
    end = kafka.end("ledger")
    alter("ledger", "cleanup.policy=compact", "min.compaction.lag.ms=15000")
    await_that("the source compacts the ledger", lambda: len(records(kafka, "ledger")) < min(end, 100), lambda: records(kafka, "ledger"))
    await_that("that setting waits", lambda: status_has("ledger", "keeps more"))


def compaction_by_mistake(_):
    compact_the_ledger()
    alter("ledger", "cleanup.policy=delete")


def an_outage_of_the_standby(_):
    skiff.kill()
    back_at = time.monotonic() + OUTAGE_S
    ends = {topic: kafka.end(topic) for topic in ("clicks", REPARTITION)}
    await_that(
        "retention and Streams' purge overtake the copy",
        lambda: time.monotonic() > back_at and all(kafka.begin(topic) > end for topic, end in ends.items()),
        lambda: ends,
    )
    skiff.start()


def a_restart_of_a_source_broker(turn):
    node = kafka.nodes[turn % 3]
    if turn % 2:
        node.stop()
    else:
        node.abandon()
    node.launch()

    def is_in_sync():
        topics = kafka.ask("Metadata", 7, {"Topics": None})["Topics"]
        return all(len(partition["IsrNodes"]) == 3 for topic in topics for partition in topic["Partitions"])

    await_that("the broker is in sync again", lambda: kafka.is_whole() and is_in_sync(), node.log)


def live():
    """Only a person can give up the copy of a remade topic. That event comes last, so the first round must end in full health."""
    events = [a_deleted_topic, changed_settings, compaction_by_mistake, an_outage_of_the_standby, a_restart_of_a_source_broker]
    until, remade = time.monotonic() + 60 * MINUTES, None
    for turn in itertools.count():
        for event in (*events, a_remade_topic):
            if turn > 0 and time.monotonic() > until:
                return
            event(turn)
            if event is a_remade_topic:
                remade = "staging"
            check_standby(f"round {turn + 1}, after {event.__name__.replace('_', ' ')}", remade)


# ---- a person comes ----


def outcome(verdict):
    return (
        {(found["group"], found["topic"], found["partition"]): found["after"] for found in verdict["offsets"]},
        {(found["topic"], found["partition"]): found["end"] for found in verdict["partitions"]},
    )


def succeeding_verdict(words):
    status, verdict = skiff.verdict(words)
    if not check(f"`skiff link {words}` succeeds", status == 0, verdict):
        finish()
    return verdict


def fail_over_exactly():
    """The source runs on, so only a paused link has the same moment for the dry run and the failover."""
    skipping = [found for found in succeeding_verdict("failover old --dry-run")["offsets"] if found["skips"] != 0]
    same("no group would skip a record", [], skipping)
    matches("pause", "^0: ", skiff.link("pause old"))
    await_that("the link rests", lambda: all(topic["state"] in ("paused", "stuck") for topic in skiff.status("old")["topics"]))
    foreseen = outcome(succeeding_verdict("failover old --exact --dry-run"))
    same("the failover reports what its dry run did", foreseen, outcome(succeeding_verdict("failover old --exact")))
    same("the groups are where it said", foreseen[0], {reader: skiff.committed(*reader)[0] for reader in foreseen[0]})
    places = [("numbers", 0), ("numbers", 1), ("ledger", 0)]  # in the others, abort markers may follow
    same("the logs end where it said", [foreseen[1][place] for place in places], [skiff.end(*place) for place in places])


def count_at_skiff(name, more):
    """Returns the whole input."""
    application = start_streams(name, skiff)
    skiff.run("produce", "numbers", "--key-separator", ":", text="".join(f"{number}:{number}\n" for number in more))
    await_that(f"{name}: it reads all", has_streams_read_all)
    numbers = numbers_in(skiff, "numbers")
    await_that(f"{name}: its output is committed", lambda: len(records(skiff, "counted")) >= len(numbers))
    application.kill()
    same_items(f"{name}: nothing is counted twice or skipped", counts_of(numbers), numbers_in(skiff, "counted"))
    return numbers


def drill():
    fail_over_exactly()
    count_at_skiff("streams-in-the-drill", range(10**9, 10**9 + 100))
    words = "follow old --dry-run"
    await_that("the drill's member times out", lambda: skiff.link(words).startswith("0"), lambda: skiff.link(words))
    matches("follow", "^0: .*numbers-0: each replica sets .* aside.*follows its source again", skiff.link("follow old"))
    check_standby("after the drill")
    deleted = [topic for topic in skiff.run("topics", "--list").split() if topic.startswith("scratch-")]
    same("the copies of deleted topics were kept", {("scratch", "scratch")}, {tuple(values(skiff, topic)) for topic in deleted})
    skiff.run("topic", "delete", *deleted, "--yes")
    matches("verify, while the source runs", "^0: the copy (equals|matches) the source", skiff.link("verify old"))


def type_advice(text, pattern):
    commands = [command for command in re.findall(r"`skiff ([^`]*)`", text) if re.search(pattern, command)]
    assert commands, f"no advice with {pattern} in: {text}"
    status, output = tool(*shlex.split(commands[0]), "--bootstrap-server", skiff.address)
    check(f"`skiff {commands[0]}` works", status == 0, output)


def promote():
    """The mistake in the ledger's setting gets no consent."""
    refusal = skiff.link("promote old --dry-run")
    matches("the remade topic prevents a promotion", "^1: .*lost: the source has deleted topic staging", refusal)
    type_advice(refusal, "resync .*staging")
    type_advice(skiff.link("status old"), "topic alter payments")
    words = "promote old --dry-run"

    def is_whole():
        """Each side's retention deletes the last clicks at its own time."""
        return re.search('(?s)^0: .*"outcome":"whole"', skiff.link(words + " --json"))

    await_that("then nothing would be lost", is_whole, lambda: skiff.link(words))
    matches("the ledger's setting is listed", "differs: topic ledger has cleanup.policy=compact at the source", skiff.link(words))
    matches("verify", "^0: the copy (equals|matches) the source", skiff.link("verify old"))
    whole = "".join(f" --topic {topic}" for topic in ("numbers", "counted", "copied", "payments", "staging"))
    matches("the topics that keep all their records are equal", "^0: the copy equals the source", skiff.link("verify old" + whole))
    matches("promote", "^0: .*nothing is lost", skiff.link("promote old"))
    same("each group is where it stopped", offsets(kafka), offsets(skiff))


kafka = Cluster("kafka", 3, KAFKA_SETTINGS, KAFKA_NODE, {"SSL": "SSL"}).start()
skiff = Cluster("skiff", 3, SETTINGS, protocols={"SSL": "SSL"}).start()
for name in ("numbers", "counted", "copied"):
    kafka.create(name, partitions=2)
kafka.create("payments")
kafka.create("ledger", "retention.ms=-1", *CLEANED_SOON)
kafka.create("profiles", "cleanup.policy=compact", *CLEANED_SOON)
kafka.create("clicks", "retention.ms=60000", "segment.ms=10000")
create_and_fill("staging", "first")
producers = {
    "numbers": Producer(kafka, "numbers", 5, lambda n: (n, n)),
    "ledger": Producer(kafka, "ledger", 2, lambda n: (f"account-{n % 3}", n)),
    "profiles": Producer(kafka, "profiles", 2, lambda n: (f"user-{n % 20}", n if n % 7 else "null")),
    "clicks": Producer(kafka, "clicks", 2, lambda n: (n, n)),
}
payments = LongTransactions(kafka, "payments")
# Kafka can answer an EndTxn with UNKNOWN_SERVER_ERROR while it aborts that transaction for its timeout. At Skiff no thread may fail.
streams, flink = start_streams("streams-at-kafka", kafka, "-Dreplaces.threads=true"), start_flink("flink-at-kafka", kafka)
books = start_tool("books", kafka, "consume", "ledger", "--group", "books")
await_that("the applications run", lambda: min(offsets(kafka)) > 0, lambda: offsets(kafka))
alter(CHANGELOG, *CLEANED_SOON)
created = skiff.link(f"create old --source {tls_address(kafka)} --source-config {CLIENT_CONFIG} --topic *")
matches("the link is created", "^0: .*created link", created)
check_standby("at first")

live()
for name in ("clicks", REPARTITION):
    await_that(f"old records of {name} are deleted here, too", lambda topic=name: skiff.begin(topic) > 0)
for name in ("profiles", CHANGELOG):
    await_that(f"{name} is compacted here, too", lambda topic=name: was_compacted_here(topic))

drill()

a_remade_topic("last")
compact_the_ledger()
streams.kill()
books.kill()
flink.end_input()
stopped_at = len(producers["numbers"].records)
assert eventually(lambda: len(producers["numbers"].records) > stopped_at + 20)  # input that the applications find only at Skiff
for client in (*producers.values(), payments):
    client.stop()
kafka.await_end_of_streams_transactions()
promote()
kafka.kill()

same_items("the ledger is whole", producers["ledger"].records, records(skiff, "ledger"))
same_items("each key has its last value", last_values(producers["profiles"].records), last_values(records(skiff, "profiles")))
same_items("only the committed payments are read", payments.committed, values(skiff, "payments"))
same("the remade topic has its new records", ["staging-last"] * 2, values(skiff, "staging"))
fed = len(producers["numbers"].records)
flink = start_flink("flink-at-skiff", skiff)
everything = list(range(fed + 100))
same_items("the input has each number once, and none of the drill", everything, count_at_skiff("streams-at-skiff", everything[fed:]))
await_that("Flink's output is committed", lambda: len(records(skiff, "copied")) >= len(everything), lambda: read(flink.log)[-3000:])
flink.end_input()
same_items("Flink has copied each number once", everything, numbers_in(skiff, "copied"))
skiff.stop()
finish()
