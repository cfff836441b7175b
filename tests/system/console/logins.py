#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The console's logins, sessions and rights on a secured node, and the console of a node without a config."""

import contextlib
import http.client
import json
import os
import re
import subprocess
import urllib.error
import urllib.request

from rig import SERVER, certificate, check, eventually, finish, jaas, matches, read, same, write
from secured import Visitor, secured_cluster

CREATE = "/commands/topic/create?name="

cluster = secured_cluster(1, {"admin.http.command.config": os.path.abspath("admin.properties")}).start()
[node] = cluster.nodes
guest, admin, viewer, ann = (Visitor(node) for _ in range(4))


def status_of(visitor, *arguments, **more):
    return visitor.ask(*arguments, **more)[0]


def http_lines(**wanted):
    return [(line["operation"], line["resource"], line["allowed"]) for line in cluster.audit(event="http", **wanted)]


def logins():
    same("PLAIN users log in", [200, 200], [admin.log_in("admin"), viewer.log_in("viewer")])
    matches("the cookie is protected", r"^\w+=[0-9a-f]{32}; HttpOnly; SameSite=Strict; Secure$", admin.response.headers["Set-Cookie"])
    matches("the page cannot be framed", "frame-ancestors 'none'", admin.response.headers["Content-Security-Policy"])
    password = 'a "b" \\ ${env:HOME} &=%+é'
    cluster.run("user", "create", "ann", "--mechanism", "SCRAM-SHA-256", "--password-file", write("password", password))
    same("so does one of the weaker SCRAM mechanism, with any characters", 200, ann.log_in("ann", password))
    wrong = [guest.ask("/session", {"user": user, "password": "wrong"}) for user in ("ann", "nobody")]
    same("a refusal does not tell whether the user exists", [(401, {"error": "the name or the password is wrong"})] * 2, wrong)
    same("a password with a NUL is not cut there", 400, guest.log_in("admin", "admin-secret\0more"))
    same("logins are in the audit log", [("Login", "", True), ("Login", "", False)], http_lines(principal="User:ann"))


def rights():
    same("admin creates a topic, and viewer may not", [200, 403], [status_of(each, CREATE + "t", {}) for each in (admin, viewer)])
    same("admin sends a record, and viewer may not", [200, 403], [status_of(each, "/topics/t/records", b"x") for each in (admin, viewer)])
    expected = [("Login", "", True), ("/commands/topic/create", "t", False), ("Write", "t", False)]
    same("the audit log has what viewer has tried", expected, http_lines(principal="User:viewer"))
    check("the controller logs the change with its user", cluster.audit(event="change", principal="User:admin", api="CreateTopics"))
    same("a login replaces the rights of admin.http.command.config", [1, 0], [len(v.ask("/topics")[1]["topics"]) for v in (guest, viewer)])
    paths = "/history", "/history?topic=t", "/history?group=g", "/topics/t/records", "/commands/acl/list"
    same("also for history, records and commands", [403] * len(paths), [status_of(viewer, path) for path in paths])
    same("a missing permission for links is no temporary failure", 403, status_of(viewer, "/links"))
    cluster.run("acls", "--add", "--allow-principal", "User:viewer", "--operation", "Describe", "--topic", "t")
    same("Describe shows a topic's history, but not its records", [200, 403], [status_of(viewer, path) for path in paths[1::2]])
    paths = "/topics/t/records", "/commands/acl/list", "/commands/user/list", "/schemas"
    same("a visitor without a login gets no more than before", [403] * len(paths), [status_of(guest, path) for path in paths])
    same("and changes nothing", 403, status_of(guest, CREATE + "u", {}))
    same("which the audit log has", [("Read", "t", False), ("/commands/topic/create", "u", False)], http_lines()[-2:])


def forged_requests():
    def creates(**headers):
        return status_of(admin, CREATE + "forged", {}, **headers)

    same("the cookie alone changes nothing", [403, 403], [creates(X_Skiff_Token=None), creates(X_Skiff_Token="none")])
    same("nor reads anything", 403, status_of(admin, "/topics/t/records", X_Skiff_Token=None))
    same("nor does the token alone, or another's", [401, 401], [creates(Cookie=None), creates(Cookie=viewer.headers["Cookie"])])
    same("Host and Origin are checked in a session", [403, 403], [creates(Origin="https://other.example"), creates(Host="other.example")])
    same("a password in the URL is refused", 400, status_of(guest, "/session?password=admin-secret", {"user": "admin"}))
    same("a form cannot log in", 403, status_of(guest, "/session", {"user": "admin", "password": "admin-secret"}, X_Skiff_Token=None))
    token = guest.ask("/iceberg/v1/oauth/tokens", {"client_id": "admin", "client_secret": "admin-secret"})[1]["access_token"]
    same("a token of the catalog is no session", 401, creates(Cookie="skiff_session_0=" + token[:32], X_Skiff_Token=token[-32:]))
    same("none of these has created the topic", 404, status_of(admin, "/topics/forged"))


def arguments():
    same("a name is never an option", [200, 200], [status_of(admin, CREATE + "--help", {}), status_of(admin, "/topics/--help")])
    forms = {"command-config": "x"}, {"name": "u"}, {"partitions": "1\0"}, {"partitions": ["1", "2"]}, {"partitions": "1 --dry-run"}
    same("only a route's own parameters reach its command", [400] * len(forms), [status_of(admin, CREATE + "u", form) for form in forms])
    same("the name is not taken from the form, where the audit log misses it", 400, status_of(admin, CREATE.split("?")[0], {"name": "u"}))
    hidden = {"argument": ["t", "retention.ms=1000000"]}
    same("an argument cannot stand in for the name, which the audit log needs", 400, status_of(admin, "/commands/topic/config", hidden))
    matches("a command cannot read the worker's stdin", "password is empty", admin.ask("/commands/user/create?name=u", {})[1]["error"])
    error = admin.ask("/commands/group/reset?name=g&topic=t&to=noon")[1]["error"]
    matches("a wrong value is explained, without the hint at --help", "^(?!.*--help).*noon", error)


def ends():
    cluster.run("user", "delete", "ann", "--yes")
    same("a session ends with its user", (401, None), (status_of(ann, "/cluster"), ann.ask("/session")[1]["user"]))
    same("and with a logout", [200, 401], [status_of(viewer, "/session", method="DELETE"), status_of(viewer, "/topics")])
    same("which is in the audit log", ("Logout", "", True), http_lines(principal="User:viewer")[-1])
    check("guessing is slowed", eventually(lambda: guest.log_in("admin", "guess") == 429))
    same("and stays in the audit log", [("Login", "", False)], http_lines(principal="User:admin", status=429))
    with contextlib.suppress(OSError, http.client.HTTPException):
        plain_http(f"http://{guest.address}/")
    check("like a failed handshake", eventually(lambda: cluster.audit(event="authentication", listener="http")))
    same("a session that exists is not slowed", 200, status_of(admin, "/topics"))
    check("no log has a password", "admin-secret" not in node.log() + read(node.settings["audit.log.file"]))


def required_login():
    node.stop()
    node.settings["admin.http.login"] = "required"
    node.start()
    paths = "/cluster", "/topics", "/history", "/metrics", "/"
    same("admin.http.login=required closes the JSON routes", [403, 403, 403, 200, 200], [status_of(guest, path) for path in paths])
    same("a restart ends the sessions", [401, 200, 200], [status_of(admin, "/topics"), admin.log_in("admin"), status_of(admin, "/topics")])
    node.stop()


def registry_with_certificates():
    keystore = f"ssl.keystore.type=PEM\nssl.keystore.location={certificate('console', '/CN=console', 'ca')}\n"
    node.settings["admin.http.command.config"] = write("console.properties", read(cluster.client_config) + keystore)
    node.settings["super.users"] += ";User:CN=console"
    node.settings.update(
        {"admin.http.login": "optional", "admin.http.changes": "true", "listener.name.registry.ssl.client.auth": "required"}
    )
    register = "/schemas/register?name=s", {"schema": '"int"'}
    for protocol, expected in ("SASL_SSL", [200, 200, 403]), ("SSL", [200, 503, 503]):
        node.settings["schema.registry.security.protocol"] = protocol
        node.start()
        admin.log_in("admin")
        viewer.log_in("viewer")
        statuses = [status_of(each, *register) for each in (guest, admin, viewer)]
        same(f"a user does not get the rights of the console's certificate at a registry with {protocol}", expected, statuses)
        node.stop()


def plain_http(url, body=None):
    try:
        with urllib.request.urlopen(urllib.request.Request(url, body, {"X-Skiff-Token": "none"}), timeout=60) as response:
            return response.status
    except urllib.error.HTTPError as error:
        return error.code


def without_config(*flags):
    command = [SERVER, "server", "--port", "0", "--exit-with-parent", *flags]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)


def implicit_console():
    with without_config() as server:
        url = re.search(r"console: (http://127.0.0.1:\d+/)", server.stdout.readline() + server.stdout.readline())[1]
        loaded = "libmicrohttpd" in read(f"/proc/{server.pid}/maps")
        statuses = [plain_http(url + "commands/topic/create?name=t", b""), plain_http(url + "topics/t/records", b"x")]
        server.terminate()
    same("a node without a config prints its console, which loads nothing before a visit", (False, 0), (loaded, server.returncode))
    same("and allows changes", [200, 200], statuses)
    with without_config("--print-json", "--override", "admin.http.listener=127.0.0.1:0") as server:
        url = json.loads(server.stdout.readline())["nodes"][0]["admin_url"]
        same("with a listener of its own, changes stay off", 403, plain_http(url + CREATE + "t", b""))
        server.terminate()
    users = jaas("Plain", user_ann="secret")
    sasl = "listener.security.protocol.map=CLIENT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", "sasl.jaas.config=" + users
    with without_config("--nodes", "1", "--print-json", *(word for each in sasl for word in ("--override", each))) as server:
        url = json.loads(server.stdout.readline())["nodes"][0]["admin_url"]
        statuses = [plain_http(url + CREATE + "t", b""), plain_http(url + "/topics/t/records")]
        same("so they do, like records, with --nodes and a listener with SASL", [403, 403], statuses)
        server.terminate()


for part in logins, rights, forged_requests, arguments, ends, required_login, registry_with_certificates, implicit_console:
    part()
finish()
