#!/usr/bin/env python3
"""Tiering, restore and a damaged upload with S3 servers that others run in production: SeaweedFS (`weed`) and MinIO (`minio`), from PATH.

conda-forge has both: seaweedfs and minio-server. Everything runs in a network namespace of its own, because SeaweedFS also opens its usual
ports, and both would call home.
"""

import base64
import contextlib
import os
import re
import shutil
import socket
import socketserver
import subprocess
import sys
import threading

sys.dont_write_bytecode = True
from store_kit import ROOT, Skip, run_tests, wait_until  # noqa: E402

KEY_ID, SECRET = "tester", "not-a-secret"
KEYS = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": "us-east-1"}
INSIDE = "OTHER_STORES_NAMESPACE"


class RelayHandler(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.target_port)) as target:
            answers = threading.Thread(target=self.pass_on, args=(target, self.request, lambda data: data))
            answers.start()
            self.pass_on(self.request, target, self.server.damage)
            answers.join()

    @staticmethod
    def pass_on(source, sink, change):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                sink.sendall(change(data))
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_WR)


class Relay(socketserver.ThreadingTCPServer):
    """Passes connections on to a port, and changes one byte of the next `left` uploads that have `text`."""

    daemon_threads = True

    def __init__(self, target_port):
        super().__init__(("127.0.0.1", 0), RelayHandler)
        self.target_port, self.text, self.left = target_port, b"", 0
        self.endpoint = f"http://127.0.0.1:{self.server_address[1]}"

    def damage(self, data):
        if self.left == 0 or self.text not in data:
            return data
        self.left -= 1
        return data.replace(self.text, b"#" + self.text[1:], 1)


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def start_server(kit, program, arguments, **variables):
    for needed in (program, "curl", "kcat"):
        if not shutil.which(needed):
            raise Skip(f"{needed} is not in PATH")
    if os.environ[INSIDE] != "yes":
        raise Skip(os.environ[INSIDE])
    log = kit.enter_context(open(f"{kit.folder}/server.log", "w", encoding="utf-8"))
    server = subprocess.Popen([shutil.which(program), *arguments], stdout=log, stderr=log, cwd=kit.folder, env=kit.environment(**variables))
    kit.callback(server.wait)
    kit.callback(server.kill)


def ask_server(kit, port, path, *options):
    signed = ["--aws-sigv4", "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-u", f"{KEY_ID}:{SECRET}"]
    command = [shutil.which("curl"), "-sf", "-m", "10", *signed, *options, f"http://127.0.0.1:{port}/{path}"]
    return subprocess.run(command, check=False, stdout=subprocess.PIPE, text=True, env=kit.environment())


def has_made_bucket(kit, port):
    return ask_server(kit, port, "skiff", "-X", "PUT").returncode == 0


def check_damaged_uploads(kit, relay):
    """The first upload of a process has another checksum than later ones may have, so both are damaged."""
    store = kit.store("s3://skiff/damaged", AWS_ENDPOINT_URL=relay.endpoint, **KEYS)
    for key in ("first", "later"):
        relay.text, relay.left = b"valuable", 1
        if not store.ask(f"put {key} valuable").startswith("OK"):
            store.expect(f"put {key} valuable")
        assert relay.left == 0
        store.expect(f"get {key}", "OK valuable$")
    relay.left = 100
    assert not store.ask("put always valuable").startswith("OK")
    relay.left = 0


def check_facts(kit, port, verifies):
    store = kit.store("s3://facts", AWS_ENDPOINT_URL=f"http://127.0.0.1:{port}", **KEYS)
    assert ask_server(kit, port, "facts", "-X", "PUT").returncode == 0
    store.expect("probe p x", "CORRUPT" if verifies else "OK")
    crc = store.expect("put k old")
    store.expect("checksum k", crc + "$" if verifies else "OK none$")
    for call in ("get k", "facts", "replace k new", "facts"):
        store.expect(call, "OK$" if call == "facts" else "OK")
    for status, expected in (("Enabled", "OK versions$"), ("Suspended", "OK$")):
        setting = f"<VersioningConfiguration><Status>{status}</Status></VersioningConfiguration>"
        assert ask_server(kit, port, "facts?versioning=", "-T", kit.write("setting", setting)).returncode == 0
        store.expect(f"put k {status}")
        store.expect("get k")
        store.expect("facts", expected)


def check_cluster(kit, relay):
    """The records of any_s3.sh are mostly zeros, so the damage hits segments."""
    relay.text, relay.left = b"0" * 150, 2
    environment = kit.environment(PATH=os.environ["PATH"], AWS_ENDPOINT_URL=relay.endpoint, **KEYS)
    command = [f"{ROOT}/tests/system/tier/any_s3.sh", "s3://skiff/cluster"]
    run = subprocess.run(command, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment)
    assert run.returncode == 0 and re.search(r"(?m)^ok - ", run.stdout), run.stdout
    assert relay.left == 0


def check_store(kit, port, differences=(), verifies=True):
    wait_until(lambda: has_made_bucket(kit, port), 120)
    kit.check_contract("s3://skiff/contract", differences, AWS_ENDPOINT_URL=f"http://127.0.0.1:{port}", CK_DEFAULT_TIMEOUT="120", **KEYS)
    check_facts(kit, port, verifies)
    relay = kit.serve(Relay(port))
    check_damaged_uploads(kit, relay)
    check_cluster(kit, relay)


def test_seaweedfs(kit):
    port = free_port()
    volumes = ["-master.volumeSizeLimitMB=64", "-volume.max=100"]
    s3 = ["-s3", f"-s3.port={port}", f"-s3.port.grpc={free_port()}"]
    start_server(kit, "weed", ["server", f"-dir={kit.folder}", "-ip=127.0.0.1", "-master.telemetry=false", *volumes, *s3], **KEYS)
    # It answers the GET of a folder, and lists "a/b" before "a-b". No key of Skiff's is a folder, or continues a folder's name so.
    check_store(kit, port, ("an_object_is_stored_replaced_and_deleted", "keys_are_listed_in_byte_order"), verifies=False)


def start_minio(kit, **variables):
    port = free_port()
    login = {"MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"}
    start_server(kit, "minio", ["server", "--address", f"127.0.0.1:{port}", f"{kit.folder}/data"], **login, **variables)
    return port


def test_minio(kit):
    check_store(kit, start_minio(kit))


def start_minio_with_kms(kit):
    """libcurl takes every name below localhost for the loopback address."""
    port = start_minio(kit, MINIO_DOMAIN="s3.localhost", MINIO_KMS_SECRET_KEY="logs:" + base64.b64encode(os.urandom(32)).decode())
    # MinIO makes buckets before it has loaded its users, and its STS refuses every request until then. This check waits for both.
    wait_until(lambda: ask_server(kit, port, "minio/health/cluster").returncode == 0, 120)
    wait_until(lambda: has_made_bucket(kit, port), 120)
    return port


def test_minio_with_a_role_a_virtual_host_and_encryption(kit):
    port, body = start_minio_with_kms(kit), kit.write("body", "records")
    kit.write(".aws/credentials", f"[keys]\naws_access_key_id={KEY_ID}\naws_secret_access_key={SECRET}\n")
    kit.write(".aws/config", "[default]\nrole_arn=arn:aws:iam::1:role/skiff\nsource_profile=keys\ns3=\n  addressing_style=virtual\n")
    endpoint = {"AWS_ENDPOINT_URL": f"http://s3.localhost:{port}"}
    kit.store("s3://skiff", **endpoint).expect("place", "OK http://skiff.s3.localhost")
    for option, header in (
        ("encryption=AES256", "encryption: aes256"),
        ("kms=logs", "kms-key-id: arn:aws:kms:logs"),
        ("class=REDUCED_REDUNDANCY", "storage-class: reduced_redundancy"),
    ):
        store = kit.store("s3://skiff", option, **endpoint)
        store.expect(f"upload k {body}")
        assert header in ask_server(kit, port, "skiff/k", "--head").stdout.lower()
        store.expect("get k", "OK records$")
        store.expect("replace k other")
        store.expect("list", "OK k$")
        store.expect("delete k")
    kit.store("s3://skiff", "class=COLD", **endpoint).expect(f"upload k {body}", "IO Set remote.log.storage.s3.storage.class")
    kit.store("s3://skiff", "kms=lost", **endpoint).expect("put k x", r"\w+ Check remote.log.storage.s3.kms.key.id")
    kit.write(".aws/credentials", f"[keys]\naws_access_key_id={KEY_ID}\naws_secret_access_key=wrong\n")
    kit.store("s3://skiff", **endpoint).expect("list", "LOGIN .*STS answers 403")


def enter_namespace():
    """Starts this program again inside one. Returns why that is not possible."""
    unshare = ["unshare", "--net", *(["--map-root-user"] if os.geteuid() else []), "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if not shutil.which("unshare") or subprocess.run([*unshare, "true"], check=False, stderr=subprocess.DEVNULL).returncode:
        return "no network namespace can be made here (unshare, ip)"
    os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, INSIDE: "yes"})


if INSIDE not in os.environ:
    os.environ[INSIDE] = enter_namespace()
run_tests(globals())
