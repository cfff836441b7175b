#!/usr/bin/env tests/system/tables/python.sh
"""The login of the writer and the rights in the catalog, on a secured node. Only a release build confines its workers."""

import base64
import json
import os
from concurrent.futures import ThreadPoolExecutor

from lake import APPEND, LAKE, workers_of
from pyiceberg.catalog.rest import RestCatalog
from rig import check, eventually, finish, jaas, matches, properties, read, same, tool, write
from secured import Visitor, is_in_memory, secured_cluster

TABLES = "/iceberg/v1/namespaces/kafka/tables"
TOKENS = "/iceberg/v1/oauth/tokens"

cluster = secured_cluster(1, {"iceberg.warehouse": "file://" + LAKE, "iceberg.command.config": os.path.abspath("writer.properties")})
login = {"sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas("Plain", username="writer", password="writer-secret")}
trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": os.path.abspath("ca.crt")}
properties("writer.properties", {"security.protocol": "SASL_SSL", **trust, **login})
[node] = cluster.nodes
node.settings["sasl.jaas.config"] = node.settings["sasl.jaas.config"].replace(" ;", ' user_writer="writer-secret";')
cluster.start(NODE_ONLY="a-secret-of-the-node")
guest = Visitor(node, X_Skiff_Token=None)


def allow(user, operation, *resource):
    cluster.run("acls", "--add", "--allow-principal", "User:" + user, "--operation", operation, *resource)


def status():
    return json.loads(cluster.run("table", "status", "pay", "--json"))


def bearer(user):
    answer = guest.ask(TOKENS, {"grant_type": "client_credentials", "client_id": user, "client_secret": user + "-secret"})[1]
    return "Bearer " + answer["access_token"]


def seen_by(token):
    return [each["name"] for each in guest.ask(TABLES, Authorization=token)[1]["identifiers"]], guest.ask(
        TABLES + "/pay", Authorization=token
    )[0]


def the_writer():
    cluster.run("topic", "create", "pay", *APPEND)
    cluster.run("produce", "pay", "100")
    check("a writer without rights says which it needs", eventually(lambda: "needs Read on the topic" in node.log()), node.log())
    matches(
        "the doctor reports it",
        "table of pay: no writer has reported",
        tool("doctor", "-b", cluster.address, "-c", cluster.client_config)[1],
    )
    same("nothing is exported", [], os.listdir(LAKE))
    allow("writer", "Read", "--group", "skiff-table.", "--resource-pattern-type", "prefixed")
    allow("writer", "Read", "--topic", "pay")
    check("Read on the topic and the group is enough", eventually(lambda: status()["rows"] == 1), status())
    [worker] = workers_of(node)
    matches("the worker is confined", r"Seccomp:\s+2", read(f"/proc/{worker}/status"))
    secrets = "writer-secret", "node-secret", "a-secret-of-the-node"
    same("it has only its own secret", [True, False, False], [is_in_memory(worker, secret) for secret in secrets])


def the_catalog():
    same("the catalog needs a token", [401, 401], [guest.ask(TABLES, Authorization=token)[0] for token in (None, "Bearer " + "0" * 64)])
    refusal = guest.ask(TOKENS, {"client_id": "viewer", "client_secret": "wrong"})
    same("a wrong password gets none", (401, "invalid_client"), (refusal[0], refusal[1]["error"]))
    basic = "Basic " + base64.b64encode(b"viewer:viewer-secret").decode()
    same("the password may be in the header", 200, guest.ask(TOKENS, {"grant_type": "client_credentials"}, Authorization=basic)[0])
    token = bearer("viewer")
    same("a user without rights sees no table", ([], 404), seen_by(token))
    allow("viewer", "Describe", "--topic", "pay")
    same("nor with Describe", ([], 404), seen_by(token))
    allow("viewer", "Read", "--topic", "pay")
    same("Read shows it", (["pay"], 200), seen_by(token))
    same("the token is for the catalog alone", 403, guest.ask("/topics/pay/records", Authorization=token)[0])
    os.environ["REQUESTS_CA_BUNDLE"] = write("bundle.crt", read("ca.crt"))
    catalog = RestCatalog("skiff", uri=f"https://{guest.address}/iceberg", credential="viewer:viewer-secret")
    same("pyiceberg logs in and reads", ["100"], catalog.load_table("kafka.pay").scan().to_arrow()["_kafka_value"].to_pylist())
    with ThreadPoolExecutor(24) as pool:
        answers = pool.map(lambda visitor: visitor.ask(TABLES, Authorization=token)[0], [Visitor(node) for _ in range(48)])
        same("requests from many threads wait for their turn", {200}, set(answers))
    check("the login is in the audit log", cluster.audit(event="http", operation="Login", principal="User:viewer"))
    cluster.run("topic", "delete", "pay", "--yes")
    same("the table of a deleted topic keeps its rights", (["pay"], 200), seen_by(token))
    cluster.run("acls", "--remove", "--force", "--allow-principal", "User:viewer", "--operation", "Read", "--topic", "pay")
    same("until they are withdrawn", ([], 404), seen_by(token))


def the_export() -> None:
    viewer = {**login, "sasl.jaas.config": jaas("Plain", username="viewer", password="viewer-secret")}
    config = properties("exporter.properties", {"security.protocol": "SASL_SSL", **trust, **viewer})

    def says(*words: str) -> str:
        return "{} {}".format(*tool("topic", *words, "-b", cluster.address, "-c", config))

    for operation in "Create", "Describe", "AlterConfigs":
        allow("viewer", operation, "--topic", "wages")
    refusal = "^1 .*needs the Read permission"
    matches("a new topic gets no table from a user who may not read it", refusal, says("create", "wages", *APPEND))
    cluster.run("topic", "create", "wages")
    matches("nor does one that exists", refusal, says("config", "wages", *APPEND))
    cluster.run("topic", "config", "wages", *APPEND, "iceberg.value.field=public")
    matches("nor does its table get more fields", refusal, says("config", "wages", "--unset", "iceberg.value.field"))
    matches("settings that stay as they are pass", "^0 ", says("config", "wages", *APPEND, "segment.ms=1d"))
    matches("the table can be turned off", "^0 ", says("config", "wages", "iceberg.mode=off", "--yes"))
    allow("viewer", "Read", "--topic", "wages")
    matches("and with Read, on", "^0 ", says("config", "wages", *APPEND))
    cluster.run("topic", "create", "bonus", *APPEND)
    allow("viewer", "Read", "--topic", "bonus")
    for verb, *options in ["status"], ["run", "--once", "--warehouse", "file://" + LAKE]:
        output = tool("table", verb, "bonus", *options, "-b", cluster.address, "-c", config)[1]
        matches(f"`table {verb}` names the permission that it lacks", "needs DescribeConfigs", output)


def the_tokens() -> None:
    def statuses(*tokens: str) -> list[int]:
        return [guest.ask(TABLES, Authorization=token)[0] for token in tokens]

    cluster.run("user", "create", "ann", text="ann-secret")
    assert eventually(lambda: Visitor(node).log_in("ann", "ann-secret") == 200)
    ann, admin, viewer = map(bearer, ("ann", "admin", "viewer"))
    changed = [ann[:i] + ("B" if ann[i] == "A" else "A") + ann[i + 1 :] for i in range(len("Bearer "), len(ann), 2)]
    same("a changed token is refused", {401}, set(statuses(*changed, ann[:-4], ann + "AAAA")))
    node.stop()
    node.settings["sasl.jaas.config"] = node.settings["sasl.jaas.config"].replace("viewer-secret", "another")
    cluster.start()
    same("tokens outlast a restart, but not their password", [200, 200, 401], statuses(ann, admin, viewer))
    cluster.run("user", "delete", "ann", "--yes")
    same("nor their user", [401], statuses(ann))
    node.stop()
    os.remove(node.settings["log.dirs"] + "/controller/catalog-key")
    cluster.start()
    same("nor the node's key", [401], statuses(admin))


the_writer()
the_catalog()
the_export()
the_tokens()
node.stop()
finish()
