#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""JKS and PKCS12 files from Java. With --kafka the same config also runs on Apache Kafka, and lets the same clients in."""

import os
import subprocess
import sys
from pathlib import Path

from apache_kafka import require_kafka
from caller import Caller, tls_context
from node_process import Node
from rig import SERVER, certificate, check, eventually, finish, matches, openssl, properties, require_programs, same, tool, write

require_programs("keytool")
KAFKA = require_kafka() if "--kafka" in sys.argv else None
STORE_PASSWORD, KEY_PASSWORD = "store-secret", "kéy-€-𝄞-secret"
SETTINGS = {
    "ssl.keystore.location": os.path.abspath("node.jks"),
    "ssl.keystore.password": STORE_PASSWORD,
    "ssl.client.auth": "required",
    "ssl.key.password": r"k\u00e9y-\u20ac-\ud834\udd1e-secret",
    "ssl.truststore.location": os.path.abspath("trusted.jks"),
}
PKCS12_STORES = """
import java.io.*;
import java.security.*;

class Pkcs12Stores {
    public static void main(String[] arguments) throws Exception {
        char[] password = "store-secret".toCharArray(), export = "export".toCharArray();
        KeyStore from = KeyStore.getInstance(new File("node.p12"), export), own = KeyStore.getInstance("PKCS12");
        own.load(null, null);
        own.setKeyEntry("node", from.getKey("node", export), "own-secret".toCharArray(), from.getCertificateChain("node"));
        own.store(new FileOutputStream("own.p12"), password);
        System.setProperty("keystore.pkcs12.certProtectionAlgorithm", "NONE");
        System.setProperty("keystore.pkcs12.macAlgorithm", "NONE");
        KeyStore plain = KeyStore.getInstance("PKCS12");
        plain.load(null, null);
        plain.setCertificateEntry("ca", from.getCertificateChain("node")[1]);
        plain.store(new FileOutputStream("plain.p12"), null);
    }
}
"""


def keytool(*arguments):
    subprocess.run(
        ["keytool", "-J-XX:TieredStopAtLevel=1", "-noprompt", *arguments],
        env={**os.environ, "LC_ALL": "C.UTF-8"},
        check=True,
        capture_output=True,
    )


def import_key(name, issuer, path):
    openssl(
        "pkcs12", "-export", "-in", f"{name}.pem", "-certfile", f"{issuer}.crt", "-name", name, "-out", "key.p12", "-passout", "pass:export"
    )
    keytool(
        "-importkeystore",
        "-srckeystore",
        "key.p12",
        "-srcstorepass",
        "export",
        "-srcalias",
        name,
        "-destkeystore",
        path,
        "-deststoretype",
        "JKS",
        "-deststorepass",
        STORE_PASSWORD,
        "-destkeypass",
        KEY_PASSWORD,
    )


def is_served(node, client):
    try:
        return Caller(node.ports["SSL"], tls_context(f"{client}.pem")).is_served()
    except OSError:
        return False


def check_clients(node):
    expected = {"alice": True, "partner": True, "stranger": False}
    same(
        f"{node.name}: a truststore without its password trusts a key, but not its issuer",
        expected,
        {name: is_served(node, name) for name in expected},
    )
    client = properties("client.properties", {**SETTINGS, "security.protocol": "SSL", "ssl.truststore.password": STORE_PASSWORD})
    at = ("--bootstrap-server", node.address("SSL"), "--command-config", client, "--topic", "orders")
    same(
        f"{node.name}: tools read the files, too",
        [0, 0],
        [tool("topics", *at, "--create")[0], tool("console-producer", *at, text="x\n")[0]],
    )


def check_mistakes(node):
    whole = Path("node.jks").read_bytes()
    for name, changes, words in (
        ("a wrong password", {"ssl.keystore.password": "other-secret"}, "ssl.keystore.password does not open"),
        ("one of the truststore", {"ssl.truststore.password": "other-secret"}, "ssl.truststore.password does not open"),
        ("no password for the key", {"ssl.key.password": None}, "correct ssl.key.password"),
        ("no password at all", {"ssl.key.password": None, "ssl.keystore.password": None}, "password is not set"),
        ("a truststore", {"ssl.keystore.location": "ca.jks"}, "is it the truststore"),
        ("half a file", {"ssl.keystore.location": write("half.jks", whole[: len(whole) // 2])}, "damaged JKS"),
    ):
        status, text = tool("server", "--check-config", node.config(**changes))
        matches(f"refused with its cause: {name}", words, text if status == 1 and "-secret" not in text else "")


def check_pkcs12(node):
    """keytool cannot give a PKCS12 key a password of its own, so Java's KeyStore writes these files."""
    openssl("pkcs12", "-export", "-in", "node.pem", "-certfile", "ca.crt", "-name", "node", "-out", "node.p12", "-passout", "pass:export")
    program = write("Pkcs12Stores.java", PKCS12_STORES)
    subprocess.run(["java", "-XX:TieredStopAtLevel=1", program], check=True)
    own = {"ssl.keystore.location": "own.p12", "ssl.key.password": "own-secret"}
    plain = {"ssl.truststore.location": "plain.p12", "ssl.truststore.password": "changeit"}
    status, text = tool("server", "--check-config", node.config(**{**own, "ssl.key.password": "other-secret"}))
    matches("a wrong password of a PKCS12 key is refused", "correct ssl.key.password", text if status == 1 else "")
    other = Node("pkcs12", {"SSL": "SSL"}, {**SETTINGS, **own, **plain}, server=SERVER).start()
    served = [is_served(other, name) for name in ("alice", "stranger")]
    same("PKCS12: a key with its own password, and a truststore without a MAC", [True, False], served)
    other.stop()


for authority in "ca", "public":
    certificate(authority, f"/CN={authority}")
certificate("node", "/CN=node", "ca", key=("rsa:2048",))
certificate("renewed", "/CN=node", "ca")
for holder, authority in ("alice", "ca"), ("partner", "public"), ("stranger", "public"):
    certificate(holder, f"/CN={holder}", authority)
keytool("-importcert", "-file", "ca.crt", "-keystore", "ca.jks", "-storetype", "JKS", "-storepass", STORE_PASSWORD)
for holder, authority, store in ("node", "ca", "node.jks"), ("renewed", "ca", "renewed.jks"), ("partner", "public", "trusted.jks"):
    import_key(holder, authority, write(store, Path("ca.jks").read_bytes()))
if KAFKA:
    kafka = Node("kafka", {"SSL": "SSL"}, SETTINGS, server=KAFKA).start()
    check_clients(kafka)
    kafka.stop()
skiff = Node("skiff", {"SSL": "SSL"}, SETTINGS, server=SERVER).start()
check_clients(skiff)
check_mistakes(skiff)
check_pkcs12(skiff)
os.replace("renewed.jks", "node.jks")
renewed = openssl("x509", "-in", "renewed.crt", "-outform", "DER")
check(
    "a replaced keystore is loaded",
    eventually(lambda: Caller(skiff.ports["SSL"], tls_context("alice.pem")).socket.getpeercert(True) == renewed),
)
skiff.stop()
finish()
