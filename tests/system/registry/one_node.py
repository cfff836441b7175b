#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The registry's HTTP, its limits and settings, and a _schemas that another registry has written."""
import json
import os
import re
import socket
import subprocess
import threading

from node_process import Node
from rig import TOOL, check, eventually, finish, matches, same, tool
from visitor import MEDIA_TYPE, RegistryNode, Visitor, error_of, record

node = RegistryNode("node", {"PLAINTEXT": "PLAINTEXT"}, {"schema.registry.max.connections": 40, "schema.registry.max.bytes": 1200000,
                                                         "offsets.topic.replication.factor": 3, "delete.internal.topic.enable": "true"})
BOOTSTRAP = ("--bootstrap-server", node.address("PLAINTEXT"))


def threads(process):
    return {open(f"/proc/{process.pid}/task/{task}/comm", encoding="ascii").read().strip() for task in os.listdir(f"/proc/{process.pid}/task")}


def settings():
    plain = Node("plain", {"PLAINTEXT": "PLAINTEXT"}, {}).start()
    with open(f"/proc/{plain.process.pid}/maps", encoding="utf-8") as maps:
        check("without the listener there is no thread and no library for it", "registry" not in threads(plain.process) and not re.search("jansson|microhttpd", maps.read()))
    status, text = tool("server", "--config", node.config(**{"schema.registry.listener": plain.address("PLAINTEXT")}))
    matches("a port that is taken ends the start", r"^1 .*schema\.registry\.listener=.*choose another address", f"{status} {text}")
    plain.stop()
    for name, changes, words in (("a URL", {"schema.registry.listener": "http://127.0.0.1:8081"}, "HOST:PORT without a scheme"),
                                 ("the broker's port", {"schema.registry.listener": node.address("PLAINTEXT")}, "share port"),
                                 ("HTTPS without a key", {"schema.registry.security.protocol": "SSL"}, r"listener registry: .*ssl\.keystore")):
        status, text = tool("server", "--check-config", node.config(**changes))
        matches(f"--check-config refuses {name}", f"^1 .*{words}", f"{status} {text}")


def topic_of_another_name():
    """Runs the commands of the manual."""
    def key(version):
        return json.dumps({"keytype": "SCHEMA", "subject": "moved", "version": version, "magic": 1})

    def value(number):
        return json.dumps({"id": number, "schema": record("Moved", f"a\t{number}")})
    moving = RegistryNode("moving", {"PLAINTEXT": "PLAINTEXT"}, {}).start()
    bootstrap = ("--bootstrap-server", moving.address("PLAINTEXT"))
    tool("console-producer", *bootstrap, "--topic", "old-schemas", "--reader-property", "parse.key=true", "--reader-property", "null.marker=NULL",
         text=f"{key(1)}\t{value(7)}\n{key(2)}\t{value(8)}\n{key(1)}\tNULL\n")
    with open(os.path.join(os.path.dirname(__file__), "../../../docs/use/schema-registry.md"), encoding="utf-8") as manual:
        commands = re.search("```sh\n(skiff topics.*?)```", manual.read(), re.S).group(1)
    for old, new in (("skiff ", f"'{TOOL}' "), ("localhost:9092", bootstrap[1]), ("factor 3", "factor 1"), ("--timeout-ms 10000", "--max-messages 3")):
        commands = commands.replace(old, new)
    subprocess.run(["sh", "-c", commands], capture_output=True, timeout=120, check=True)
    same("a copy of another topic has its ids and its deletes", [{"subject": "moved", "version": 2, **json.loads(value(8))}], Visitor(moving).get("/schemas?deleted=true"))
    moving.stop()


def foreign_topic():
    tool("topics", *BOOTSTRAP, "--create", "--topic", "_schemas")
    lines = [({"keytype": "NOOP", "magic": 0}, "NULL"),
             ({"keytype": "SCHEMA", "subject": "old-value", "version": 4, "magic": 1},
              json.dumps({"subject": "old-value", "version": 4, "id": 41, "schema": record("Old"), "deleted": False})),
             ({"keytype": "CONFIG", "subject": "old-value", "magic": 0}, json.dumps({"compatibilityLevel": "FULL"}))]
    tool("console-producer", *BOOTSTRAP, "--topic", "_schemas", "--compression-codec", "gzip", "--reader-property", "parse.key=true",
         "--reader-property", "null.marker=NULL", text="".join(f"{json.dumps(key)}\t{value}\n" for key, value in lines))
    same("a _schemas of another registry is read", [{"subject": "old-value", "version": 4, "id": 41, "schema": record("Old")}, {"compatibilityLevel": "FULL"}],
         [visitor.get("/subjects/old-value/versions/latest"), visitor.get("/config/old-value")])
    same("nothing is stored in a topic that deletes old records", error_of(50001), visitor.register("new-value", record("New")))
    command = re.search("`skiff (.*)`", visitor.message).group(1).split()
    tool(*command, *BOOTSTRAP)
    same("the error's command mends that, and ids go on", {"id": 42}, eventually(lambda: (answer := visitor.register("new-value", record("New"))) != error_of(50001) and answer))
    check("the log has named that policy", "_schemas would delete old schemas" in node.log())
    for change in ("cleanup.policy=delete",), ("cleanup.policy=compact,delete",), ("--unset", "cleanup.policy"):
        matches(f"{' '.join(change)} counts as a loss, although all schemas are young", "schemas.* still in use.*nothing was changed",
                tool("topic", "config", "_schemas", *change, "--keep-records", *BOOTSTRAP)[1])
    tool("topics", *BOOTSTRAP, "--delete", "--topic", "_schemas")
    check("a deleted topic is an empty registry", eventually(lambda: visitor.get("/subjects") == []))
    matches("which makes its own topic", "PartitionCount: 1.*cleanup.policy=compact", tool("topics", *BOOTSTRAP, "--describe", "--topic", "_schemas")[1])


def new_id(number):
    """The deleted topic may have given out the ids below these."""
    return {"id": 1_000_000 + number}


def http():
    same("a subject may have a slash", [new_id(1), ["google/type/date.proto"]], [visitor.register("google%2Ftype%2Fdate.proto", '"int"'), visitor.get("/subjects")])
    same("the answer has the registry's media type", MEDIA_TYPE, visitor.response.getheader("Content-Type"))
    first = visitor.connection.sock
    check("a connection serves several requests, also after an error", visitor.get("/nothing") == error_of(404) and visitor.get("/") == {} and visitor.connection.sock is first)
    visitor.connection.request("DELETE", "/contexts/.none")
    empty = visitor.connection.getresponse()
    same("also after an answer without a body", [204, b"", {}, first], [empty.status, empty.read(), visitor.get("/"), visitor.connection.sock])
    plain = Visitor(node, {"Accept": "application/json", "Host": "balancer.example"})
    same("or plain JSON, under any name of the node", [{"mode": "READWRITE"}, "application/json"], [plain.get("/mode"), plain.response.getheader("Content-Type")])
    same("another web site cannot use a browser", error_of(403), Visitor(node, {"Origin": "https://other.example"}).register("a", '"int"'))
    same("a body may come in chunks", new_id(2), visitor.ask("POST", "/subjects/chunks/versions", iter([b'{"schema":', b'"\\"long\\""}'])))


def limits():
    same("a schema of 900 KB is stored", new_id(3), visitor.register("large", record("Large", "x" * 900_000)))
    same("one that no record can hold is refused", error_of(42209), visitor.register("larger", record("Larger", "x" * 1_200_000)))
    same("so is a body of 9 MB", error_of(413), visitor.register("huge", "x" * 9_000_000))
    same("also in chunks", error_of(413), visitor.ask("POST", "/subjects/huge/versions", iter([b" " * 1_000_000] * 9)))
    answers = [visitor.register("middling", record("Middling", letter * 110_000)) for letter in "abcd"]
    same("the registry stops growing at schema.registry.max.bytes", [new_id(4), new_id(5), new_id(6), error_of(42205)], answers)
    check("which is counted and logged",
          eventually(lambda: node.metric('skiff_limit_reached_total{limit="schema_bytes"}') == 1 and "schema_bytes: the registry" in node.log(), 20))
    crowd = [socket.create_connection(("127.0.0.1", node.registry_port)) for _ in range(30)]
    crowd[0].settimeout(60)
    check("one address gets only half of the connections, and those that it has go on", crowd[0].recv(1) == b"" and visitor.get("/") == {})
    for each in crowd:
        each.close()
    check("others get in when they are closed", eventually(lambda: Visitor(node).get("/") == {}))
    check("the metrics count", eventually(lambda: node.metric("skiff_registry_versions") == 6 and node.metric('skiff_registry_requests_total{status="5xx"}') > 0))


def stop_under_load():
    counts = [0] * 8

    def keep_asking(number):
        own = Visitor(node)
        try:
            while True:
                own.ask("PUT", "/mode", {"mode": "READWRITE"})
                counts[number] += 1
        except OSError:
            pass
    askers = [threading.Thread(target=keep_asking, args=(i,), daemon=True) for i in range(len(counts))]
    for asker in askers:
        asker.start()
    check("eight clients ask at once", eventually(lambda: min(counts) > 3))
    node.stop()
    for asker in askers:
        asker.join()
    node.start()
    same("the node stops in their midst, and comes back with its schemas", [1, 2, 3], Visitor(node).get("/subjects/middling/versions"))
    node.stop()


settings()
topic_of_another_name()
node.start()
visitor = Visitor(node)
foreign_topic()
http()
limits()
stop_under_load()
finish()
