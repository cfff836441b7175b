#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Three nodes register schemas at once, while the leader of _schemas is killed or stands still. Shows REG-ID, REG-KEEP and REG-FRESH."""
import itertools
import re
import signal
import threading

from cluster import Cluster
from rig import check, eventually, finish, matches, same, tool
from visitor import RegistryNode, Visitor, error_of, record

WRITERS_A_NODE, SHARE = 2, 60  # SHARE registrations come between two faults
nodes = [RegistryNode(f"node{i}", {"PLAINTEXT": "PLAINTEXT"},
                      {"offsets.topic.replication.factor": 3, "min.insync.replicas": 2, "num.shards": 1 + i % 2, "log.cleaner.backoff.ms": 100,
                       "broker.session.timeout.ms": 3000, "broker.heartbeat.interval.ms": 300}, node_id=i) for i in range(3)]
BOOTSTRAP = ("--bootstrap-server", ",".join(node.address("PLAINTEXT") for node in nodes))
Cluster.of(nodes).start()

acknowledged, complaints, stop = [], [], threading.Event()  # (subject, schema, id)


def keep_registering(number):
    """A third of the schemas go to a subject that all writers share, a third are also registered by the others. Each is read at once at the next node."""
    own, other = Visitor(nodes[number % 3]), Visitor(nodes[(number + 1) % 3])
    for i in itertools.count():
        subject, schema = [("shared", record("Shared", f"{number}.{i}")), (f"same-{i}", record(f"Same{i}")), (f"own-{number}-{i}", record(f"Own{number}x{i}"))][i % 3]
        answer = eventually(lambda s=subject, t=schema: stop.is_set() or settled(own.register(s, t)))
        if stop.is_set():
            return
        if not isinstance(answer, dict):
            complaints.append((subject, answer, own.message))
            return
        acknowledged.append((subject, schema, answer["id"]))
        try:
            seen = settled(other.ask("POST", f"/subjects/{subject}", {"schema": schema}))
        except OSError:
            continue
        if seen and (not isinstance(seen, dict) or seen["id"] != answer["id"]):
            complaints.append((subject, answer, "read at once", seen))


def settled(answer):
    """None for an answer that says to try again."""
    return None if answer in (error_of(503), error_of(50002)) else answer


def let_writers_go_on(what):
    wanted = len(acknowledged) + SHARE
    check(f"registrations go on {what}", eventually(lambda: len(acknowledged) >= wanted or complaints) and not complaints, complaints)


def whole_leader():
    found = re.search(r"Leader: (\d+)\s.*Isr: \d+,\d+,\d+", tool("topics", *BOOTSTRAP, "--describe", "--topic", "_schemas")[1])
    return found and nodes[int(found.group(1))]


def kill(node):
    node.process.kill()
    node.process.wait()


def everything(node):
    return eventually(lambda: settled(Visitor(node).get("/schemas")))


def judge(when):
    stored = everything(nodes[0])
    same(f"{when}, all nodes have the same versions", [stored] * 2, [everything(node) for node in nodes[1:]])
    same("no acknowledged registration is lost", set(), set(acknowledged) - {(each["subject"], each["schema"], each["id"]) for each in stored})
    pairs = {(each["id"], each["schema"]) for each in stored}
    same("each id has one schema, and each schema one id", [len(pairs)] * 2, [len(dict(pairs)), len({schema for _, schema in pairs})])
    same("no subject has a schema twice", len(stored), len({(each["subject"], each["id"]) for each in stored}))
    shared = [each["version"] for each in stored if each["subject"] == "shared"]
    same("the shared subject's versions have no gap", list(range(1, len(shared) + 1)), shared)
    same("no record of _schemas was skipped", [0] * 3, [node.metric("skiff_registry_skipped_records") for node in nodes])


def faults_under_load():
    writers = [threading.Thread(target=keep_registering, args=(i,), daemon=True) for i in range(3 * WRITERS_A_NODE)]
    for writer in writers:
        writer.start()
    let_writers_go_on("on three nodes at once")
    check("the nodes did get in each other's way", eventually(lambda: sum(node.metric("skiff_registry_write_conflicts_total") for node in nodes)))
    for _ in range(2):
        leader = eventually(whole_leader)
        kill(leader)
        let_writers_go_on("when the leader is killed")
        leader.start()
    leader = eventually(whole_leader)
    leader.process.send_signal(signal.SIGSTOP)
    let_writers_go_on("when the leader stands still")
    late = acknowledged[-1]
    visitor = Visitor(leader)
    visitor.connection.request("GET", f"/schemas/ids/{late[2]}")
    leader.process.send_signal(signal.SIGCONT)
    same("the old leader wakes up, and does not answer from its own log", 200, visitor.connection.getresponse().status)
    let_writers_go_on("after that")
    stop.set()
    for writer in writers:
        writer.join()
    same("each registration was seen at once at another node", [], complaints)
    judge("after the faults")


def restart_after_compaction():
    visitor = Visitor(nodes[0])
    highest = visitor.register("short-lived", record("ShortLived"))["id"]
    same("a subject is deleted for good", [[1], [1]], [visitor.ask("DELETE", "/subjects/short-lived" + how) for how in ("", "?permanent=true")])
    tool("configs", *BOOTSTRAP, "--alter", "--topic", "_schemas", "--add-config", "segment.ms=100,delete.retention.ms=100,min.cleanable.dirty.ratio=0")

    def is_compacted():
        visitor.ask("PUT", "/config/filler", {"compatibility": "NONE"})
        end = visitor.get("/schemas/ids/1?fetchMaxId=true")["maxId"]
        status, text = tool("console-consumer", *BOOTSTRAP, "--topic", "_schemas", "--partition", 0, "--offset", "earliest", "--timeout-ms", 500,
                            "--formatter-property", "print.key=true")
        return end == highest and status in (0, 1) and "filler" in text and "ShortLived" not in text
    check("compaction removes its schema", eventually(is_compacted))
    for node in nodes:
        kill(node)
    for node in nodes:
        node.launch()
    for node in nodes:
        node.await_start()
    judge("after all nodes were killed")
    same("the deleted schema's id is not given again", {"id": highest + 1}, Visitor(nodes[1]).register("later", record("Later")))


def alone():
    visitor = Visitor(nodes[0])
    subject, schema, number = acknowledged[0]
    kill(nodes[1])
    kill(nodes[2])
    check("without the other nodes, a node comes to answer from memory",
          eventually(lambda: visitor.get(f"/schemas/ids/{number}") == {"schema": schema} and nodes[0].metric("skiff_registry_stale_answers_total")))
    same("a producer still gets the id of its schema", {"id": number}, visitor.register(subject, schema))
    same("but nothing new is registered", error_of(50002), visitor.register("lonely", record("Lonely")))
    matches("and the error says why", "_schemas could not be read in time: .", visitor.message)


faults_under_load()
restart_after_compaction()
alone()
finish()
