#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""OAUTHBEARER with issuers that behave as real ones do: firewalls, redirects, unusual claims.

Each listener of one node asks for the keys at the path of its name.
"""

import http.server
import ssl
import threading

from caller import Caller
from issuer import SigningKey, bearer_settings, key_set
from node_process import Node
from rig import certificate, check, eventually, finish, jaas, matches, same, tool, write

REFUSED = 58
key = SigningKey("curve", "ES256")
later = SigningKey("later")
KEYS = key_set(key).encode()


class Issuer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        target = REDIRECTS.get(self.path[1:])
        is_blocked = self.path == "/firewall" and "User-Agent" not in self.headers
        self.send_response(403 if is_blocked else 302 if target else 200)
        if target:
            self.send_header("Location", target)
        self.end_headers()
        self.wfile.write(b"<html>" if target or is_blocked else KEYS)

    def log_message(self, *_):
        pass


def serve(pem=None):
    server = http.server.HTTPServer(("127.0.0.1", 0), Issuer)
    if pem:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pem)
        server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"{'https' if pem else 'http'}://127.0.0.1:{server.server_port}"


def log_in(listener, token):
    return Caller(node.ports[listener.upper()]).bearer(token)["ErrorCode"]


def is_taken(listener, **claims):
    token = key.token(**claims)
    return eventually(lambda: log_in(listener, token) == 0, 20)


certificate("ca", "/CN=authority")
plain, secure = serve(), serve(certificate("issuer", "/CN=issuer", "ca"))
REDIRECTS = {"moved": "/up", "up": secure + "/keys", "down": plain + "/keys", "file": "file://" + write("keys", KEYS), "circle": "/circle"}
SERVERS = {"usual": plain, "machines": plain, "firewall": plain, "moved": plain, "down": secure, "file": plain, "circle": plain}
settings = {
    **bearer_settings(plain),
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms": 5000,
    "listener.name.machines.oauthbearer.sasl.oauthbearer.audience.claim.name": "client_id",
}
for name, url in SERVERS.items():
    settings[f"listener.name.{name}.sasl.oauthbearer.jwks.endpoint.url"] = f"{url}/{name}"
    settings[f"listener.name.{name}.oauthbearer.sasl.jaas.config"] = jaas("OAuthBearer", **{"ssl.truststore.location": "ca.crt"})
node = Node("node", {"PLAINTEXT": "PLAINTEXT", **{name.upper(): "SASL_PLAINTEXT" for name in SERVERS}}, settings).start()

check("keys come through a firewall that wants a User-Agent", is_taken("firewall"))
check("and from behind two redirects", is_taken("moved"))
check("no redirect leaves TLS, or leads to a file", eventually(lambda: node.log().count("to a URL without https") == 2, 20))
check("a circle of redirects ends", eventually(lambda: "(5) redirects" in node.log(), 20))
check("a claim may be a large integer", is_taken("usual", uid=2**64 - 1))
same("a token without aud is refused by default", REFUSED, log_in("usual", key.token(aud=None, client_id="kafka")))
check("and the log names the setting", eventually(lambda: "no audience: name the claim" in node.log(), 20))
check("another claim can stand for the audience", is_taken("machines", aud=None, client_id="kafka"))
same("and only that one counts then", [REFUSED] * 2, [log_in("machines", key.token(client_id=other)) for other in ("other", None)])
KEYS = key_set(later).replace("-", "+").replace("_", "/").encode()
check("a key may be in standard base64", eventually(lambda: log_in("usual", later.token()) == 0, 20))
KEYS = key_set(later).encode()
check("a new key is fetched for a token that names none", eventually(lambda: log_in("firewall", later.token({"kid": None})) == 0, 20))
node.stop()
without_audience = node.config(**{"sasl.oauthbearer.expected.audience": None})
matches("a config without an audience is told of it", "audience.claim.name", tool("server", "--check-config", without_audience)[1])
finish()
