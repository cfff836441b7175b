"""The HTTP routes in costs.py. They come from the two routes.def, so a new one is in the test by itself."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
from urllib.parse import urlencode

from caller import to_base64
from large_requests import NAME
from rig import check, properties, read, reserve_port, same

BROKER = pathlib.Path(__file__).parents[3] / "broker"
URL_BYTES, BODY_BYTES, SCHEMA_BYTES = 15_000, 1_000_000, 4_000_000
OWN_ROUTES = [("GET", path, "") for path in ("/metrics", "/health", "/ready", "/ready?in-sync", "/", "/session")]
OWN_ROUTES += [("POST", "/session", "user, password"), ("POST", "/session/oidc", "redirect_uri")]
# These would take away the state on which the other requests are measured, so a user with rights aims them at another name.
DESTRUCTIVE = "DELETE|delete|empty|purge|terminate|abort|POST.*reset|remove"
# The most ACLs that a node holds do not fit into its worker, which then ends at its memory limit.
TOO_LARGE = "/commands/acl/list"
USUAL_VALUES = {"topic": NAME, "partition": "0", "to": "earliest", "schema": '"int"', "records": "0:0"}
SCHEMA = json.dumps({"type": "record", "name": "r", "fields": [{"name": f"f{n}", "type": "int"} for n in range(20_000)]})


def settings():
    ports = {name: f"127.0.0.1:{reserve_port()}" for name in ("admin.http.listener", "schema.registry.listener")}
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "all", "sasl.password": "x"}
    return {**ports, "admin.http.command.config": properties("console.properties", login), "admin.http.visitor.cpu.percent": 10_000}


def exchange(address, method, target, body, headers):
    with contextlib.closing(http.client.HTTPConnection(address, timeout=120)) as connection:
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):  # a refusal does not wait for the body
            connection.request(method, target, body, headers)
        response = connection.getresponse()
        return response, response.read()


def console_routes():
    text = re.sub(r'"\n *"', "", read(BROKER / "http/routes.def"))  # a list of parameters may take several lines
    rows = re.findall(r'(?m)^ROUTE\("(\w+)", "([^"]+)", \w+, \w+,\s*"([^"]*)"\)', text)
    assert len(rows) == text.count("\nROUTE("), "a route is not understood"
    return OWN_ROUTES + rows


def console_cases(method, path, listed, name):
    """The usual request, and one for each parameter at its largest."""
    parameters = [each for each in listed.split(", ") if each and not each.endswith(("!", "?"))]
    is_form = method == "POST" and not path.endswith("/records")
    usual = {key: value for key, value in {**USUAL_VALUES, "name": name}.items() if {key, key + "*"} & set(parameters)}
    variants = {"as usual": usual}
    for each in parameters:
        size, count = BODY_BYTES if is_form and each != "name" else URL_BYTES, 50 if each.endswith("*") else 1
        variants[f"with a large {each}"] = {**usual, each.rstrip("*"): [f"{n}={'x' * (size // count - 50)}" for n in range(count)]}
    for what, values in variants.items():
        query = {key: value for key, value in values.items() if key == "name" or not is_form}
        form = urlencode({key: value for key, value in values.items() if key not in query}, doseq=True)
        target = path.replace("NAME", name) + ("?" + urlencode(query, doseq=True) if query else "")
        yield what, target, form if is_form else b"x" * BODY_BYTES if method == "POST" else None


def registry_cases(method, path, _, name):
    parts = {"SUBJECT": name + "-value", "SCOPE": name + "-value", "CONTEXT": ".other", "VERSION": "latest", "ID": "1", "GUID": "0"}
    target = "/" + "/".join(parts.get(part, part) for part in path.split("/"))
    has_body = method in ("POST", "PUT")
    yield "as usual", target, json.dumps({"schema": SCHEMA}) if has_body else None
    yield "with a long query", f"{target}?subjectPrefix={'x' * URL_BYTES}", "{}" if has_body else None
    if has_body:
        yield "with a large body", target, '{"references":[' + "{}," * (SCHEMA_BYTES // 3) + "{}]}"


def registry_routes():
    rows = re.findall(r'(?m)^ROUTE\("(\w+)", "([^"]*)"()', read(BROKER / "registry/core/routes.def"))
    return sorted(rows, key=lambda row: row[0] != "POST")


class RouteBench:
    def __init__(self, bench, limits):
        self.bench, (self.held_ms_max, self.memory_mb) = bench, limits
        self.pool = concurrent.futures.ThreadPoolExecutor(1)

    def workers_peak_mb(self):
        tasks, peak = f"/proc/{self.bench.pid}/task", 0
        with contextlib.suppress(OSError):
            for pid in (pid for task in os.listdir(tasks) for pid in read(f"{tasks}/{task}/children").split()):
                status = read(f"/proc/{pid}/status")
                found = re.search(r"VmHWM:\s*(\d+)", status)
                peak += int(found[1]) >> 10 if found and "skiff-http" in status else 0
        return peak

    def measure(self, *request):
        """The longest turn of the node, the memory of node and worker, and the status."""

        def work():
            pending, of_workers = self.pool.submit(exchange, *request), 0
            while concurrent.futures.wait([pending], 0.002).not_done:
                of_workers = max(of_workers, self.workers_peak_mb())
            return of_workers, pending.result()[0].status

        held, (of_workers, status) = self.bench.longest_turn_ms(work)
        return held, self.bench.take_peak_mb() + of_workers, status

    def try_route(self, address, route, cases, users):
        results = []
        for user, headers in users.items():
            name = "other" if user == "all" and re.search(DESTRUCTIVE, f"{route[0]} {route[1]}") else NAME
            for what, target, body in cases(*route, "1" if "/node/" in route[1] else name):
                results.append((*self.measure(address, route[0], target, body, headers), f"{what}, as {user}"))
        may_end = route[1] == TOO_LARGE and f"console_worker_bytes: {TOO_LARGE}" in self.bench.node.log()
        wrong = [
            f"{what}: held {held:.0f} ms, {peak} MB, status {status}"
            for held, peak, status, what in results
            if held > self.held_ms_max or peak > self.memory_mb or status == 500 or (status == 504 and not may_end)
        ]
        check(f"{route[0]} {route[1] or '/'} is answered within its budget", not wrong, "\n".join(wrong))
        print(f"# at most {max(r[0] for r in results):.0f} ms and {max(r[1] for r in results)} MB; {sorted({r[2] for r in results})}")


def log_in(address, user, password="x"):
    response, text = exchange(address, "POST", "/session", f"user={user}&password={password}", {"X-Skiff-Token": "none"})
    same(f"{user} logs in at the console", 200, response.status)
    return {"Cookie": response.headers["Set-Cookie"].split(";")[0], "X-Skiff-Token": json.loads(text)["token"]}


def try_routes(bench, limits, chosen):
    """`chosen` has paths, or is empty for all."""
    routes = RouteBench(bench, limits)
    console, registry = (bench.node.settings[name] for name in ("admin.http.listener", "schema.registry.listener"))
    logins = {user: {"Authorization": "Basic " + to_base64(f"{user}:x".encode())} for user in ("nobody", "all")}
    sessions = {"a visitor": {"X-Skiff-Token": "none"}, **{user: log_in(console, user) for user in logins}}
    for route in registry_routes():
        if not chosen or "/" + route[1] in chosen:
            routes.try_route(registry, route, registry_cases, logins)
    for route in console_routes():
        if not chosen or route[1] in chosen:
            routes.try_route(console, route, console_cases, sessions)
