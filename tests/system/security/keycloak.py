"""See keycloak.sh."""

import atexit
import base64
import json
import os
import subprocess
import urllib.parse
import urllib.request

from caller import Caller
from rig import AUTHORIZER, Node, check, eventually, finish, read, reserve_port, same, write

PORT = reserve_port()
BASE = f"http://127.0.0.1:{PORT}"
REFUSED, TOPIC_DENIED = 58, 29
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def client(name, **more):
    return {"clientId": name, "secret": "secret", "serviceAccountsEnabled": True, **more}


def start_keycloak():
    """A client without roles gets tokens without aud."""
    curve = client("curve", attributes={"access.token.signed.response.alg": "ES256"})
    realm = {"realm": "test", "enabled": True, "clients": [client("app"), client("bare", fullScopeAllowed=False), curve]}
    os.makedirs("keycloak/data/import")
    write("keycloak/data/import/test-realm.json", json.dumps(realm))
    command = ["keycloak/bin/kc.sh", "start-dev", "--http-host", "127.0.0.1", "--http-port", str(PORT), "--import-realm"]
    environment = {**os.environ, "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1"}
    with open("keycloak.log", "wb") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log, env=environment)
    atexit.register(process.wait)
    atexit.register(process.terminate)
    eventually(lambda: process.poll() is not None or "Listening on" in read("keycloak.log"), 1200)
    if not check("Keycloak starts", process.poll() is None and eventually(lambda: token_of("app"), 300), read("keycloak.log")):
        finish()


def token_of(name):
    form = urllib.parse.urlencode({"grant_type": "client_credentials", "client_id": name, "client_secret": "secret"})
    with opener.open(f"{BASE}/realms/test/protocol/openid-connect/token", form.encode(), 120) as answer:
        return json.load(answer)["access_token"]


def part_of(token, index):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[index] + "=="))


def log_in(listener, token):
    return Caller(node.ports[listener]).bearer(token)["ErrorCode"]


def create_topic(name):
    caller = Caller(node.ports["USUAL"])
    caller.bearer(token_of(name))
    topic = {"Name": name, "NumPartitions": 1, "ReplicationFactor": 1}
    return caller.ask("CreateTopics", 4, {"Topics": [topic], "TimeoutMs": 30000})["Topics"][0]["ErrorCode"]


start_keycloak()
settings = {
    **AUTHORIZER,
    "super.users": "User:ANONYMOUS;User:service-account-app",
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "sasl.oauthbearer.jwks.endpoint.url": f"{BASE}/realms/test/protocol/openid-connect/certs",
    "sasl.oauthbearer.expected.issuer": f"{BASE}/realms/test",
    "sasl.oauthbearer.expected.audience": "account",
    "sasl.oauthbearer.sub.claim.name": "preferred_username",
    "listener.name.byclient.sasl.oauthbearer.audience.claim.name": "azp",
    "listener.name.byclient.sasl.oauthbearer.expected.audience": "bare",
}
node = Node("node", {"PLAINTEXT": "PLAINTEXT", "USUAL": "SASL_PLAINTEXT", "BYCLIENT": "SASL_PLAINTEXT"}, settings).start()
app, bare = token_of("app"), token_of("bare")
check("a client logs in", eventually(lambda: log_in("USUAL", app) == 0))
check("Keycloak gives a token without aud", "aud" not in part_of(bare, 1), part_of(bare, 1))
same("which is refused by default", REFUSED, log_in("USUAL", bare))
check("and taken where azp stands for the audience", eventually(lambda: log_in("BYCLIENT", bare) == 0))
same("but not that of another client", REFUSED, log_in("BYCLIENT", app))
signed_by_curve = token_of("curve")
same("Keycloak signs with another key", "ES256", part_of(signed_by_curve, 0)["alg"])
check("which the node finds", eventually(lambda: log_in("USUAL", signed_by_curve) == 0))
same("rights go by the user of the token", (0, TOPIC_DENIED), (create_topic("app"), create_topic("curve")))
node.stop()
finish()
