#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Every SASL mechanism on a real node, with the attacks of Kafka's CVEs."""
import collections
import contextlib
import hmac
import http.server
import json
import os
import ssl
import struct
import threading
import time

from caller import Caller, Closed, logged_in, tls_context, to_base64
from issuer import SigningKey, bearer_settings, key_set
from node_process import Node
from rig import AUTHORIZER, certificate, check, eventually, finish, jaas, matches, openssl, properties, read, same, tool, write

REFUSED, NO_MECHANISM, OUT_OF_TURN = 58, 33, 34
rsa, curve, later = SigningKey("rsa"), SigningKey("curve", "ES256"), SigningKey("later")
certificate("ca", "/CN=authority")


class KeyServer(http.server.BaseHTTPRequestHandler):
    keys = key_set(rsa, curve)

    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(KeyServer.keys.encode())

    def log_message(self, *_):
        pass


class AbruptKeyServer(KeyServer):
    """Closes without TLS's close_notify. The path names how the answer is framed, and whether it is cut."""
    requests = collections.Counter()

    def handle(self):
        with contextlib.suppress(OSError):  # the node stops while it asks again
            super().handle()

    def do_GET(self):
        name, keys = self.path[1:], KeyServer.keys.encode()
        chunk = b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n" % (len(keys), keys)
        self.requests[name] += 1
        self.wfile.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\n" + {
            "length": b"Content-Length: %d\r\n\r\n%s" % (len(keys), keys), "chunks": chunk + b"0\r\n\r\n",
            "close": b"\r\n" + keys, "noise": b"\r\n" + keys,
            "cutlength": b"Content-Length: %d\r\n\r\n%s" % (len(keys) + 1, keys), "cutchunks": chunk, "cutclose": b"\r\n" + keys[:-1],
        }[name])
        if name in ("noise", "cutlength", "cutchunks"):  # no TLS record: a read error also with an OpenSSL that overlooks a missing close_notify
            os.write(self.connection.fileno(), bytes(64))


def is_refused(login):
    """`login` gets a new connection. A refused one must not be served afterwards."""
    caller = Caller(PORT)
    return login(caller)["ErrorCode"] == REFUSED and not caller.is_served()


def is_accepted(login, port=None, tls=None):
    caller = Caller(port or PORT, tls)
    return login(caller)["ErrorCode"] == 0 and caller.is_served()


def strangers():
    check("a stranger may ask for versions", Caller(PORT).ask("ApiVersions", 0, {})["ErrorCode"] == 0)
    check("and nothing else", not Caller(PORT).is_served())
    caller = Caller(PORT)
    caller.choose("PLAIN")
    check("not in the middle of a login either", not caller.is_served())
    answer = Caller(PORT).choose("GSSAPI")
    same("an unknown mechanism gets the list", (NO_MECHANISM, ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"]), (answer["ErrorCode"], answer["Mechanisms"]))
    caller = Caller(PORT)
    caller.socket.sendall(struct.pack(">i", 1 << 20))
    check("a stranger's frame of 1 MB ends its connection (CVE-2022-34917)", caller.is_closed())
    check("a user may send one", logged_in(PORT, "paula", "paula-secret").ask("Metadata", 12, {"Topics": [{"Name": "x" * 30000}] * 40})["Brokers"])


def unfinished_logins():
    token = rsa.token(groups=["x" * 36] * 500)
    with contextlib.ExitStack() as stack:
        for _ in range(140):
            stack.enter_context(Caller(PORT).socket).sendall(struct.pack(">i", 32768) + bytes(20_000))
        check("unfinished frames of strangers give way", eventually(lambda: "others wait for its request memory" in node.log()))
        same("so that a large token logs in", 0, Caller(PORT).bearer(token)["ErrorCode"])


def plain():
    check("PLAIN", is_accepted(lambda c: c.plain("paula", "paula-secret")))
    check("PLAIN with TLS and users from the JAAS file", is_accepted(lambda c: c.plain("filed", "filed-secret"), node.ports["SECURE"], tls_context()))
    for name, arguments in (("a wrong password", ("paula", "paula-secre")), ("an empty one", ("paula", "")), ("an unknown user", ("nobody", "paula-secret")),
                            ("a user of another listener", ("filed", "filed-secret")), ("acting as another (CVE-2017-12610)", ("paula", "paula-secret", "admin"))):
        check(f"PLAIN refuses {name}", is_refused(lambda c, a=arguments: c.plain(*a)))
    caller = Caller(PORT)
    caller.choose("PLAIN", 0)
    check("the bare messages of old clients", caller.exchange(b"\0paula\0paula-secret") == b"" and caller.is_served())
    same("a login without a handshake is out of turn", OUT_OF_TURN, caller.say("\0paula\0paula-secret")["ErrorCode"])


def scram():
    check("a user of the cluster's birth", is_accepted(lambda c: c.scram(512, "admin", "admin-secret")))
    user = ("configs", *AS_ADMIN, "--entity-type", "users", "--entity-name", "a=b,c")
    status, text = tool(*user, "--alter", "--add-config", "SCRAM-SHA-256=[iterations=8192,password=one-secret],SCRAM-SHA-512=[password=two-secret]")
    check("configs adds a user", status == 0, text)
    matches("and describes it", "SCRAM-SHA-256=iterations=8192, SCRAM-SHA-512=iterations=4096", tool(*user, "--describe")[1])
    check("SCRAM-SHA-256", is_accepted(lambda c: c.scram(256, "a=b,c", "one-secret")))
    check("SCRAM-SHA-512", is_accepted(lambda c: c.scram(512, "a=b,c", "two-secret")))
    check("SCRAM refuses the other mechanism's password", is_refused(lambda c: c.scram(512, "a=b,c", "one-secret")))
    check("acting as another (CVE-2017-12610)", is_refused(lambda c: c.scram(256, "a=b,c", "one-secret", wanted="admin")))
    check("a nonce that is not the broker's (CVE-2024-56128)", is_refused(lambda c: c.scram(256, "a=b,c", "one-secret", change_nonce=lambda n: n[:-1] + "!")))
    check("or only ends with it", is_refused(lambda c: c.scram(256, "a=b,c", "one-secret", change_nonce=lambda n: "x" + n)))
    unknown, again, known = Caller(PORT), Caller(PORT), Caller(PORT)
    same("an unknown user fails as a known one does", known.scram(512, "admin", "x"), unknown.scram(512, "ghost", "x"))
    again.scram(512, "ghost", "x")
    same("with a salt that stays", (unknown.offer["s"], len(known.offer["s"])), (again.offer["s"], len(unknown.offer["s"])))
    again = Caller(PORT)
    again.scram(512, "ghost", "x", extension=",tokenauth=true")
    check("and that differs from a token's, as a real one does", again.offer["s"] != unknown.offer["s"])
    tool(*user, "--alter", "--delete-config", "SCRAM-SHA-256")
    check("a deleted password is refused", is_refused(lambda c: c.scram(256, "a=b,c", "one-secret")))
    wrong = properties("wrong.properties", {**ADMIN, "sasl.jaas.config": jaas("Scram", username="admin", password="wrong-secret")})
    matches("a tool says that its login is refused", "invalid credentials", tool("topics", "--list", *AS_ADMIN[:3], wrong)[1])
    status, text = tool("console-producer", *AS_ADMIN, "--topic", "t", text="hello\n")
    same("console-producer logs in", (0, False), (status, "ignored" in text))


def bearer():
    check("OAUTHBEARER with RS256", eventually(lambda: is_accepted(lambda c: c.bearer(rsa.token()))))
    check("with ES256, and a list of audiences", is_accepted(lambda c: c.bearer(curve.token(aud=["other", "kafka"]))))
    check("with keys from a file", is_accepted(lambda c: c.bearer(rsa.token()), node.ports["SECURE"], tls_context()))
    public, now = openssl("pkey", "-in", rsa.path, "-pubout"), int(time.time())
    for name, token in {
        "no signature (CVE-2026-33557)": rsa.token({"alg": "none"}, sign=lambda _: b""),
        "the public key as an HMAC secret": rsa.token({"alg": "HS256"}, sign=lambda text: hmac.digest(public, text, "sha256")),
        "another key's signature": rsa.token(sign=later.sign), "a signature of zeros": curve.token(sign=lambda _: bytes(64)),
        "another issuer": rsa.token(iss="https://issuer.example.org"), "no issuer": rsa.token(iss=None), "another audience": rsa.token(aud="kafka2"),
        "no audience": rsa.token(aud=None), "an expired token": rsa.token(exp=now - 100), "one without expiry": rsa.token(exp=None),
        "one of the future": rsa.token(nbf=now + 600), "no subject": rsa.token(sub=None), "a critical extension": rsa.token({"crit": ["x"], "x": 1}),
    }.items():
        check(f"OAUTHBEARER refuses {name}", is_refused(lambda c, t=token: c.bearer(t)))
    lifetime_ms = Caller(PORT).bearer(rsa.token(exp=now + 1000))["SessionLifetimeMs"]
    check("a session ends with its token", 0 < lifetime_ms <= 1000_000, lifetime_ms)
    check("no token acts as another user", is_refused(lambda c: c.bearer(rsa.token(), wanted="admin")))
    KeyServer.keys = key_set(later, curve)
    check("a new key of the issuer is fetched", eventually(lambda: is_accepted(lambda c: c.bearer(later.token()))))
    status, text = tool("configs", *AS_ADMIN, "--broker", 1, "--alter", "--add-config", "listener.name.sasl.sasl.oauthbearer.jwks.endpoint.url=file:/etc/passwd")
    check("no client can name the keys' URL (CVE-2025-27817)", status == 1, text)
    status, text = tool("configs", *AS_ADMIN, "--broker", 1, "--alter", "--add-config", "listener.name.sasl.plain.sasl.jaas.config=[com.sun.JndiLoginModule required;]")
    check("or a login module (CVE-2025-27819)", status == 1, text)


def serve_https(handler):
    server, context = http.server.HTTPServer(("127.0.0.1", 0), handler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate("issuer", "/CN=issuer", "ca"))
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def keys_over_https():
    server = serve_https(KeyServer)
    certificate("other-ca", "/CN=other authority")
    trust = {f"listener.name.{listener}.oauthbearer.sasl.jaas.config": jaas("OAuthBearer", **{"ssl.truststore.location": authority})
             for listener, authority in (("trusting", "ca.crt"), ("doubting", "other-ca.crt"))}
    asking = Node("https", {"PLAINTEXT": "PLAINTEXT", "TRUSTING": "SASL_PLAINTEXT", "DOUBTING": "SASL_PLAINTEXT"}, {
        **bearer_settings(f"https://127.0.0.1:{server.server_port}/keys"), "sasl.enabled.mechanisms": "OAUTHBEARER", **trust}).start()
    check("keys come over HTTPS, with the truststore of the JAAS entry",
          eventually(lambda: is_accepted(lambda c: c.bearer(curve.token()), asking.ports["TRUSTING"])))
    check("but not from a server of another authority", eventually(lambda: "certificate" in asking.log()), asking.log())
    doubted = Caller(asking.ports["DOUBTING"])
    with contextlib.suppress(Closed):
        doubted.bearer(curve.token())
    check("and without keys nobody gets in", not doubted.is_served())
    asking.stop()


def keys_without_close_notify():
    url = f"https://127.0.0.1:{serve_https(AbruptKeyServer).server_port}"
    whole = {"length": "a Content-Length", "chunks": "chunks", "close": "no framing", "noise": "no framing and a read error at the end"}
    cut = {"cutlength": "fewer bytes than the Content-Length", "cutchunks": "no last chunk", "cutclose": "no framing and no last byte"}
    settings = {**bearer_settings(url), "sasl.enabled.mechanisms": "OAUTHBEARER"}
    for name in whole | cut:
        settings[f"listener.name.{name}.sasl.oauthbearer.jwks.endpoint.url"] = f"{url}/{name}"
        settings[f"listener.name.{name}.oauthbearer.sasl.jaas.config"] = jaas("OAuthBearer", **{"ssl.truststore.location": "ca.crt"})
    asking = Node("abrupt", {"PLAINTEXT": "PLAINTEXT", **{name.upper(): "SASL_PLAINTEXT" for name in whole | cut}}, settings).start()
    token = curve.token()

    def takes_token(name):
        return is_accepted(lambda c: c.bearer(token), asking.ports[name.upper()])
    for name, what in whole.items():
        check(f"no close_notify, {what}: the keys are taken", eventually(lambda n=name: takes_token(n), 20), asking.log())
    for name, what in cut.items():
        # Only a download that failed is repeated.
        check(f"no close_notify, {what}: the keys are refused", eventually(lambda n=name: AbruptKeyServer.requests[n] > 1, 20), asking.log())
    asking.stop()


def renewal():
    port = node.ports["BRIEF"]
    caller = Caller(port)
    same("a session has a lifetime", 3000, caller.plain("paula", "paula-secret")["SessionLifetimeMs"])
    check("and ends after it", eventually(lambda: not caller.is_served(), 30))
    caller = logged_in(port, "paula", "paula-secret")
    began = time.monotonic()
    while time.monotonic() < began + 4:
        caller.plain("paula", "paula-secret")
    check("a connection that logs in again goes on", caller.is_served())
    same("but not as another user", REFUSED, caller.plain("peter", "peter-secret")["ErrorCode"])


def delegation():
    owner = logged_in(PORT, "paula", "paula-secret")
    token = owner.ask("CreateDelegationToken", 3, {"OwnerPrincipalType": None, "OwnerPrincipalName": None, "MaxLifetimeMs": -1})
    same("a delegation token is made", (0, "paula"), (token["ErrorCode"], token["PrincipalName"]))

    def log_in(caller, extension=",tokenauth=true"):
        return caller.scram(256, token["TokenId"], to_base64(token["Hmac"]), extension=extension)
    check("its holder logs in", eventually(lambda: is_accepted(log_in)))
    check("also with a capital letter in the option", is_accepted(lambda c: log_in(c, ",tokenauth=True")))
    check("but not as a user of that name", is_refused(lambda c: log_in(c, "")))
    holder = Caller(PORT)
    log_in(holder)
    same("and gets no further token", 64, holder.ask("CreateDelegationToken", 2, {"MaxLifetimeMs": -1})["ErrorCode"])
    same("its owner sees it at each version", [token["Hmac"]] * 3,
         [each["Hmac"] for version in (1, 2, 3) for each in owner.ask("DescribeDelegationToken", version, {"Owners": None})["Tokens"]])
    other, renew = logged_in(PORT, "peter", "peter-secret"), {"Hmac": token["Hmac"], "RenewPeriodMs": 600000}
    same("another user neither sees nor renews it", ([], 63),
         (other.ask("DescribeDelegationToken", 3, {"Owners": None})["Tokens"], other.ask("RenewDelegationToken", 2, renew)["ErrorCode"]))
    same("its owner does", 0, owner.ask("RenewDelegationToken", 2, renew)["ErrorCode"])
    same("old clients get tokens, too", [0, 0], [owner.ask("CreateDelegationToken", version, {"MaxLifetimeMs": -1})["ErrorCode"] for version in (1, 2)])
    assert node.takes_snapshot(lambda name: tool("topics", *AS_ADMIN, "--create", "--topic", name))
    node.stop()
    node.start(**JAAS_FILE)
    check("tokens and users outlive a restart", is_accepted(log_in) and is_accepted(lambda c: c.scram(512, "a=b,c", "two-secret")))
    logged_in(PORT, "paula", "paula-secret").ask("ExpireDelegationToken", 2, {"Hmac": token["Hmac"], "ExpiryTimePeriodMs": -1})
    check("an expired token is refused", eventually(lambda: is_refused(log_in)))


def tokens_of_deleted_user():
    tool("user", "create", "leaver", *AS_ADMIN, text="old-secret")
    owner, request = Caller(PORT), {"Renewers": [{"PrincipalType": "User", "PrincipalName": "leaver"}], "MaxLifetimeMs": -1}
    owner.scram(512, "leaver", "old-secret")
    own, other = (each.ask("CreateDelegationToken", 2, request) for each in (owner, logged_in(PORT, "peter", "peter-secret")))

    def works(token):
        return is_accepted(lambda c: c.scram(256, token["TokenId"], to_base64(token["Hmac"]), extension=",tokenauth=true"))
    assert eventually(lambda: works(other))
    matches("a new password leaves tokens valid, and says so", "1 delegation token.* stay valid",
            tool("user", "set-password", "leaver", *AS_ADMIN, text="new-secret")[1])
    matches("deleting a user expires its tokens", "expired 1 delegation", tool("user", "delete", "leaver", "--yes", *AS_ADMIN)[1])
    check("but not those that it may only renew", eventually(lambda: not works(own), 20) and works(other))


def secrets():
    described = tool("configs", *AS_ADMIN, "--broker", 1, "--describe", "--all")[1]
    stored = "".join(read(os.path.join(folder, name)) for folder, _, names in os.walk("sasl.data") for name in names)
    for name, text in (("DescribeConfigs", described), ("the log", node.log()), ("the audit log", json.dumps(node.audit())), ("the data", stored)):
        check(f"no password is in {name}", len(text) > 500 and "-secret" not in text and rsa.token()[:30] not in text, text[:2000])
    check("the audit log names refused users", any(line["event"] == "authentication" and line["user"] == "ghost" for line in node.audit()))
    for name, changes, words in (("tokens without an issuer", {"sasl.oauthbearer.expected.issuer": None}, "never taken unchecked"),
                                 ("GSSAPI without a keytab", {"sasl.enabled.mechanisms": "GSSAPI"}, "Krb5LoginModule"),
                                 ("a broken JAAS line", {"listener.name.sasl.plain.sasl.jaas.config": 'a required user_a="open-secret'}, "sasl.jaas.config"),
                                 ("a Java class", {"listener.name.sasl.plain.sasl.server.callback.handler.class": "com.example.Ldap"}, "Java classes")):
        status, text = tool("server", "--check-config", node.config(**changes))
        matches(f"a config with {name} is refused", words, text if status == 1 and "-secret" not in text else "")


key_server = http.server.HTTPServer(("127.0.0.1", 0), KeyServer)
threading.Thread(target=key_server.serve_forever, daemon=True).start()
USERS = jaas("Plain", username="paula", password="paula-secret", user_paula="paula-secret", user_peter="peter-secret")
JAAS_FILE = {"KAFKA_OPTS": "-Xmx1G -Djava.security.auth.login.config=" + write("jaas.conf", f"// users\r\nKafkaServer {{\r\n{jaas('Plain', user_filed='filed-secret')}\r\n}};")}
node = Node("sasl", {"SASL": "SASL_PLAINTEXT", "SECURE": "SASL_SSL", "BRIEF": "SASL_PLAINTEXT"}, {
    **bearer_settings(f"http://127.0.0.1:{key_server.server_port}/keys"), "ssl.keystore.location": certificate("node", "/CN=node", "ca"),
    "listener.name.secure.sasl.oauthbearer.jwks.endpoint.url": "file:" + write("keys.json", key_set(rsa)),
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER", "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "listener.name.sasl.plain.sasl.jaas.config": USERS, "listener.name.brief.plain.sasl.jaas.config": USERS,
    "listener.name.brief.connections.max.reauth.ms": 3000, "connection.failed.authentication.delay.ms": 10,
    **AUTHORIZER, "super.users": "User:admin;User:ANONYMOUS", "metadata.log.max.record.bytes.between.snapshots": 1024,
    "delegation.token.secret.key": "token-secret", "audit.log.file": os.path.abspath("audit.log")})
PORT = node.ports["SASL"]
ADMIN = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": jaas("Scram", username="admin", password="admin-secret")}
AS_ADMIN = ("--bootstrap-server", node.address("SASL"), "--command-config", properties("admin.properties", ADMIN))
same("storage format takes a first user", 0, tool("storage", "format", "-c", node.config(), "--add-scram", "SCRAM-SHA-512=[name=admin,password=admin-secret]")[0])
node.start(**JAAS_FILE)
for part in (strangers, plain, scram, unfinished_logins, bearer, keys_over_https, keys_without_close_notify, renewal, delegation,
             tokens_of_deleted_user, secrets):
    part()
node.stop()
finish()
