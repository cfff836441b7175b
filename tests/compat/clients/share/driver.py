#!/usr/bin/env python3
"""The cases of the client matrix about share groups, the same for each library.

  driver.py [CASE...] -- WORKER...

A worker is a program with one share consumer, which acknowledges explicitly. Its last arguments are the group, the topic, and the exact
limit of records in a poll (0: none). It answers each line on its stdin with one line, and closes the consumer at the end of its input.

  poll              PARTITION:OFFSET:DELIVERY-COUNT:VALUE of each record that comes within 200 ms
  ack TYPE...       accept, release or reject for each record of the last poll. The answer is PARTITION:ERROR of those that have failed
  renew             renews their locks, with the same answer

LACKS in the environment has the cases that the library cannot do, a line each: CASE: REASON. All else is done with raw requests.
"""
import collections
import contextlib
import functools
import os
import pathlib
import signal
import struct
import subprocess
import sys
import time

sys.dont_write_bytecode = True
CLIENTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(CLIENTS / "python"), str(CLIENTS.parent)]
import kit
import wire_cases
import wire_cases_share
from kit import Skip, expect, same, wait_for
from wire_peer import Peer, ask_any

PATIENCE = int(os.environ.get("COMPAT_PATIENCE", "1"))
kit.WAIT_S *= PATIENCE
LOCK_S = 2 * PATIENCE
DELAY_MS = 3000 * PATIENCE
GROUP_RESOURCE = 32

Delivery = collections.namedtuple("Delivery", "partition offset count")


def now_ms():
    return int(time.time() * 1000)


class Member:
    def __init__(self, command):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.held = []

    def ask(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        if not line:
            raise kit.Failure(f"the worker has ended at `{words[0]}` with status {self.process.wait()}")
        return line.split()

    def poll(self):
        records = [[int(number) for number in word.split(":")] for word in self.ask("poll")]
        expect(all(offset == value for _, offset, _, value in records), "a record has the value of another offset")
        self.held = [Delivery(*record[:3]) for record in records]
        return self.held

    def take(self):
        wait_for("no record comes", self.poll, lambda: None)
        return self.held

    def acknowledge(self, choose=lambda delivery: "accept"):
        """Returns {partition: error}."""
        errors = self.ask("ack", *map(choose, self.held)) if self.held else []
        return {int(word.split(":")[0]): word.split(":")[1] for word in errors}

    def settle(self, choose=lambda delivery: "accept"):
        same("errors of an acknowledgement", {}, self.acknowledge(choose))
        return self.held

    def close(self):
        self.process.stdin.close()
        same("the worker's exit status", 0, self.process.wait(kit.WAIT_S))


class Queue(contextlib.ExitStack):
    """A topic and a group of the same name, for one case. The value of a record is its offset."""

    def __init__(self, worker, case):
        super().__init__()
        self.worker, self.name = worker, kit.name(case)
        self.peers = [Peer(address) for address in kit.bootstrap().split(",")]
        self.ends = collections.Counter()

    def level_of(self, feature):
        answer = ask_any(self.peers, "ApiVersions", 3, {"ClientSoftwareName": "test", "ClientSoftwareVersion": "1"})
        return next((each["MaxVersionLevel"] for each in answer["FinalizedFeatures"] if each["Name"] == feature), 0)

    def create_topic(self, name, partitions, configs):
        ask_any(self.peers, "CreateTopics", 7, wire_cases.create(self.peers[0], "=" + name, partitions=partitions, replicas=3, configs=configs.items()))
        for peer in self.peers:
            peer.insist("Metadata", 12, wire_cases.metadata(name))

    def create(self, partitions=1, of_topic=None, of_group=None):
        settings = {"share.auto.offset.reset": "earliest", **(of_group or {})}
        self.create_topic(self.name, partitions, of_topic or {})
        ask_any(self.peers, "IncrementalAlterConfigs", 1, wire_cases.alter(GROUP_RESOURCE, self.name, *settings.items()))
        for peer in self.peers:
            peer.insist("DescribeConfigs", 4, wire_cases.describe(GROUP_RESOURCE, self.name, ["share.auto.offset.reset"]),
                        lambda answer: answer["Results"][0]["Configs"][0]["Value"] == "earliest")

    def write(self, count, partition=0, headers=()):
        """One batch."""
        values = [b"%d" % (self.ends[partition] + i) for i in range(count)]
        records = b"".join(wire_cases.record(i, b"key", value, headers) for i, value in enumerate(values))
        ask_any(self.peers, "Produce", 9, wire_cases.produce(None, 9, wire_cases.batch(values, timestamp=now_ms(), records=records), self.name, partition))
        self.ends[partition] += count

    def member(self, limit=0):
        member = Member([*self.worker, self.name, self.name, str(limit)])
        self.callback(member.process.kill)
        return member

    def is_worked_off(self):
        """Whether no partition has a lag. The start offset would not tell: Kafka stores it one acknowledgement late."""
        answer = ask_any(self.peers, "DescribeShareGroupOffsets", 1, wire_cases_share.offsets_of(self.name, self.name, self.ends))
        return [each["Lag"] for each in answer["Groups"][0]["Topics"][0]["Partitions"]] == [0] * len(self.ends)

    def work_off(self, *members, choose=lambda delivery: "accept"):
        """Returns the deliveries."""
        found = []

        def step():
            for member in members:
                member.poll()
                found.extend(member.settle(choose))
        wait_for(lambda: f"the group does not reach the end after {len(found)} deliveries", self.is_worked_off, step)
        return found

    def first_deliveries(self):
        return [Delivery(partition, offset, 1) for partition, end in sorted(self.ends.items()) for offset in range(end)]


# ---- the cases -------------------------------------------------------------------------------------------------------

def accept(queue):
    queue.create()
    queue.write(10)
    first = queue.member()
    first.take()
    second = queue.member()  # only now: franz-go fetches before its first poll, and could take all ten
    wait_for("a second member gets nothing while the first holds records", second.poll, lambda: queue.write(10))
    found = second.settle() + first.settle() + queue.work_off(first, second)
    same("the deliveries", queue.first_deliveries(), sorted(found))
    first.close()
    second.close()
    queue.write(5)
    same("what a later member gets", queue.first_deliveries()[-5:], queue.work_off(queue.member()))


def release(queue):
    """Offset 3 is released every time, and offset 5 once."""
    queue.create(of_group={"share.delivery.count.limit": "3"})
    queue.write(10)
    found = queue.work_off(queue.member(), choose=lambda d: "release" if d.offset == 3 or (d.offset, d.count) == (5, 1) else "accept")
    same("the deliveries", sorted(queue.first_deliveries() + [(0, 3, 2), (0, 3, 3), (0, 5, 2)]), sorted(found))


def reject(queue):
    queue.create()
    queue.write(10)
    same("the deliveries", queue.first_deliveries(), queue.work_off(queue.member(), choose=lambda d: "reject" if d.offset % 3 == 0 else "accept"))


def lock_expires(queue):
    queue.create(of_group={"share.record.lock.duration.ms": str(LOCK_S * 1000)})
    queue.write(1)
    stuck = queue.member()
    stuck.take()
    stuck.process.send_signal(signal.SIGSTOP)
    same("what another member gets", [(0, 0, 2)], queue.work_off(queue.member()))


def renew(queue):
    queue.create(of_group={"share.record.lock.duration.ms": str(LOCK_S * 1000)})
    members = [queue.member(), queue.member()]
    wait_for("a member gets no record", lambda: all(member.held for member in members),
             lambda: (queue.write(1), [member.poll() and member.settle() for member in members if not member.held]))
    queue.work_off(*members)
    queue.write(1)
    wait_for("no record comes", lambda: members[0].poll() or members[1].poll(), lambda: None)
    slow, other = members if members[0].held else reversed(members)
    until = time.monotonic() + 2.5 * LOCK_S
    while time.monotonic() < until:
        same("errors of a renewal", [], slow.ask("renew"))
        same("what another member gets meanwhile", [], other.poll())
    same("what was held", queue.first_deliveries()[-1:], slow.settle())
    same("what comes afterwards", [], queue.work_off(slow, other))


def record_limit(queue):
    queue.create()
    queue.write(100)
    members = [queue.member(limit=7), queue.member(limit=7)]
    same("records that two members hold of one batch", [7, 7], [len(member.take()) for member in members])
    found = members[0].settle() + members[1].settle()

    def step():
        for member in members:
            expect(len(member.poll()) <= 7, f"a poll has {len(member.held)} records")
            found.extend(member.settle())
    wait_for("the group does not reach the end", queue.is_worked_off, step)
    same("the deliveries", queue.first_deliveries(), sorted(found))


def read_varint(stream):
    value = shift = 0
    for byte in stream:
        value |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            break
    return value >> 1 ^ -(value & 1)


def records_of(batches):
    """(key, value, {header: value}) of each record in batches that are not compressed."""
    while batches:
        size, count = struct.unpack(">8xi45xi", batches[:61])
        stream, batches = iter(batches[61:12 + size]), batches[12 + size:]

        def read_bytes(stream=stream):
            return bytes(next(stream) for _ in range(read_varint(stream))).decode()
        for _ in range(count):
            for _ in ("length", "attributes", "time", "offset"):
                read_varint(stream)
            yield read_bytes(), read_bytes(), {read_bytes(): read_bytes() for _ in range(read_varint(stream))}


def dead_letters(queue):
    """Offset 2 is rejected, and offset 6 is released until it is given up."""
    if queue.level_of("share.version") < 2:
        raise Skip("dead letters need share.version 2")
    topic = "dlq." + queue.name
    queue.create_topic(topic, 1, {"errors.deadletterqueue.group.enable": "true"})
    queue.create(of_group={"share.delivery.count.limit": "2", "errors.deadletterqueue.topic.name": topic, "errors.deadletterqueue.copy.record.enable": "true"})
    queue.write(10)
    queue.work_off(queue.member(), choose=lambda d: {2: "reject", 6: "release"}.get(d.offset, "accept"))

    def read_letters():
        answer = ask_any(queue.peers, "Fetch", 12, wire_cases.fetch(None, 12, topic))
        return sorted(records_of(answer["Responses"][0]["Partitions"][0]["Records"]), key=lambda letter: letter[1])
    wait_for("a letter is missing", lambda: len(read_letters()) >= 2, lambda: time.sleep(0.05))
    expected = [("key", offset, {"__dlq.errors.topic": queue.name, "__dlq.errors.partition": "0", "__dlq.errors.offset": offset,
                                 "__dlq.errors.group": queue.name, "__dlq.errors.delivery.count": count, "__dlq.errors.message": message})
                for offset, count, message in (("2", "1", "Offset rejected by client."), ("6", "2", "Offset delivery count exceeded the threshold."))]
    expect(read_letters() == expected, f"the letters are {read_letters()}")


def delayed(queue):
    """Offset 1 waits by its header, offset 2 by the topic's setting, and offset 3 passes them."""
    if queue.level_of("skiff.version") == 0:
        raise Skip("only Skiff delays records")
    queue.create(of_topic={"share.delay.ms": str(DELAY_MS), "share.delay.headers.enable": "true"})
    queue.write(1, headers=[(b"delay-ms", b"0")])
    member = queue.member()
    queue.work_off(member)
    began_ms, came_ms = now_ms(), {}
    queue.write(1, headers=[(b"deliver-at", b"%d" % (began_ms + 2 * DELAY_MS))])
    queue.write(1)
    queue.write(1, headers=[(b"delay-ms", b"0")])
    found = queue.work_off(member, choose=lambda d: came_ms.update({d.offset: now_ms() - began_ms}) or "accept")
    same("the deliveries", [(0, 3, 1), (0, 2, 1), (0, 1, 1)], found)
    expect(came_ms[2] >= DELAY_MS and came_ms[1] >= 2 * DELAY_MS, f"a record came early: after {came_ms} ms")


def leader_killed(queue):
    """The leader dies while both members hold records. The backlog is more than they may lock.

    A library may hand out what it has fetched from the dead leader after another member has accepted that. So only confirmations are counted."""
    queue.create(3, {"min.insync.replicas": "2"}, {"share.partition.max.record.locks": "200"})
    for partition in list(range(3)) * 20:
        queue.write(50, partition)
    members, seen, confirmed = [queue.member(), queue.member()], set(), set()

    def acknowledge(member):
        errors = member.acknowledge()
        seen.update(d[:2] for d in member.held)
        accepted = {d[:2] for d in member.held if d.partition not in errors}
        expect(not accepted & confirmed, f"confirmed twice: {sorted(accepted & confirmed)[:3]}")
        confirmed.update(accepted)

    def step():
        for member in members:
            member.poll()
            acknowledge(member)
    for _ in range(2):
        members[0].take()
        acknowledge(members[0])
    doomed = members[0].take()[0].partition
    members[1].take()
    kit.kill_leader(queue.name, doomed)
    for member in members:
        acknowledge(member)
    kit.WAIT_S *= 3  # Kafka names the next leaders when the node's session has ended, and its clients back off meanwhile
    wait_for(lambda: f"the group does not reach the end: {len(confirmed)} records are confirmed", queue.is_worked_off, step)
    same("records that were delivered", 3000, len(seen))


CASES = {"share-accept": accept, "share-release": release, "share-reject": reject, "share-lock-expires": lock_expires, "share-renew": renew,
         "share-record-limit": record_limit, "share-dead-letters": dead_letters, "share-delayed": delayed, "share-leader-killed": leader_killed}


def run(name, worker):
    lacks = dict(line.split(": ", 1) for line in os.environ.get("LACKS", "").splitlines())
    if name in lacks:
        raise Skip(lacks[name])
    with Queue(worker, name) as queue:
        CASES[name](queue)


def main():
    split = sys.argv.index("--")
    wanted, worker = sys.argv[1:split], sys.argv[split + 1:]
    results = [kit.run_case(name, functools.partial(run, name, worker)) for name in CASES if not wanted or name in wanted]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
