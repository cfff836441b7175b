#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat:tests/system/console python3 -B
"""OAUTHBEARER, and the console's OpenID Connect in Chromium, with a real Keycloak from Maven. It runs in a network of its own, and with an
empty /run, where it would look for D-Bus.
"""

import atexit
import base64
import json
import os
import shutil
import subprocess
import sys
import urllib.parse
import urllib.request

from caller import Caller
from console_tab import ConsoleTab
from node_process import Node
from rig import AUTHORIZER, ROOT, check, eventually, finish, read, require_programs, reserve_port, same, skip_all, write

VERSION = "26.7.3"
ARCHIVE = f"{ROOT}/build/keycloak/keycloak-quarkus-dist-{VERSION}.tar.gz"
APART = ["unshare", "--map-root-user", "--net", "--mount", "sh", "-c", 'ip link set lo up && mount -t tmpfs none /run && exec "$@"', "sh"]

if sys.argv[1:] != ["--inside"]:
    require_programs("java", "mvn")
    if (trial := subprocess.run([*APART, "true"], capture_output=True, text=True)).returncode:
        skip_all(f"no namespaces can be made here: {trial.stderr.strip()}")
    copy = [f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{VERSION}:tar.gz", f"-DoutputDirectory={os.path.dirname(ARCHIVE)}"]
    if not os.path.exists(ARCHIVE) and subprocess.call(["mvn", "-q", "-B", "dependency:copy", *copy]):
        skip_all(f"Maven could not fetch Keycloak {VERSION}")
    os.chdir(ROOT)
    os.execvp(APART[0], [*APART, sys.executable, sys.argv[0], "--inside"])
os.mkdir("keycloak")
subprocess.run(["tar", "-xzf", ARCHIVE, "-C", "keycloak", "--strip-components", "1", "--no-same-owner"], check=True)

PORT = reserve_port()
BASE = f"http://127.0.0.1:{PORT}"
CONSOLE = f"127.0.0.1:{reserve_port()}"
REFUSED, TOPIC_DENIED = 58, 29
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def client(name, **more):
    return {"clientId": name, "secret": "secret", "serviceAccountsEnabled": True, **more}


def start_keycloak():
    """A client without roles gets tokens without aud."""
    curve = client("curve", attributes={"access.token.signed.response.alg": "ES256"})
    realm = {"realm": "test", "enabled": True, "clients": [client("app"), client("bare", fullScopeAllowed=False), curve]}
    attributes = {"pkce.code.challenge.method": "S256", "access.token.lifespan": "5"}
    realm["clients"].append(client("console", redirectUris=[f"http://{CONSOLE}/"], attributes=attributes))
    person = {"username": "olga", "enabled": True, "firstName": "Olga", "lastName": "Berg", "email": "olga@example.com"}
    realm["users"] = [{**person, "credentials": [{"type": "password", "value": "sesame"}], "realmRoles": ["default-roles-test"]}]
    realm["revokeRefreshToken"] = True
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


def use_console(tab):
    tab.visit(f"http://{CONSOLE}/#topics", "Log in with single sign-on")
    tab.activate("Log in with single sign-on")
    tab.sees("Sign in to your account")
    tab.fill(username="olga", password="sesame")
    tab.press("Enter")
    tab.sees("olga", "Log out")
    same("Keycloak's login leads back to the view", f"http://{CONSOLE}/#topics", tab.js("location.href"))
    tab.submit("Create a topic", "Create", "olga-made-this", name="olga-made-this")
    check("a change is made as Keycloak's user", any(line.get("principal") == "User:olga" and "change" in line for line in node.audit()))
    renewed_at = tab.js("Date.now()") + 11_000
    tab.until(lambda: tab.js("Date.now()") > renewed_at, "two tokens to expire")
    tab.visit(f"http://{CONSOLE}/#topics", "olga-made-this")
    check("the session outlives its first tokens", "Log out" in tab.text())
    tab.visit(f"{BASE}/realms/test/protocol/openid-connect/logout", "Do you want to log out?")
    tab.js("document.querySelector('#kc-logout').click()")
    tab.sees("You are logged out")
    tab.visit(f"http://{CONSOLE}/#topics", "Your session has ended")
    check("and ends after a logout at Keycloak", "olga-made-this" not in tab.text())
    tab.visit(f"http://{CONSOLE}/?code=x&state=y", "This login was not begun in this tab")
    same("no script has failed", [], [each for each in tab.complaints() if each["method"] == "Runtime.exceptionThrown"])


def show_console():
    if not shutil.which(os.environ.get("CHROMIUM", "chromium")):
        print("ok - keycloak: the console # SKIP chromium is not installed")
        return
    with open("chromium.log", "wb") as log:
        tab = ConsoleTab(log)
        try:
            use_console(tab)
        finally:
            tab.close()


start_keycloak()
settings = {
    **AUTHORIZER,
    "super.users": "User:ANONYMOUS;User:service-account-app;User:olga",
    "audit.log.file": os.path.abspath("audit.log"),
    "admin.http.listener": CONSOLE,
    "admin.http.login": "required",
    "admin.http.oidc.client.id": "console",
    "admin.http.oidc.client.secret": "secret",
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
show_console()
node.stop()
finish()
