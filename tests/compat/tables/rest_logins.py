#!/usr/bin/env -S tests/compat/tables/support/python.sh isolated seaweedfs fixture
"""Tokens, OAuth, Amazon's signature and vended credentials, which proxies demand in front of Iceberg's REST fixture and SeaweedFS.

Each way to log in to a REST catalog, right and wrong. All secrets here begin with "secret", so one search finds any that is shown.
"""

import itertools
import json
import os
import re
import time

import readers
import rig
from botocore.credentials import Credentials
from fronts import CatalogFront, SignatureFront, StoreFront, TokenFront
from services import REGION, Fixture, SeaweedFS, TableNode, as_records, check_table, must, same_rows, send_some, stream_records

SECRET = re.compile(r"secret[-&%/]")
LIFETIME_S = 10

weed = SeaweedFS()
store = StoreFront(weed)
fixture = Fixture("s3://lake/catalog", weed)
source = TableNode("source").start()
producer = source.producer()
topics = (f"t{number}" for number in itertools.count())
source.create("refused")
send_some(producer, "refused", "some")


def accepted(name, settings):
    topic = next(topics)
    source.create(topic)
    send_some(producer, topic, name)
    status, output = source.run_once(topic, {**weed.settings(), **settings})
    if status != 0:
        rig.check(name, False, output)
        return
    same_rows(name, source.records(topic), as_records(readers.read_pyiceberg(fixture.table(topic))))


def refused(name, expression, settings):
    """The reason is also stored in the table's group, where others can read it."""
    status, output = source.run_once("refused", {**weed.settings(), **settings})
    shown = output + json.dumps(source.status("refused"))
    print(f"# {output.strip()}")
    is_clear = status in (1, 2) and re.search(expression, output, re.S)
    rig.check(f"{name} is explained, without a secret", is_clear and not SECRET.search(shown), f"status {status}: {shown}")


def test_addresses():
    front = CatalogFront(fixture, warehouse="123456789012:s3tablescatalog/lake")
    named = {"iceberg.catalog.uri": front.uri + "/", "iceberg.catalog.warehouse": front.warehouse}
    accepted("a catalog that wants a warehouse and a prefix", named)
    refused("a wrong warehouse", "no such warehouse.*iceberg.catalog.warehouse", {**named, "iceberg.catalog.warehouse": "other"})
    refused("an address with /v1", "/v1/v1/config.*iceberg.catalog.uri", {"iceberg.catalog.uri": fixture.uri + "/v1"})
    refused("an address of something else", "iceberg.catalog.uri", {"iceberg.catalog.uri": f"http://{source.admin}"})
    refused("a closed port", "the catalog.*connect", {"iceberg.catalog.uri": f"http://127.0.0.1:{rig.reserve_port()}"})
    refused("a password in the address", "no user or password", {"iceberg.catalog.uri": "http://me:secret-word@127.0.0.1:1"})


def test_tokens():
    front = TokenFront(fixture)
    uri, client = {"iceberg.catalog.uri": front.uri}, front.client_settings()
    accepted("a bearer token", {**uri, "iceberg.catalog.token": front.TOKEN})
    refused("a missing token", "401.*iceberg.catalog.token", uri)
    refused("a wrong token", "401.*iceberg.catalog.token", {**uri, "iceberg.catalog.token": "secret-but-wrong"})
    accepted("an OAuth client", client)
    accepted("an OAuth client with another issuer", {**client, "iceberg.catalog.token.uri": front.uri + "/issuer/token"})
    rig.same("each run asks its issuer for one token", (1, 1), (front.seen["/v1/oauth/tokens"], front.seen["/issuer/token"]))
    refused("a wrong secret", "invalid_client.*iceberg.catalog.client", {**client, "iceberg.catalog.client.secret": "secret&but wrong"})
    with_password = front.uri.replace("//", "//me:secret-word@") + "/issuer/token"
    refused("a password in the issuer's address", "iceberg.catalog.token.uri", {**client, "iceberg.catalog.token.uri": with_password})


def test_signatures():
    front = SignatureFront(fixture, Credentials(weed.s3.key, weed.s3.secret), warehouse="123456789012:s3tablescatalog/lake")
    glue = {"iceberg.catalog.uri": front.uri, "iceberg.catalog.warehouse": front.warehouse, "iceberg.catalog.signing.name": "glue"}
    accepted("a signature that botocore confirms", glue)
    refused("a missing signature", "403.*iceberg.catalog.signing.name", {**glue, "iceberg.catalog.signing.name": None})
    refused("a wrong key", "403.*signing.name.*credentials", {**glue, "iceberg.s3.secret.access.key": "secret-but-wrong"})
    refused("a key without its secret", "both the access key id and its secret", {**glue, "iceberg.s3.secret.access.key": None})
    refused("a missing region", "iceberg.s3.region", {**glue, "iceberg.s3.region": None})
    keys = store.vend(3600)
    front.credentials = Credentials(keys["s3.access-key-id"], keys["s3.secret-access-key"], keys["s3.session-token"])
    variables = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"), keys.values(), strict=False))
    session = {**glue, "iceberg.s3.endpoint": store.uri, "iceberg.s3.access.key.id": None, "iceberg.s3.secret.access.key": None}
    os.environ.update(variables)
    accepted("a signature with a session's credentials", session)
    refused("a signature for another service", "403.*iceberg.catalog.signing.name", {**session, "iceberg.catalog.signing.name": "s3tables"})
    for name in variables:
        del os.environ[name]


def vend_in(front, member, seconds):
    """Older catalogs put the credentials into `config`. Newer ones list them in `storage-credentials`, each for a prefix."""

    def amend_table(request, table):
        table["config"] = {"s3.endpoint": store.uri, "s3.path-style-access": "true", "client.region": REGION}
        if member == "config":
            table["config"] |= store.vend(seconds)
        elif request.headers["X-Iceberg-Access-Delegation"] == "vended-credentials":
            places = {"s3://lake": -1, table["metadata"]["location"] + "/": seconds, "s3://lake/catalog/kafka/of_another_table": -1}
            table[member] = [{"prefix": prefix, "config": store.vend(left)} for prefix, left in places.items()]

    front.amend_table = amend_table


def test_vended_credentials():
    front = CatalogFront(fixture)
    keyless = {**dict.fromkeys(weed.settings()), "iceberg.catalog.uri": front.uri}
    for member in "config", "storage-credentials":
        vend_in(front, member, 3600)
        accepted(f"credentials in {member}", keyless)
    vend_in(front, "config", -1)
    refused("an expired key", "credentials from the catalog.*ExpiredToken", keyless)
    accepted("the keys in the settings come before the catalog's", {"iceberg.catalog.uri": front.uri})
    vend_in(front, "config", LIFETIME_S)

    def delay_uploads(request):
        """A round whose uploads are slow lasts longer than the credentials that came with its table."""
        if request.command == "PUT":
            time.sleep(LIFETIME_S * 0.3)

    store.on_request, store.seen["ExpiredToken"] = delay_uploads, 0
    topic = next(topics)
    source.create(topic)
    for day in range(3):
        producer.produce(topic, f"day {day}", timestamp=int(time.time() - day * 86400) * 1000)
    producer.flush()
    status, output = source.run_once(topic, keyless)
    rig.check("credentials are renewed within a long round", status == 0 and not store.seen["ExpiredToken"], output)
    store.on_request = lambda request: None


def test_worker():
    """The confined worker has only an OAuth client. It reaches the catalog by name and over TLS, and gets its keys from there."""
    rig.certificate("authority", "/CN=authority")
    front = TokenFront(fixture, LIFETIME_S, certificate=rig.certificate("catalog", "/CN=catalog", "authority", "DNS:localhost"))
    vend_in(front, "storage-credentials", LIFETIME_S)
    settings = {**front.client_settings(), "iceberg.catalog.uri": front.uri.replace("127.0.0.1", "localhost")}
    refused("a certificate of an unknown authority", "AWS_CA_BUNDLE", settings)
    node = TableNode("node", settings).start(AWS_CA_BUNDLE=os.path.abspath("authority.crt"))
    node.create("orders")
    node.begin_table("orders")
    store.seen.clear()
    with stream_records(node, "orders"):
        node.await_status("orders", state="running")
        worker = node.worker()
        must("the token is renewed three times", lambda: front.seen["/v1/oauth/tokens"] > 3)
        rig.same("no token and no key is used after its time", (0, 0), (front.seen["expired token"], store.seen["ExpiredToken"]))
        front.tokens.clear()
        must("a revoked token is tried", lambda: front.seen["unknown token"] or front.tokens.clear())
    check_table("the worker's table has each record once", node, "orders", fixture.table("orders"))
    rig.check("a revoked token is replaced without a pause", node.worker() == worker and "answers 401" not in node.log(), node.log())
    front.SECRET = "secret-that-is-newer"
    front.tokens.clear()
    reason = node.await_status("orders", state="waiting")["reason"]
    rig.matches("the status says when the client's secret has changed", "401.*iceberg.catalog.client", reason)
    shown = node.log() + reason
    rig.check("the node's log and the status have no secret", not SECRET.search(shown), shown)
    del front.SECRET
    node.await_status("orders", state="running")
    node.stop()


test_addresses()
test_tokens()
test_signatures()
test_vended_credentials()
test_worker()
source.stop()
rig.finish()
