#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The console's workers have no secrets, are confined, and share a part of the node's memory limit."""

import contextlib
import os
import re
import signal

from rig import check, eventually, finish, matches, read, same, write
from secured import PLAIN_USERS, Visitor, is_in_memory, secured_cluster

MEMORY_MB = 256
WORKER_MB = MEMORY_MB // 4 // 2
SECRET = "a-secret-in-the-environment"

cluster = secured_cluster(2, {"admin.http.command.config": os.path.abspath("admin.properties")})
cluster.start(KAFKA_HEAP_OPTS=f"-Xmx{MEMORY_MB}M", AWS_SECRET_ACCESS_KEY=SECRET)
node, other = cluster.nodes
guest, admin, viewer = (Visitor(node) for _ in range(3))
assert (admin.log_in("admin"), viewer.log_in("viewer")) == (200, 200)
IS_SANITIZED = "san.so" in read(f"/proc/{node.process.pid}/maps")


def workers():
    """Those that have an event loop, and so have confined themselves."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            is_worker = re.search(rf"\(skiff-http\) . {node.process.pid} ", read(f"/proc/{pid}/stat"))
            if is_worker and any("eventpoll" in os.readlink(fd) for fd in os.scandir(f"/proc/{pid}/fd")):
                found.append(int(pid))
    return found


@contextlib.contextmanager
def waiting(*visitors):
    """Each has a request under way, whose worker waits for the other node."""
    other.process.send_signal(signal.SIGSTOP)
    connections = [visitor.connect() for visitor in visitors]
    for visitor, connection in zip(visitors, connections, strict=True):
        connection.request("GET", "/topics", headers=visitor.headers)
    yield
    other.process.send_signal(signal.SIGCONT)
    for connection in connections:
        connection.getresponse().read()
        connection.close()


def stop_workers(count):
    found = eventually(lambda: len(now := workers()) >= count and now)
    for pid in found:
        os.kill(pid, signal.SIGSTOP)
    return found


def secrets():
    key = read("node.key").splitlines()[1]
    for name, visitor in ("user", admin), ("visitor", guest):
        with waiting(visitor):
            [pid] = stop_workers(1)
            found = [each for each in (SECRET, key, "node-secret", PLAIN_USERS["admin"], "admin.properties") if is_in_memory(pid, each)]
            same(f"the worker of a {name} has no secret", ([], True), (found, is_in_memory(pid, "http-worker")))
            files = {re.sub(r"\W.*", "", os.readlink(fd).lstrip("/")) for fd in os.scandir(f"/proc/{pid}/fd")}
            same("and no file of the node", set(), files - {"memfd", "socket", "pipe", "anon_inode"})
            if not IS_SANITIZED:
                matches("it is confined", r"NoNewPrivs:\s1\nSeccomp:\s2", read(f"/proc/{pid}/status"))
                matches("and has its part of the memory limit", rf"Max data size +{WORKER_MB << 20} ", read(f"/proc/{pid}/limits"))
            os.kill(pid, signal.SIGCONT)


def shares():
    with waiting(admin, admin, admin):
        [first] = stop_workers(1)
        other.process.send_signal(signal.SIGCONT)
        same("a user's slow requests leave a worker to the others", (200, [first]), (viewer.ask("/topics")[0], workers()))
        os.kill(first, signal.SIGCONT)


def large_records():
    cluster.run("topic", "create", "large", "compression.type=gzip", f"max.message.bytes={40 << 20}")
    cluster.run("topic", "create", "plain", f"max.message.bytes={40 << 20}")
    settings = write("large.properties", read(cluster.client_config) + f"max.request.size={40 << 20}\nbuffer.memory={80 << 20}\n")
    cluster.client_config = settings
    for topic, size in ("large", 12), ("plain", 30):
        cluster.run("console-producer", "--topic", topic, text="x" * (size << 20) + "\n")
    warnings = str(admin.ask("/topics/large/records")[1]["warnings"])
    matches("a batch that would not fit is left out", f"expand to more than {WORKER_MB // 4} MiB", warnings)
    if IS_SANITIZED:
        return
    statuses = [admin.ask(path)[0] for path in ("/topics/plain/records", "/topics")]
    same("a worker that needs more memory costs only its request", [504, 200], statuses)
    matches("whose error has the limit", f"more than a worker's {WORKER_MB} MiB", admin.ask("/topics/plain/records")[1]["error"])
    metric = 'skiff_limit_reached_total{limit="console_worker_bytes"} 2'
    check("which the metric shows", eventually(lambda: metric.encode() in admin.ask("/metrics")[1]))
    matches("and the log", "console_worker_bytes: /topics/NAME/records of admin", node.log())


for part in secrets, shares, large_records:
    part()
for each in cluster.nodes:
    each.stop()
finish()
