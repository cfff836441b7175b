#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""TLS on a real node: stores, versions, certificates of clients, reloading, floods, HTTPS."""
import contextlib
import http.client
import json
import os
import random
import socket
import ssl
import subprocess
import sys
import time

import kmsg
import wire_cases
from caller import Caller, tls_context
from cluster import Cluster
from node_process import Node
from rig import (
    AUTHORIZER,
    TOOL,
    certificate,
    check,
    eventually,
    finish,
    matches,
    openssl,
    properties,
    read,
    reserve_port,
    same,
    tool,
    write,
)
from wire_peer import SCHEMA, header

PASSWORD = "store-secret"
certificate("ca", "/CN=authority")
certificate("other-ca", "/CN=other authority")
for name, subject in (("node", "/CN=node"), ("alice", "/O=Acme/OU=People/CN=Alice"), ("robot", "/O=Acme/OU=Machines/CN=r2")):
    certificate(name, subject, "ca")
certificate("forged", "/CN=node", "other-ca")
certificate("elsewhere", "/CN=node", "ca", names="DNS:elsewhere.example")
TRUST = {"ssl.truststore.type": "PEM", "ssl.truststore.location": os.path.abspath("ca.crt")}


def pkcs12(path, *more):
    openssl("pkcs12", "-export", "-in", "node.pem", "-out", path, "-passout", "pass:" + PASSWORD, *more)
    return {"ssl.keystore.type": "PKCS12", "ssl.keystore.location": path, "ssl.keystore.password": PASSWORD}


def pem(path, content, **more):
    return {"ssl.keystore.type": "PEM", "ssl.keystore.location": write(path, content), **more}


def encrypted(path, *command):
    key = openssl(*command, "-in", "node.key", "-passout", "pass:" + PASSWORD).decode()
    return pem(path, key + read("node.crt"), **{"ssl.key.password": PASSWORD})


def pkcs12_causes(node):
    def says(**settings):
        return "%d: %s" % tool("server", "--check-config", node.config(**{"ssl.keystore.location": "node.pem", **settings}))

    def truststore(password, *more):
        openssl("pkcs12", "-export", "-nokeys", "-in", "ca.crt", "-out", "trust.p12", "-passout", "pass:" + password, *more)
        return says(**{"ssl.truststore.location": "trust.p12"})

    matches("without a password, a truststore's MAC is not checked", "^0: ", truststore(PASSWORD, "-certpbe", "NONE"))
    matches("but encrypted certificates need it", r"^1: .*ssl\.truststore\.password is not set", truststore(PASSWORD))
    matches("an old truststore with an empty password", "^0: ", truststore("", "-legacy"))
    whole = pkcs12("cut.p12")
    matches("ssl.key.password is not blamed for the store's", r"^1: .*ssl\.keystore\.password is not set",
            says(**{**whole, "ssl.keystore.password": None, "ssl.key.password": "other"}))
    os.truncate("cut.p12", 500)
    matches("a PKCS12 file that is cut short", "^1: .*damaged PKCS12", says(**whole))
    old = [pkcs12("rc2.p12", "-legacy"), pkcs12("rc2-key.p12", "-legacy", "-certpbe", "NONE", "-keypbe", "PBE-SHA1-RC2-128")]
    os.environ["OPENSSL_MODULES"] = os.getcwd()
    for settings in old:
        matches("a missing legacy provider is not called a wrong password", "^0: |^1: .*algorithm that OpenSSL lacks", says(**settings))
    del os.environ["OPENSSL_MODULES"]


def stores():
    node = Node("stores", {"SSL": "SSL"}, TRUST)
    both = read("node.pem")
    good = {
        "PEM": pem("a.pem", both), "PEM with the certificate first": pem("b.pem", read("ca.crt") + read("node.crt") + read("node.key")),
        "PEM from Windows": pem("c.pem", both.replace("\n", "\r\n").encode("utf-16")),
        "PEM in the config": {"ssl.keystore.key": read("node.key").replace("\n", " \\\n"), "ssl.keystore.certificate.chain": read("node.crt").replace("\n", "\\n")},
        "an encrypted PKCS8 key": encrypted("d.pem", "pkcs8", "-topk8", "-v2", "aes256"),
        "a PKCS8 key with 3DES": encrypted("e.pem", "pkcs8", "-topk8", "-v1", "PBE-SHA1-3DES"),
        "OpenSSL's old encrypted key": encrypted("f.pem", "ec", "-aes128"), "PKCS12": pkcs12("a.p12"), "PKCS12 of old Java": pkcs12("b.p12", "-legacy"),
    }
    for name, settings in good.items():
        status, text = tool("server", "--check-config", node.config(**settings))
        check(f"a keystore: {name}", status == 0, text)
    bad = {
        "JCEKS": (pem("a.jks", b"\xce\xce\xce\xce\0\0\0\2" + bytes(32)), r"keytool -importkeystore .*a\.jks"),
        "a wrong password": ({**pkcs12("a.p12"), "ssl.keystore.password": PASSWORD + "x"}, r"ssl\.keystore\.password"),
        "an encrypted key without a password": ({**good["an encrypted PKCS8 key"], "ssl.key.password": None}, r"ssl\.key\.password"),
        "a key of another certificate": (pem("g.pem", read("alice.key") + read("node.crt")), "no certificate that belongs"),
        "no key": (pem("h.pem", read("node.crt")), "no private key"), "no file": ({"ssl.keystore.location": "missing.pem"}, r"missing\.pem.* cannot be read"),
        "no keystore": ({}, r"set ssl\.keystore\.location"), "TLS 1.1": ({**good["PEM"], "ssl.enabled.protocols": "TLSv1.1"}, r"TLSv1\.2"),
        "a damaged CA among good ones": ({**good["PEM"], "ssl.truststore.location": write(
            "damaged.crt", read("ca.crt") + read("ca.crt").replace("\nMII", "\nAAA", 1) + read("other-ca.crt"))}, "number 2 is damaged"),
        "a broken mapping rule": ({**good["PEM"], "ssl.principal.mapping.rules": "RULE:^CN=(/$1/"}, r"ssl\.principal\.mapping\.rules"),
    }
    for name, (settings, words) in bad.items():
        status, text = tool("server", "--check-config", node.config(**settings))
        matches(f"refused with its cause: {name}", words, text if status == 1 and PASSWORD not in text else f"status {status}")
    os.environ["KAFKA_OPTS"] = "-Dcom.sun.net.ssl.checkRevocation=true -Dcom.sun.security.enableCRLDP=true"
    status, text = tool("server", "--check-config", node.config(**good["PEM"]))
    check("Java's check for revoked certificates is not dropped in silence", status == 1 and "revoked certificates get in" in text, text)
    del os.environ["KAFKA_OPTS"]
    pkcs12_causes(node)


def is_served(port, context, session=None):
    try:
        return Caller(port, context, session).is_served()
    except OSError:
        return False


def is_super_user(caller):
    return caller.ask("DescribeAcls", 3, {"ResourceTypeFilter": 1, "PatternTypeFilter": 1, "Operation": 1, "PermissionType": 1})["ErrorCode"] == 0


def handshakes(node):
    port, mutual = node.ports["SSL"], node.ports["MUTUAL"]
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        context = tls_context("alice.pem", version)
        first = Caller(mutual, context)
        check(f"{version.name} is served", first.is_served())
        again = Caller(mutual, context, first.socket.session)
        same(f"{version.name} resumes, and keeps its principal", (True, True), (again.socket.session_reused, is_super_user(again)))
    check("plaintext is not served", not Caller(port).is_served())
    check("and the log says so", eventually(lambda: "TLS has failed" in node.log()))
    check("a listener that demands a certificate refuses a client without", not is_served(mutual, tls_context()))
    check("and one of another authority", not is_served(mutual, tls_context("forged.pem")))
    check("and one that no mapping rule covers", not is_served(mutual, tls_context("robot.pem")))
    check("the controller refuses a client without", not is_served(node.ports["CONTROLLER"], tls_context()))
    check("a mapping rule makes the name of a super user", is_super_user(Caller(mutual, tls_context("alice.pem"))))
    check("a listener that asks for no certificate knows nobody", not is_super_user(Caller(port, tls_context("alice.pem"))))


def issue(name, issuer, seconds=3600, usage="serverAuth,clientAuth"):
    """Another certificate for the node's key. It does not name the key of its issuer."""
    write("index.txt", "")
    write("issue.cnf", "[ca]\ndefault_ca=own\n[own]\ndatabase=index.txt\nserial=serial\nnew_certs_dir=.\ndefault_md=sha256\npolicy=any\nx509_extensions=more\n"
          f"[any]\ncommonName=supplied\n[more]\nauthorityKeyIdentifier=none\nsubjectAltName=IP:127.0.0.1\nextendedKeyUsage={usage}\n")
    openssl("req", "-new", "-key", "node.key", "-subj", "/CN=node", "-out", "issue.csr")
    openssl("ca", "-batch", "-notext", "-rand_serial", "-config", "issue.cnf", "-cert", issuer + ".crt", "-keyfile", issuer + ".key", "-in", "issue.csr",
            "-startdate", "200101000000Z", "-enddate", time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + seconds)), "-out", name + ".crt")
    return write(name + ".pem", read("node.key") + read(name + ".crt"))


def expiry(node):
    port = node.ports["MUTUAL"]

    def connect_in_time():
        brief = issue("brief", "ca", 3)
        callers = [Caller(port, tls_context(brief, version)) for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)]
        return all(caller.is_served() for caller in callers) and [caller.socket for caller in callers]
    sockets = eventually(connect_in_time)
    check("a certificate is refused when it has expired", eventually(lambda: not is_served(port, tls_context("brief.pem"))))
    same("and its sessions cannot be resumed", [False, False], [is_served(port, each.context, each.session) for each in sockets])


def key_updates(node):
    """The openssl command sends one for each line "k", and confirms it on stderr."""
    command = ["timeout", "60", "openssl", "s_client", "-brief", "-connect", node.address("SSL")]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, bufsize=0) as client:
        count = 0
        with contextlib.suppress(BrokenPipeError):
            while count < 2000 and client.stdin.write(b"k\n") and b"KEYUPDATE\n" in iter(client.stderr.readline, b""):
                count += 1
        client.terminate()
    check("a flood of key updates ends its connection", 32 <= count < 2000, count)


def key_update_with_answer(node):
    """Java's clients ask for one after 128 GiB. The line "K" does."""
    command = ["timeout", "60", "openssl", "s_client", "-brief", "-connect", node.address("SSL")]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as client:
        client.stdin.write(b"K\n")
        is_updated = b"KEYUPDATE\n" in iter(client.stderr.readline, b"")
        request = header("ApiVersions", 0)
        client.stdin.write(len(request).to_bytes(4, "big") + request)
        check("a connection goes on after a key update that asks for another", is_updated and client.stdout.read(4))
        client.terminate()


def renegotiations(node):
    command = ["timeout", "60", "openssl", "s_client", "-brief", "-tls1_2", "-connect", node.address("SSL")]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as client:
        client.stdin.write("R\n")
        client.stdin.flush()
        matches("TLS 1.2 does not renegotiate", "no renegotiation", client.stderr.read())


def records(node):
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        move_records(Caller(node.ports["MUTUAL"], tls_context("alice.pem", version)), version.name)


def move_records(caller, topic):
    caller.ask("CreateTopics", 7, {"Topics": [{"Name": topic, "NumPartitions": 1, "ReplicationFactor": 1}], "TimeoutMs": 30000})
    batch = wire_cases.batch((os.urandom(300_000),))

    def produce():
        return caller.ask("Produce", 9, wire_cases.produce(None, 9, batch, topic))["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0
    check(f"{topic}: 20 large batches are taken", eventually(produce) and all(produce() for _ in range(19)))
    fetch = {"MaxBytes": 1 << 26, "Topics": [{"Topic": topic, "Partitions": [{"Partition": 0, "PartitionMaxBytes": 1 << 26}]}]}
    got = caller.ask("Fetch", 12, fetch)["Responses"][0]["Partitions"][0]["Records"]
    same("and come back whole in one answer", (20, 20 * len(batch)), (got.count(batch[17:]), len(got)))


def cut_requests(node):
    """The node waits until the rest of a long request is in the socket. It must never wait for more than will come."""
    other, chance, incoming, outgoing = Caller(node.ports["SSL"], tls_context()), random.Random(1), ssl.MemoryBIO(), ssl.MemoryBIO()
    raw, tls = Caller(node.ports["SSL"]).socket, tls_context().wrap_bio(incoming, outgoing, server_hostname="127.0.0.1")
    raw.settimeout(10)

    def complete(step):
        while True:
            try:
                return step()
            except ssl.SSLWantReadError:
                raw.sendall(outgoing.read())
                incoming.write(raw.recv(65536))
    complete(tls.do_handshake)
    answered = 0
    with contextlib.suppress(TimeoutError):
        while answered < 300:
            produce = wire_cases.produce(None, 9, bytes(chance.randrange(17_000, 200_000)), "absent")
            request = header("Produce", 9) + kmsg.encode(SCHEMA["ProduceRequest"], 9, produce)
            tls.write(len(request).to_bytes(4, "big") + request)
            sealed = outgoing.read()
            cuts = [0, *sorted(chance.sample(range(1, len(sealed)), 3)), len(sealed)]
            for begin, end in zip(cuts, cuts[1:]):
                raw.sendall(sealed[begin:end])
                other.ask("ApiVersions", 0, {})  # the node has had a turn for this piece
            complete(tls.read)
            answered += 1
    same("long requests that are cut anywhere are answered", 300, answered)


def kernel_sessions():
    """How many connections the kernel has encrypted, and decrypted."""
    counts = dict(line.split() for line in read("/proc/net/tls_stat").splitlines())
    return int(counts["TlsTxSw"]), int(counts["TlsRxSw"])


def in_kernel(node):
    """Python's end of a connection leaves the kernel's counts alone. OpenSSL 3.0 hands over the decryption only for TLS 1.2."""
    for version, directions in ((ssl.TLSVersion.TLSv1_2, 2), (ssl.TLSVersion.TLSv1_3, 1)):
        before = kernel_sessions()
        is_good = is_served(node.ports["SSL"], tls_context(version=version))
        after = kernel_sessions()
        check(f"{version.name} is the kernel's work", is_good and all(after[i] > before[i] for i in range(directions)), (before, after))


def optional_certificates(node):
    port = node.ports["ASKING"]
    check("a listener that requests a certificate knows a client with one", is_super_user(Caller(port, tls_context("alice.pem"))))
    check("and serves one without, as nobody", is_served(port, tls_context()) and not is_super_user(Caller(port, tls_context())))
    same("its ssl.cipher.suites count, by Java's names", ["TLS_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384"],
         [Caller(port, tls_context(version=version)).socket.cipher()[0] for version in (ssl.TLSVersion.TLSv1_3, ssl.TLSVersion.TLSv1_2)])


def tools(node):
    own = {"security.protocol": "SSL", **TRUST, "ssl.keystore.location": os.path.abspath("alice.pem")}
    at = ("--bootstrap-server", node.address("MUTUAL"), "--command-config", properties("client.properties", own))
    tool("topics", *at, "--create", "--topic", "lines")
    same("console-producer", 0, tool("console-producer", *at, "--topic", "lines", text="hello\n")[0])
    matches("console-consumer", "^hello\n", tool("console-consumer", *at, "--topic", "lines", "--from-beginning", "--max-messages", 1)[1])
    for command in (("node", "list"), ("quorum", "status"), ("backup", "copy", "--topic", "lines")):
        status, text = tool(*command, *at)
        check(f"skiff {command[0]}", status == 0, text)
    matches("a tool without settings says what may be missing", "TLS", tool("topics", "--list", *at[:2])[1])
    wrong = properties("wrong.properties", {**own, "ssl.truststore.location": "other-ca.crt"})
    matches("a tool does not trust another authority", "certificate", tool("topics", "--list", *at[:3], wrong)[1])
    by_name = f"localhost:{node.ports['MUTUAL']}"
    matches("nor a certificate for another host", "mismatch", tool("topics", "--list", at[0], by_name, *at[2:])[1])


def https(node):
    port = int(node.log().split("HTTPS on 127.0.0.1:")[1].split(":")[0])
    silent = [socket.create_connection(("127.0.0.1", port)) for _ in range(100)]
    web = http.client.HTTPSConnection("127.0.0.1", port, context=tls_context("alice.pem"), timeout=60)

    def get(path):
        web.request("GET", path)
        return web.getresponse().read().decode()
    matches("HTTPS serves metrics beside silent connections", r'certificate_expiry\w*\{listener="SSL"\} 1\d{9}', get("/metrics"))
    check("and the dashboard reaches the cluster", eventually(lambda: '"lines"' in json.dumps(json.loads(get("/topics")))))
    for name, context in (("without a certificate", tls_context()), ("with one of another authority", tls_context("forged.pem"))):
        stranger, status = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=60), None
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            stranger.request("GET", "/metrics")
            status = stranger.getresponse().status
        same(f"but no visitor {name}", None, status)
    for connection in silent:
        connection.close()


def serial(port):
    return Caller(port, tls_context()).socket.getpeercert()["serialNumber"]


def reloading(node):
    port = node.ports["SSL"]
    kept, first = Caller(port, tls_context()), serial(port)
    write("live.pem", "half a file")
    check("a broken keystore file is reported", eventually(lambda: "live.pem" in node.log()))
    same("and the old certificate stays", first, serial(port))
    write("live.pem", read(certificate("renewed", "/CN=node", "ca")))
    check("a new file is taken", eventually(lambda: serial(port) != first))
    second = serial(port)
    change = ("configs", "--bootstrap-server", node.address("MUTUAL"), "--command-config", "client.properties", "--broker", 1)
    for name, path, words in (("of another subject", os.path.abspath("alice.pem"), "another subject"), ("that is not there", "/nowhere.pem", "cannot be read")):
        matches(f"a keystore {name} is refused", words, tool(*change, "--alter", "--add-config", "listener.name.ssl.ssl.keystore.location=" + path)[1])
    store = pkcs12(os.path.abspath("next.p12"))
    status, text = tool(*change, "--alter", "--add-config", ",".join(f"listener.name.ssl.{key}={value}" for key, value in store.items()))
    check("a new setting is taken", status == 0 and eventually(lambda: serial(port) != second), text)
    check("an open connection has outlived both", kept.is_served())
    described = tool(*change, "--describe", "--all")[1]
    check("the password is neither described nor logged", "ssl.keystore.password=null" in described and PASSWORD not in described + node.log(), described)


def stores_between_nodes():
    node = Node("between", {"SSL": "SSL", "PLAINTEXT": "PLAINTEXT"},
                {**TRUST, **pem("between.pem", read("node.pem")), "ssl.client.auth": "required"}).start()

    def change(store, path):
        return tool("node", "config", 1, f"listener.name.ssl.ssl.{store}.location={path}", "-b", node.address("PLAINTEXT"))
    for name, store, path in (("a certificate of another CA", "keystore", "forged.pem"), ("an expired one", "keystore", issue("expired", "ca", -60)),
                              ("one only for servers", "keystore", issue("server", "ca", usage="serverAuth")),
                              ("a truststore without the own CA", "truststore", "other-ca.crt")):
        matches(f"the listener for brokers refuses {name}", "nodes cannot connect", change(store, path)[1])
    write("between.pem", read("forged.pem"))
    check("and reports such a file", eventually(lambda: "nodes cannot connect" in node.log(), 20))
    steps = (("keystore", "node.pem"), ("truststore", write("both.crt", read("ca.crt") + read("other-ca.crt"))), ("keystore", "forged.pem"),
             ("truststore", "other-ca.crt"))
    check("its CA can change step by step", all(eventually(lambda s=step: change(*s)[0] == 0) for step in steps))
    node.stop()


def trust_as_in_java():
    for name in "twin", "untrusted-twin":
        certificate(name, "/CN=authority")
    pinned = issue("pinned", "other-ca", usage="serverAuth")
    trusted = write("twins.crt", read("ca.crt") + read("twin.crt") + read("pinned.crt"))
    node = Node("twins", {"SSL": "SSL"}, {"ssl.truststore.location": trusted, "ssl.keystore.location": "node.pem", "ssl.client.auth": "required"}).start()

    def gets_in(path):
        return is_served(node.ports["SSL"], tls_context(path))
    same("each trusted CA of one name counts", [True, True, False], [gets_in(issue("child", ca)) for ca in ("ca", "twin", "untrusted-twin")])
    same("a certificate for any usage is also for clients", [True, False, False],
         [gets_in(issue("child", ca, usage=usage)) for ca, usage in (("ca", "anyExtendedKeyUsage"), ("ca", "serverAuth"), ("other-ca", "anyExtendedKeyUsage"))])
    check("and so is one that is itself in the truststore", gets_in(pinned))
    node.stop()


def removed_ca_after_restart():
    """The config files have only the old CA, and dynamic configs replace it."""
    settings = {"ssl.keystore.location": certificate("former", "/CN=node", "other-ca"), "ssl.truststore.location": "other-ca.crt",
                "ssl.client.auth": "required", "schema.registry.security.protocol": "SSL"}
    protocols = {"PLAINTEXT": "PLAINTEXT", "SSL": "SSL", "CONTROLLER": "SSL"}
    first, second = nodes = [Node(f"early{i}", protocols, settings, node_id=i) for i in (1, 2)]
    ports = {"ssl": first.ports["SSL"], "controller": first.ports["CONTROLLER"], "registry": reserve_port()}
    first.settings["schema.registry.listener"] = f"127.0.0.1:{ports['registry']}"
    wide = write("wide.crt", read("ca.crt") + read("other-ca.crt"))

    def answers(listener, own):
        context = tls_context(own)
        context.load_verify_locations(wide)
        with contextlib.suppress(OSError):
            if listener != "registry":
                return bool(Caller(ports[listener], context).ask("ApiVersions", 0, {}))
            web = http.client.HTTPSConnection("127.0.0.1", ports[listener], context=context, timeout=60)
            web.request("GET", "/")
            return bool(web.getresponse())
        return False

    def open_to(own):
        return [listener for listener in ports if answers(listener, own)]

    def change(node, store, path, listeners=ports):
        words = [f"listener.name.{listener}.ssl.{store}.location={path}" for listener in listeners]
        return tool("node", "config", node.settings["node.id"], *words, "-b", node.await_start().address("PLAINTEXT"))
    Cluster.of(nodes).launch()
    for step in ("truststore", wide), ("keystore", write("later.pem", read("node.pem"))), ("truststore", "ca.crt"):
        assert all(eventually(lambda n=node, s=step: change(n, *s)[0] == 0) for node in nodes)
    said = change(first, "truststore", write("narrow.crt", read("ca.crt")), ("ssl", "registry"))[1]
    matches("a dynamic truststore belongs into the config file, too", "config file too", said)
    matches("and the command says what it does not reach", "only to new connections.*registry", said)
    for node in nodes:
        node.abandon()
    os.remove("narrow.crt")
    first.settings["ssl.keystore.location"] = certificate("renamed", "/CN=renamed", "other-ca")
    first.launch()
    check("a controller has its dynamic stores before there is a quorum", eventually(lambda: answers("controller", "node.pem"), 20))
    assert eventually(lambda: "the schema registry" in first.log()[first.log_start:])
    same("and the removed CA gets in nowhere", [], open_to("former.pem"))
    second.start()
    first.await_start()
    same("nor if the new truststore is missing", [], open_to("former.pem"))
    matches("which the node reports", "narrow.crt cannot be read.*refuses all client certificates", first.log())
    write("narrow.crt", read(wide))
    check("the file is loaded when it is back", eventually(lambda: open_to("node.pem") == list(ports), 20))
    removal = "listener SSL no longer trusts 1 certificate(s), but its open connections stay"
    check("an added CA gets no warning", removal not in first.log()[first.log_start:])
    write("later.pem", "half a file")
    write("narrow.crt", read("ca.crt"))
    check("a broken keystore does not keep a CA trusted", eventually(lambda: not open_to("former.pem"), 20))
    check("the node warns that its connections stay", eventually(lambda: removal in first.log()[first.log_start:], 20))
    same("and the other clients go on", list(ports), open_to("node.pem"))
    for node in nodes:
        node.abandon()


def renewed_ca():
    settings = {"ssl.truststore.location": write("renewing.crt", read("ca.crt")), "ssl.keystore.location": "node.pem"}
    node = Node("renewing", {"PLAINTEXT": "PLAINTEXT", "SSL": "SSL"}, {**settings, "ssl.client.auth": "required"}).start()

    def gets_in(path):
        return is_served(node.ports["SSL"], tls_context(path))

    assert gets_in("alice.pem") and not gets_in("forged.pem")
    renewed = openssl("x509", "-in", "ca.crt", "-signkey", "ca.key", "-days", "30").decode()
    write("renewing.crt", renewed + read("other-ca.crt"))
    assert eventually(lambda: gets_in("forged.pem"))  # The added CA shows that the node has read the file.
    check("a renewed CA keeps its clients", gets_in("alice.pem"))
    certificate("rekeyed", "/CN=authority")
    write("renewing.crt", read("rekeyed.crt"))
    check("one with a new key counts as removed", eventually(lambda: "listener SSL no longer trusts 2 certificate" in node.log()))
    same("but the renewal got no such warning", 1, node.log().count("listener SSL no longer trusts"))
    node.stop()


def keystore_directory():
    os.mkdir("secret")
    node = Node("directory", {"SSL": "SSL"}, {**TRUST, "ssl.keystore.location": "secret"})
    write("secret/tls.key", read("node.key"))
    matches("a keystore directory needs both files", "secret/tls.crt cannot be read", tool("server", "--check-config", node.config())[1])
    write("secret/tls.crt", read("node.crt"))
    first = serial(node.start().ports["SSL"])
    write("secret/tls.crt", read("renewed.crt"))
    check("a new certificate waits for its key", eventually(lambda: "no certificate that belongs" in node.log()))
    write("secret/tls.key", read("renewed.key"))
    check("and is then taken", eventually(lambda: serial(node.ports["SSL"]) != first))
    node.stop()


def resident_kb(node):
    return int(read(f"/proc/{node.process.pid}/status").split("VmRSS:")[1].split()[0])


def flood():
    node = Node("flooded", {"SSL": "SSL"}, {**TRUST, "ssl.keystore.location": "node.pem"}, server=TOOL).start()
    port = node.ports["SSL"]
    check("before the flood", is_served(port, tls_context()))
    before = resident_kb(node)
    half_open = [Caller(port) for _ in range(800)]
    for caller in half_open[::2]:
        caller.socket.sendall(b"\x16\x03\x01\x3f\x00\x01\x00\x3e\xfc")
    check("a client is served beside 800 half-open handshakes", is_served(port, tls_context()))
    grown = resident_kb(node) - before
    check("each of which costs less than 4 KB", grown < 3200, f"{grown} KB")
    check("they are closed at their deadline", all(caller.is_closed() for caller in half_open))
    same("a crash would dump no memory", "00000000\n", read(f"/proc/{node.process.pid}/coredump_filter"))
    node.stop()


def wrong_host():
    settings = {**TRUST, "ssl.keystore.location": "elsewhere.pem"}
    nodes = [Node(f"misnamed{i}", {"SSL": "SSL", "CONTROLLER": "SSL"}, settings, node_id=i) for i in (1, 2)]
    Cluster.of(nodes).launch()
    check("a node refuses one whose certificate is for another host", eventually(lambda: "mismatch" in nodes[0].log() + nodes[1].log()))
    for node in nodes:
        node.stop()
    for node in nodes:
        node.settings["ssl.endpoint.identification.algorithm"] = ""
        node.launch()
    check("unless that check is turned off", all(node.await_start() for node in nodes))


def stop_with_close_notify(node):
    context = tls_context()
    context.options &= ~getattr(ssl, "OP_IGNORE_UNEXPECTED_EOF", 0)
    idle = Caller(node.ports["SSL"], context)
    idle.socket.suppress_ragged_eofs = False
    idle.ask("ApiVersions", 0, {})
    node.stop()
    try:
        end = idle.socket.recv(1)
    except OSError as error:
        end = error
    same("a node that stops sends close_notify", b"", end)


main = Node("main", {"MUTUAL": "SSL", "SSL": "SSL", "ASKING": "SSL", "CONTROLLER": "SSL"}, {
    **TRUST, **AUTHORIZER, "ssl.keystore.location": os.path.abspath("node.pem"), "ssl.client.auth": "required", "super.users": "User:node;User:alice",
    "ssl.principal.mapping.rules": "RULE:^CN=(.*?),OU=People,O=Acme$/$1/L, RULE:^CN=(node)$/$1/",
    "listener.name.ssl.ssl.client.auth": "none", "listener.name.ssl.ssl.keystore.location": write("live.pem", read("node.pem")),
    "listener.name.asking.ssl.client.auth": "requested", "listener.name.http.ssl.client.auth": "required",
    "listener.name.asking.ssl.cipher.suites": "TLS_CHACHA20_POLY1305_SHA256,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    "admin.http.listener": "127.0.0.1:0", "admin.http.tls": "true", "admin.http.command.config": os.path.abspath("client.properties")}).start()
for part in (handshakes, expiry, optional_certificates, key_updates, key_update_with_answer, renegotiations, records, cut_requests, tools, https, reloading):
    part(main)
if sys.argv[1:] == ["kernel"]:
    in_kernel(main)
stop_with_close_notify(main)
if not sys.argv[1:]:
    stores()
    stores_between_nodes()
    trust_as_in_java()
    removed_ca_after_restart()
    renewed_ca()
    keystore_directory()
    flood()
    wrong_host()
finish()
