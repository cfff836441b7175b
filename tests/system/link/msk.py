#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Amazon MSK's IAM login for tools and links, against stand-ins on loopback for a broker of MSK and for STS."""

import base64
import contextlib
import hashlib
import hmac
import http.server
import os
import select
import socket
import socketserver
import struct
import threading
import time
import urllib.parse

from cluster import Cluster
from cluster_requests import batch
from rig import check, eventually, finish, matches, properties, same, tool, write

SECRETS = {"ENVKEY": "secret-of-environment", "PROFILEKEY": "secret-of-profile", "ROLEKEY": "secret-of-role"}
HANDSHAKE, API_VERSIONS, AUTHENTICATE = 17, 18, 36
logins: list[tuple[str, str, str]] = []  # key, region, session token
assumed: list[dict[str, str]] = []


def signer_of(token: str) -> tuple[str, str, str] | None:
    url = urllib.parse.urlsplit(base64.urlsafe_b64decode(token + "==").decode())
    fields = dict(urllib.parse.parse_qsl(url.query))
    signature, _ = fields.pop("X-Amz-Signature"), fields.pop("User-Agent")
    key_id, scope = fields["X-Amz-Credential"].split("/", 1)
    query = urllib.parse.urlencode(sorted(fields.items()), quote_via=urllib.parse.quote)
    request = f"GET\n/\n{query}\nhost:{url.netloc}\n\nhost\n{hashlib.sha256().hexdigest()}"
    key = ("AWS4" + SECRETS[key_id]).encode()
    for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{fields['X-Amz-Date']}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"):
        key = hmac.digest(key, part.encode(), "sha256")
    is_good = key.hex() == signature and fields["Action"] == "kafka-cluster:Connect"
    return (key_id, scope.split("/")[1], fields.get("X-Amz-Security-Token", "")) if is_good else None


def read_frame(peer: socket.socket) -> bytes:
    head = peer.recv(4, socket.MSG_WAITALL)
    if len(head) < 4:
        raise ConnectionError
    return head + peer.recv(int.from_bytes(head, "big"), socket.MSG_WAITALL)


class Door(socketserver.BaseRequestHandler):
    """Checks the login, and then passes all bytes on to a node without security."""

    def reply(self, frame: bytes, body: bytes) -> None:
        self.request.sendall(struct.pack(">i", 4 + len(body)) + frame[8:12] + body)

    def authenticate(self, frame: bytes, version: int) -> bool:
        signer = signer_of(frame.split(b"auth=Bearer ")[1].split(b"\1")[0].decode())
        logins.extend([signer] if signer else [])
        error = struct.pack(">h", 0 if signer else 58)
        self.reply(frame, b"\0" + error + b"\0\1" + bytes(9) if version >= 2 else error + b"\xff\xff" + bytes(4 + 8 * version))
        return signer is not None

    def log_in(self, node: socket.socket) -> bool:
        while True:
            frame = read_frame(self.request)
            api, version = struct.unpack_from(">hh", frame, 4)
            if api == API_VERSIONS:
                node.sendall(frame)
                self.request.sendall(read_frame(node))
            elif api == HANDSHAKE and frame.endswith(b"OAUTHBEARER"):
                self.reply(frame, struct.pack(">hih", 0, 1, 11) + b"OAUTHBEARER")
            else:
                return api == AUTHENTICATE and self.authenticate(frame, version)

    def handle(self) -> None:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", msk.nodes[0].ports["DOOR"])) as node:
            is_open = self.log_in(node)
            while is_open:
                ready = select.select([node, self.request], [], [])[0][0]
                data = ready.recv(1 << 16)
                (node if ready is self.request else self.request).sendall(data)
                is_open = bool(data)


class Sts(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        assumed.append(dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode())))
        end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 10))
        fields = {"AccessKeyId": "ROLEKEY", "SecretAccessKey": SECRETS["ROLEKEY"], "SessionToken": f"s/{len(assumed)}+", "Expiration": end}
        self.send_response(200)
        self.end_headers()
        self.wfile.write("".join(f"<{name}>{value}</{name}>" for name, value in fields.items()).encode())

    def log_message(self, *_: object) -> None:
        pass


def serve(handler: type[socketserver.BaseRequestHandler]) -> str:
    server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"127.0.0.1:{server.server_address[1]}"


def iam_file(options: str, name: str = "iam") -> str:
    settings = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "AWS_MSK_IAM"}
    settings["sasl.jaas.config"] = f"software.amazon.msk.auth.iam.IAMLoginModule required {options};"
    settings["sasl.client.callback.handler.class"] = "software.amazon.msk.auth.iam.IAMClientCallbackHandler"
    return properties(name, settings)


def run(command: str, path: str, *words: str) -> str:
    logins.clear()
    status, output = tool(command, "--bootstrap-server", DOOR, "--command-config", path, *words)
    assert "secret-of" not in output, output
    return f"{status}: {output}"


# Nothing here may reach Amazon, or the metadata service of the machine that runs the test.
for variable in [name for name in os.environ if name.startswith("AWS_") or name.lower().endswith("_proxy")]:
    del os.environ[variable]
PROFILES = write("credentials", f"[shop]\naws_access_key_id=PROFILEKEY\naws_secret_access_key={SECRETS['PROFILEKEY']}\nregion=sa-east-1\n")
os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.path.abspath(PROFILES))
os.environ["AWS_ENDPOINT_URL_STS"] = "http://" + serve(Sts)
DOOR = serve(Door)
msk = Cluster("msk", protocols={"DOOR": "PLAINTEXT"})
msk.nodes[0].settings["advertised.listeners"] = f"PLAINTEXT://{msk.address},DOOR://{DOOR}"
msk.start().create("orders")
msk.write("orders", batch("a"))

for options, expected in [
    ("", "needs a region"),
    ('awsRegion="eu-west-1"', "no credentials for MSK"),
    ('awsRegion="eu/west"', "not a name such as"),
    ('awsProfileName="nobody" awsRegion="eu-west-1"', "awsProfileName is 'nobody'"),
    ("awsDebugCreds=true", "does not support the option awsDebugCreds"),
    ('awsRoleSecretAccessKey="secret-of-mine"', "awsRoleSecretAccessKey needs awsRoleArn"),
]:
    matches(f"refused: {expected}", "^1: .*" + expected, run("topics", iam_file(options), "--list"))
matches("a tool logs in with a profile", "^0: .*orders", run("topics", iam_file('awsProfileName="shop"'), "--list"))
same("and its region", {("PROFILEKEY", "sa-east-1", "")}, set(logins))

os.environ.update(AWS_ACCESS_KEY_ID="ENVKEY", AWS_SECRET_ACCESS_KEY="secret-of-nobody", AWS_REGION="eu-west-1")
matches("a wrong secret is refused", "^1: ", run("topics", iam_file(""), "--list"))
os.environ["AWS_SECRET_ACCESS_KEY"] = SECRETS["ENVKEY"]
BEARER = {
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "OAUTHBEARER",
    "sasl.jaas.config": "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;",
    "sasl.login.callback.handler.class": "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler",
}
consumed = run("console-consumer", properties("bearer", BEARER), "--topic", "orders", "--from-beginning", "--max-messages", "1")
matches("librdkafka logs in, with a file for OAUTHBEARER", "^0: a\n", consumed)
same("as the environment says", {("ENVKEY", "eu-west-1", "")}, set(logins))

west = Cluster("west").start()
ROLE = iam_file('awsRoleArn="arn:aws:iam::1:role/reader" awsRoleSessionName="move" awsRoleExternalId="7" awsRegion="eu-north-1"', "role")
matches("a link logs in", "^0: .*created link", west.link(f"create old --source {DOOR} --source-config {ROLE} --topic *"))
same("with a role", ["arn:aws:iam::1:role/reader", "move", "7"], [assumed[0][key] for key in ("RoleArn", "RoleSessionName", "ExternalId")])
check("and copies", west.has_copy_of(msk, "orders"))
NEXT = ("ROLEKEY", "eu-north-1", f"s/{len(assumed) + 1}+")
check("it renews its token by itself", eventually(lambda: NEXT in logins))
msk.write("orders", batch("b"))
check("and goes on", west.has_copy_of(msk, "orders"))
for what, text in (("secret", "secret-of"), ("token", "aHR0cHM6")):
    check(f"no {what} is logged or stored", text not in west.nodes[0].log() and not west.keeps(text))
west.stop()
msk.stop()
finish()
