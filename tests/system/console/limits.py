#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""No visitor or user of the console shuts the others out, also behind a proxy."""

import contextlib
import os
import re
import select

from rig import check, eventually, finish, matches, same, tool
from secured import Visitor, secured_cluster

PROXY, STRANGER = "127.0.0.3", "127.0.0.2"
# New addresses share 256 buckets, by a hash with a random seed. Of several, one has a bucket that no stranger has emptied.
SEVERAL = range(4, 8)
SETTINGS = {"admin.http.command.config": os.path.abspath("admin.properties"), "admin.http.trusted.proxies": f"{PROXY}, 10.1.0.0/16"}

cluster = secured_cluster(1, {**SETTINGS, "admin.http.login.listener": "CLIENT", "admin.http.visitor.cpu.percent": 1}).start()
[node] = cluster.nodes
admin = Visitor(node)
assert admin.log_in("admin") == 200


def is_counted(limit):
    return re.search(f'skiff_limit_reached_total{{limit="{limit}"}} [1-9]', admin.ask("/metrics")[1].decode())


def reached(limit):
    """Whether the metric and the log both show it."""
    return eventually(lambda: is_counted(limit)) and f"{limit}: " in node.log()


def begin_request(stack, visitor, method, path, size, body=b""):
    connection = stack.enter_context(contextlib.closing(visitor.connect()))
    connection.request(method, path, body, {**visitor.headers, "Content-Length": str(size)})
    return connection


def unfinished_requests():
    stranger = Visitor(node, STRANGER)
    with contextlib.ExitStack() as stack:
        for method, path in [("GET", "/topics"), ("POST", "/session")] * 14:
            begin_request(stack, stranger, method, path, 9)
        statuses = [admin.ask("/topics")[0], Visitor(node).ask("/topics")[0], Visitor(node).log_in("viewer")]
        same("requests whose body never comes keep out no session, visitor or login", [200] * 3, statuses)
    statuses = [stranger.ask("/session", b"x" * 9000)[0], stranger.ask("/topics", b"x" * 9000, "GET")[0]]
    same("a stranger's body is small", [413, 413], statuses)


def large_bodies():
    cluster.run("topic", "create", "t")
    with contextlib.ExitStack() as stack:
        for _ in range(17):
            begin_request(stack, admin, "POST", "/topics/t/records", 1 << 20, b"x" * 1_000_000)
        check("large bodies are limited together", reached("console_body_bytes"))
        same("and a small one still passes", 200, admin.ask("/topics/t/records", b"x")[0])
        other = Visitor(node)
        assert other.log_in("node", "node-secret") == 200
        same("so does a large one of another user", 200, other.ask("/topics/t/records", b"x" * 900_000)[0])
    check("their memory comes back", eventually(lambda: admin.ask("/topics/t/records", b"x" * 900_000)[0] == 200))


def busy_visitors():
    """A visitor that is beyond its CPU time keeps its places while it waits."""
    stranger = Visitor(node, STRANGER)
    check("a visitor's CPU time is limited", eventually(lambda: stranger.ask("/cluster") and "console_visitor_cpu: " in node.log()))
    with contextlib.ExitStack() as stack:

        def takes_all_places():
            """On a slow machine the visitor can be so far beyond its time that it is refused at first, and does not wait."""
            stack.close()
            connections = [begin_request(stack, stranger, "GET", "/cluster", 0) for _ in range(24)]
            select.select([each.sock for each in connections], [], [], 60)
            return is_counted("console_requests")

        eventually(takes_all_places)
        check("so are the places of its address", reached("console_requests") and reached("console_visitor_cpu"))
        same("sessions go on", 200, admin.ask("/topics")[0])
        check("so do other addresses", any(Visitor(node, f"127.0.0.{n}").ask("/topics")[0] == 200 for n in SEVERAL))


def behind_proxy(address, source=PROXY):
    return Visitor(node, source, X_Forwarded_For=address)


def address_in_audit_log(visitor):
    assert visitor.log_in("viewer") == 200
    return cluster.audit(event="http")[-1]["address"]


def proxies():
    visitors = behind_proxy("192.0.2.9, 192.0.2.1, 10.1.2.3"), behind_proxy("192.0.2.1", "127.0.0.4")
    same("only trusted proxies give a visitor's address", ["192.0.2.1", "127.0.0.4"], [address_in_audit_log(each) for each in visitors])
    same("a proxy that gives none is refused", 400, behind_proxy("unknown").log_in("viewer"))
    check("guessing is slowed", eventually(lambda: behind_proxy("192.0.2.2").log_in("nobody", "guess") == 429))
    check("which the log and the metric show", reached("console_failed_logins"))
    check("others behind the same proxy log in", any(behind_proxy(f"192.0.2.{n}").log_in("viewer") == 200 for n in SEVERAL))
    status, said = tool("server", "--check-config", node.config(**{"admin.http.trusted.proxies": "proxy.example"}))
    matches("--check-config refuses a proxy's name", "^1 .*'proxy.example' is no IP address", f"{status} {said}")


def guesses_at_one_name():
    addresses = (f"198.51.{n >> 8}.{n & 255}" for n in range(65536))
    refusal = {"error": "too many logins with this name have failed: wait a few seconds"}
    form = {"user": "admin", "password": "guess"}
    check("so is guessing from many addresses", eventually(lambda: behind_proxy(next(addresses)).ask("/session", form) == (429, refusal)))
    same("the user still gets in from a known address", 200, Visitor(node).log_in("admin"))


for part in unfinished_requests, large_bodies, busy_visitors, proxies, guesses_at_one_name:
    part()
node.stop()
finish()
