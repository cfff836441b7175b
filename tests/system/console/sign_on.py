#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Logins at the console with a certificate, and with OpenID Connect at a small issuer. security/keycloak.py has a real one, in Chromium."""

import base64
import concurrent.futures
import hashlib
import http.server
import json
import secrets
import threading
import time
from urllib.parse import parse_qsl, urlsplit

from caller import tls_context
from issuer import SigningKey, bearer_settings, key_set, url_base64
from rig import certificate, check, eventually, finish, matches, read, reserve_port, same, tool, write
from secured import Visitor, secured_cluster

PROXY, HOME = "127.0.0.3", "127.0.0.2"
BACK = "https://console.example/"
SECRET = "a secret: 100%"
key = SigningKey("key", "ES256")


class Issuer(http.server.BaseHTTPRequestHandler):
    """Takes each code and each refresh token once."""

    codes, refresh_tokens, changes = {}, {}, {}
    turn = threading.Lock()

    def respond(self, status, text):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self):
        endpoints = {"issuer": ISSUER, "authorization_endpoint": ISSUER + "/auth?realm=1", "token_endpoint": ISSUER + "/token"}
        self.respond(200, key_set(key) if self.path == "/keys" else json.dumps({**endpoints, **self.changes}))

    def do_POST(self):
        with self.turn:
            form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        proof = form.get("code"), url_base64(hashlib.sha256(form.get("code_verifier", "").encode()).digest()), form.get("redirect_uri")
        claims = self.codes.pop(proof, None) or self.refresh_tokens.pop(form.get("refresh_token"), None)
        if not claims or base64.b64decode(self.headers["Authorization"].split()[1]) != b"console:a%20secret%3A%20100%25":
            self.respond(400, '{"error":"invalid_grant"}')
            return
        refresh_token = secrets.token_hex()
        self.refresh_tokens[refresh_token] = claims
        self.respond(200, json.dumps({"access_token": key.token(iss=ISSUER, **claims), "refresh_token": refresh_token}))

    def log_message(self, *_):
        pass


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Issuer)
ISSUER = f"http://127.0.0.1:{server.server_port}"
threading.Thread(target=server.serve_forever, daemon=True).start()

cluster = secured_cluster(1, bearer_settings(ISSUER + "/keys"))
[node] = cluster.nodes
node.settings["listeners"] += f",MTLS://127.0.0.1:{reserve_port()}"
node.settings["listener.security.protocol.map"] += ",MTLS:SSL"
node.settings.update(
    {
        "sasl.oauthbearer.expected.issuer": ISSUER,
        "listener.name.client.sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
        "listener.name.mtls.ssl.client.auth": "required",
        "listener.name.mtls.ssl.principal.mapping.rules": "RULE:^CN=(\\\\w+)$/$1/",
        "listener.name.http.ssl.client.auth": "requested",
        "listener.name.registry.ssl.client.auth": "required",
        "schema.registry.security.protocol": "SSL",
        "schema.registry.listener": f"{HOME}:0",  # not where the broker listens
        "admin.http.trusted.proxies": PROXY,
        "admin.http.login.listener": "CLIENT,MTLS",
        "admin.http.oidc.client.id": "console",
        "admin.http.oidc.client.secret": SECRET,
        "super.users": "User:node;User:admin;User:CN=node",
    }
)
cluster.start()
ann, bob = (certificate(name, "/CN=" + name, "ca") for name in ("ann", "bob"))
BY_CERTIFICATE = {"method": "certificate"}


def creates(visitor, topic):
    return visitor.ask("/commands/topic/create?name=" + topic, {})[0]


def refused_truststores():
    login = "--bootstrap-server", cluster.address, "--command-config", cluster.client_config
    for port, path, expected in ("http", "ca.crt", "only from the config file"), ("registry", "missing.crt", "missing.crt"):
        status, said = tool("node", "config", 0, f"listener.name.{port}.ssl.truststore.location={path}", *login)
        matches(f"a truststore that the {port} port would not use is refused", "^1 .*" + expected, f"{status} {said}")


def certificates():
    same("the page is told the ways to log in", ["password", "certificate", "oidc"], Visitor(node).ask("/session")[1]["methods"])
    cluster.run("acl", "add", "ann", "--topic", "ann", "--prefix", "--operation", "All")
    visitor = Visitor(node, certificate=ann)
    same("a certificate logs in, under the listener's name for it", "ann", visitor.send_login(BY_CERTIFICATE)[1].get("user"))
    same("with that user's rights", [200, 403], [creates(visitor, topic) for topic in ("ann", "other")])
    statuses = [visitor.ask(f"/schemas/register?name={topic}-value", {"schema": '"int"'})[0] for topic in ("ann", "other")]
    same("also at a registry with mTLS, and not the node's", [200, 403], statuses)
    statuses = []
    for own in None, bob, ann:
        visitor.tls = tls_context(own)
        statuses.append(visitor.ask("/topics")[0])
    same("the session needs that certificate", [401, 401, 200], statuses)
    others = Visitor(node), Visitor(node, PROXY, ann), Visitor(node, certificate=certificate("odd", "/CN=a b", "ca"))
    same("nobody logs in without one, with a proxy's, or without a rule", [401] * 3, [v.send_login(BY_CERTIFICATE)[0] for v in others])
    forms = {**BY_CERTIFICATE, "user": "admin"}, {"method": "other"}, {"method": "oidc"}
    same("a wrong form is refused", [400] * 3, [visitor.send_login(form)[0] for form in forms])
    moved = "ssl.truststore.location=" + write("moved.crt", read("ca.crt"))
    cluster.run("node", "config", 0, "listener.name.registry." + moved)
    check("a registry with a new truststore no longer takes the console's word", eventually(lambda: visitor.ask("/schemas")[0] == 403))
    cluster.run("node", "config", 0, "listener.name.mtls." + moved)
    check("a new truststore of the listener ends these logins", eventually(lambda: visitor.ask("/topics")[0] == 403))
    said = tool("server", "--check-config", node.config(**{"listener.name.http.ssl.truststore.location": "moved.crt"}))[1]
    matches("so does another one of the console", "refuses certificates, because listener MTLS has another truststore", said)


def return_from_issuer(visitor, **claims):
    """The form with which the page finishes a login."""
    begun = visitor.ask("/session/oidc", {"redirect_uri": BACK})[1]
    asked = dict(parse_qsl(urlsplit(begun["url"]).query))
    expected = {"realm": "1", "response_type": "code", "client_id": "console", "scope": "openid", "code_challenge_method": "S256"}
    assert {**expected, "state": begun["state"]}.items() <= asked.items(), asked
    code = secrets.token_hex() + "&+"
    Issuer.codes[code, asked["code_challenge"], asked["redirect_uri"]] = {"sub": "olga", **claims}
    return {"method": "oidc", "code": code, "verifier": begun["verifier"], "redirect_uri": BACK}


def wrong_discovery():
    for name, value in ("issuer", "https://other.example"), ("authorization_endpoint", "javascript:alert(1)"):
        Issuer.changes = {name: value}
        status, answer = Visitor(node).ask("/session/oidc", {"redirect_uri": BACK})
        matches(f"a wrong {name} in the discovery is refused", f"^503 .*{name}", f"{status} {answer}")
    Issuer.changes = {}


def tokens():
    cluster.run("acl", "add", "olga", "--topic", "olga", "--operation", "All", "--host", HOME)
    olga = Visitor(node, HOME)
    form = return_from_issuer(olga)
    same("a code needs its verifier", 401, olga.send_login({**form, "verifier": "x" * 43})[0])
    same("with which the token's user logs in", "olga", olga.send_login(form)[1].get("user"))
    same("and has her rights", [200, 403], [creates(olga, topic) for topic in ("olga", "other")])
    logins = [line["allowed"] for line in cluster.audit(event="http", operation="Login", address=HOME)]
    same("the audit log has both tries", [False, True], logins)
    status, answer = olga.send_login(return_from_issuer(olga, aud="another"))
    matches("the listener's rules judge the token", "^401 .*listener CLIENT refuses.*audience", f"{status} {answer}")
    check("no log has the secret", SECRET not in node.log() + read(node.settings["audit.log.file"]))


def expired_session(**changes):
    """The listener allows for a clock that is a little off, so it takes a token that has just expired. `changes` are for the next."""
    visitor = Visitor(node)
    Issuer.refresh_tokens.clear()
    assert visitor.send_login(return_from_issuer(visitor, exp=int(time.time()) - 1))[0] == 200
    [name] = Issuer.refresh_tokens
    Issuer.refresh_tokens[name] = {"sub": "olga", **changes}
    return visitor


def renewals():
    visitor = expired_session()
    twins = [Visitor(node) for _ in range(4)]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        statuses = list(pool.map(lambda twin: twin.ask("/topics", **visitor.headers)[0], twins))
    same("a session renews its token, once for all its requests", [200] * 4, statuses)
    visitor = expired_session()
    Issuer.refresh_tokens.clear()
    same("it ends when the issuer refuses", (401, None), (visitor.ask("/topics")[0], visitor.ask("/session")[1]["user"]))
    same("or names another user", 401, expired_session(sub="admin").ask("/topics")[0])


def new_key():
    key.name = "next"
    visitor = Visitor(node)
    same("the first login after the issuer has changed its key succeeds", 200, visitor.send_login(return_from_issuer(visitor))[0])


def hanging_issuer():
    form = {"method": "oidc", "code": "x", "verifier": "x", "redirect_uri": BACK}
    with concurrent.futures.ThreadPoolExecutor(13) as pool, Issuer.turn:
        logins = [pool.submit(Visitor(node, f"127.0.0.{10 + n}").send_login, form) for n in range(13)]
        concurrent.futures.wait(logins, return_when=concurrent.futures.FIRST_COMPLETED)
        same("logins that wait for the issuer keep out no password", 200, Visitor(node).log_in("admin"))


def unfinished_logins():
    """The node remembers 256 good logins."""
    assert Visitor(node).log_in("admin") == 200
    strangers = (Visitor(node, f"127.1.{n // 250}.{n % 250 + 1}") for n in range(60000))
    for _ in range(256):
        assert next(strangers).ask("/session/oidc", {"redirect_uri": BACK})[0] == 200
    guess = {"user": "admin", "password": "guess"}
    assert eventually(lambda: "with this name" in str(next(strangers).ask("/session", guess)))
    same("logins that are only begun do not make the node forget a known address", 200, Visitor(node).log_in("admin"))


def weaker_logins():
    said = tool("server", "--check-config", node.config(**{"admin.http.tls": "false"}))[1]
    matches("tokens need the listener's TLS, too", "WARN.*refuses OpenID Connect.*admin.http.login.without=tls", said)


for part in certificates, refused_truststores, wrong_discovery, tokens, renewals, new_key, hanging_issuer, unfinished_logins, weaker_logins:
    part()
node.stop()
finish()
