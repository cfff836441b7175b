#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""skiff cluster connections and bundle, on a secured node with two shards."""

import os
import stat
import tarfile

import secured_node
from caller import Caller, logged_in, tls_context
from rig import check, finish, matches, same, write
from secured_node import ADMIN_PASSWORD, User

node = secured_node.start(**{"num.shards": 2})
admin = User(node)
admin.lines("configs", "--alter", "--user", "bob", "--add-config", "SCRAM-SHA-512=[password=bob-sesame]")
bob = User(node, "bob", "bob-sesame", "SCRAM-SHA-512")


def test_connections():
    callers = [Caller(node.ports["PLAINTEXT"]) for _ in range(4)] + [
        logged_in(node.ports["SASL_SSL"], "admin", ADMIN_PASSWORD, tls_context())
    ]
    for caller in callers:
        caller.ask("ApiVersions", 3, {"ClientSoftwareName": "shop", "ClientSoftwareVersion": "1.2"})

    def of_shop(*options):
        listed = [each for each in admin.objects("cluster", "connections", *options) if each["software"] == "shop 1.2"]
        return sorted((each["address"], each["principal"], each["tls"], each["authentication"], each["secured"]) for each in listed)

    unsecured, secured = [("127.0.0.1", "User:ANONYMOUS", False, None, False)] * 4, [("127.0.0.1", "User:admin", True, "PLAIN", True)]
    same("the clients of all shards are listed", unsecured + secured, of_shop())
    same("or only the unsecured ones", unsecured, of_shop("--unsecured"))
    same("or those of a user", secured, of_shop("--user", "admin"))
    matches("as a table", r"SASL_SSL +127.0.0.1 +User:admin +yes +PLAIN .*shop 1.2", admin.run("cluster", "connections").said)
    matches(
        "a user without the right learns nothing", "^1 skiff .*needs Describe on the cluster\n$", bob.run("cluster", "connections").said
    )


def read_bundle(path):
    with tarfile.open(path) as archive:
        return {member.name.removeprefix("skiff-bundle/"): archive.extractfile(member).read().decode() for member in archive}


def test_bundle():
    admin.lines("topics", "--create", "--topic", "orders")
    admin.lines("produce", "orders", "record-sesame")
    secrets = [
        'sasl.jaas.config = Plain required username="a" password="a sesame";',
        "s3.secret.key: sesame",
        "ran tool --password sesame",
        "GET /bucket?sv=1&sig=sesame",
        'JAAS entry user_ann="sesame"',
        "cannot reach https://ann:se@sesame@store.example/bucket",
        '{"client_secret":"sesame"}',
        "-----BEGIN PRIVATE KEY-----\nMII+sesame\nsesame==\n-----END PRIVATE KEY-----",
        "ssl.key.password=nullsesame",
        "sasl.oauthbearer.assertion.private.key.passphrase\t= sesame",
        "ssl.keystore.password=open \\\r\n    sesame",
        "{'secretAccessKey': 'sesame'}",
        r'{"config":"{\"password\":\"sesame\"}"}',
        "GET /bucket/key?X-Amz-Signature=sesame",
        f"somebody typed {ADMIN_PASSWORD} here",
    ]
    write("server.log", node.log() + "".join(f"{line}\nline {i} stays\n" for i, line in enumerate(secrets)))
    same("no part is missing", [], admin.objects("cluster", "bundle", "report.tgz", "--log", "server.log")[0]["incomplete"])
    files = read_bundle("report.tgz")
    wanted = {"topics.txt": "orders", "node-1-settings.txt": "num.shards=2", "node-1-metrics.txt": "skiff_", "log-1.txt": "store.example"}
    same("it has topics, settings, metrics and the log", [], [name for name, text in wanted.items() if text not in files[name]])
    same("but no secret and no record", [], [line for text in files.values() for line in text.splitlines() if "sesame" in line])
    check("the lines between secrets stay", all(f"\nline {i} stays\n" in files["log-1.txt"] for i in range(len(secrets))))
    same("only its owner can read it", 0o600, stat.S_IMODE(os.stat("report.tgz").st_mode))
    matches("no file is overwritten", "^1 .*report.tgz exists", admin.run("cluster", "bundle", "report.tgz").said)
    said = bob.run("cluster", "bundle", "bob.tgz").said
    matches("what a user may not see is named", "^0 .*missing or incomplete: .*connections.txt", said)
    matches("and so are the missing logs", "--log FILE adds one.\n", said)


test_connections()
test_bundle()
node.stop()
finish()
