#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""`skiff server --nodes` and --print-json: the addresses, the commands on stdin, every way to end, and bad options."""

import json
import os
import re
import signal
import socket
import subprocess
import sys
import urllib.request
from pathlib import Path

from features import why_lacking
from rig import ROOT, SERVER, WORK, check, eventually, finish, matches, same, tool, write

PORT = int(subprocess.check_output(["bash", "-c", '. "$0" && find_free_ports 3', f"{ROOT}/deploy/free-ports.sh"]))
TEMPORARY = Path(WORK, "a folder")
TEMPORARY.mkdir()
os.environ.update(TMPDIR=str(TEMPORARY), no_proxy="*")
COMMAND = [SERVER, "server", "--port", "0", "--exit-with-parent"]


def start(*options, through=()):
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    process = subprocess.Popen([*through, *COMMAND, "--print-json", *options], text=True, **pipes)
    return process, json.loads(process.stdout.readline() or sys.exit(process.stderr.read()))


def send(process, line):
    print(line, file=process.stdin, flush=True)
    return json.loads(process.stdout.readline())


def http(url, body=None):
    with urllib.request.urlopen(url, body, timeout=60) as response:
        return json.load(response)


def state(node):
    try:
        return Path(f"/proc/{node['pid']}/stat").read_text().rpartition(") ")[2][0]
    except OSError:
        return "Z"


def is_gone(cluster):
    return not any(TEMPORARY.iterdir()) and all(state(node) == "Z" for node in cluster["nodes"])


def test_commands():
    process, cluster = start("--nodes", "3", "--stdin-commands", "--port", str(PORT), "--override", "admin.http.records=write")
    same("the ports follow --port", ",".join(f"127.0.0.1:{PORT + i}" for i in range(3)), cluster["bootstrap"])
    same("a new cluster has no warnings", "", send(process, "warnings")["warnings"])
    tool("topics", "--bootstrap-server", cluster["bootstrap"], "--create", "--topic", "orders")
    url = cluster["admin_url"] + "/topics/orders"
    same("a topic has three replicas", 3, http(url)["replication_factor"])
    same("each node has a registry", [[]] * 3, [http(node["registry_url"] + "/subjects") for node in cluster["nodes"]])
    http(url + "/records", b"two oars")
    same("pause", ([0, 2], "T"), (send(process, "pause 1")["running"], state(cluster["nodes"][1])))
    same("resume, with CRLF", [0, 1, 2], send(process, "resume 1\r")["running"])
    same("kill", [[1, 2], [2], []], [send(process, f"kill {i}")["running"] for i in range(3)])
    for line, error in ("pause 0", "not running"), ("kill 3", "from 0 to 2"), ("kill", "give a node id"), ("x" * 999, "commands are"):
        matches(f"{line[:10]} is refused", error, send(process, line)["error"])
    for line, error in ("send", "JSON object must follow"), ("records {", "JSON object"), ('end-fault {"id": 9}', "no fault 9"):
        matches(f"{line[:10]} is refused", error, send(process, line)["error"])
    same("restart, also of a running node", [None] * 4, [send(process, f"restart {i}").get("error") for i in (0, 1, 2, 0)])
    same("the record has survived", ["two oars"], [row["value"] for row in eventually(lambda: http(url + "/records")["records"])])
    matches("the last line needs no line end", r'"running":\[0,1\]', process.communicate("pause 2")[0])
    check("the end of stdin leaves nothing", process.returncode == 0 and is_gone(cluster))


def test_ends():
    for number, status in (signal.SIGTERM, 0), (signal.SIGKILL, -9):
        process, cluster = start("--nodes", "2")
        process.send_signal(number)
        check(f"{number.name} leaves nothing", process.wait() == status and eventually(lambda cluster=cluster: is_gone(cluster)))
    process, cluster = start("--nodes", "1", through=["sh", "-c", '"$@"; exit', "sh"])
    process.kill()
    check("a killed parent leaves nothing", eventually(lambda: is_gone(cluster)))
    process, cluster = start("--nodes", "2")
    for node in cluster["nodes"]:
        os.kill(node["pid"], signal.SIGKILL)
        check("a node's end is reported", any(f"node {node['id']} exited" in line for line in process.stderr))
    check("the cluster ends with its last node", process.wait() == 1 and is_gone(cluster))


def test_fixed_addresses():
    options = ["--port", str(PORT), "--registry-port", str(PORT + 2), "--host", "127.0.0.2"]
    process, cluster = start("--nodes", "1", "--stdin-commands", *options)
    addresses = cluster["bootstrap"], cluster["registry_url"], cluster["admin_url"].rpartition(":")[0]
    same("the console stays on 127.0.0.1", (f"127.0.0.2:{PORT}", f"http://127.0.0.2:{PORT + 2}", "http://127.0.0.1"), addresses)
    same("the registry serves there", [], http(cluster["registry_url"] + "/subjects"))
    same("clients are told that host", "127.0.0.2", http(cluster["admin_url"] + "/cluster")["nodes"][0]["host"])
    process.communicate()


def test_authorizer():
    authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    for count, setting, users in (
        ("2", "super.users=User:admin", "User:ANONYMOUS;User:admin"),
        ("2", "allow.everyone.if.no.acl.found=true", "User:ANONYMOUS"),
        ("1", "allow.everyone.if.no.acl.found=true", None),
    ):
        process, cluster = start("--nodes", count, "--stdin-commands", "--override", authorizer, "--override", setting)
        said = tool("configs", "--bootstrap-server", cluster["bootstrap"], "--describe", "--all", "--broker", "0")[1]
        found = re.search(r"super\.users=(User\S+)", said)
        same(f"--nodes {count} starts with {setting}, and the super users are {users}", users, found and found[1])
        process.communicate()


def test_older_packages():
    users = 'sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="secret";'
    sasl = "listener.security.protocol.map=CLIENT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", users
    process, cluster = start("--nodes", "1", "--stdin-commands", *(word for each in sasl for word in ("--override", each)))
    assert eventually(lambda: "waiting_since" not in send(process, 'send {"topic": "orders", "value": "b2Fy"}'))
    page = http(cluster["admin_url"] + "/topics/orders/records")
    same("the console of a test's cluster shows records, also with SASL", ["oar"], [row["value"] for row in page["records"]])
    process.communicate()
    secured = *sasl, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    process, cluster = start("--nodes", "1", "--stdin-commands", *(word for each in secured for word in ("--override", each)))
    said = tool("schema", "register", "orders-value", write("order.avsc", '"string"'), "--registry", cluster["registry_url"])
    check("beside logins and an authorizer, the registry takes a schema", said[0] == 0, said)
    process.communicate()


def test_one_node():
    process, node = start("--override", "admin.http.listener=127.0.0.1:0", "--override", "schema.registry.listener=127.0.0.1:0")
    same("--print-json without --nodes", node["bootstrap"], "{host}:{port}".format(**http(node["admin_url"] + "/cluster")["nodes"][0]))
    same("and its registry", [], http(node["registry_url"] + "/subjects"))
    process.terminate()
    process.wait()


def flushes(*options):
    """Whether a start calls fdatasync() or fsync(). The leak sanitizer does not work under strace."""
    trace = ["strace", "-f", "--seccomp-bpf", "-e", "fsync,fdatasync", "-o", "calls", "-E", "ASAN_OPTIONS=detect_leaks=0"]
    process, cluster = start(*options, through=trace)
    os.kill(cluster["nodes"][0]["pid"], signal.SIGTERM)
    process.communicate()
    return "sync(" in Path("calls").read_text()


def test_flushes():
    if reason := why_lacking("ptrace"):
        print(f"ok - flushes # SKIP {reason}")
        return
    check("a temporary cluster does not flush", not flushes("--nodes", "1"))
    check("unless log.flush.policy is set", flushes("--nodes", "1", "--override", "log.flush.policy=fsync"))
    check("any other node flushes", flushes())


def test_refusals():
    with socket.create_server(("127.0.0.1", 0)) as busy:
        for options, error in {
            "--nodes 0": "1 to 15",
            "--nodes 3 --port 65534": "up to 65533",
            f"--nodes 1 --port {busy.getsockname()[1]}": "in use: give another --port",
            f"--nodes 1 --registry-port {busy.getsockname()[1]}": "in use: give another --registry-port",
            "--nodes 3 --port 20000 --registry-port 20002": "overlap",
            "--nodes 1 --host 0.0.0.0": "give the IPv4 address",
            "--nodes 1 --host localhost": "give the IPv4 address",
            "--nodes 3 server.properties": "from --override",
            "--nodes 3 --override log.dirs=data": "chooses log.dirs itself",
            "--nodes 3 --override num.partitions=many": "num.partitions.*many",
            "--nodes 1 --override listener.security.protocol.map=PLAINTEXT:SSL": "only the listener CLIENT",
            "--stdin-commands": "--nodes",
            "--print-json --print-bootstrap": "--print-bootstrap",
        }.items():
            done = subprocess.run(COMMAND + options.split(), capture_output=True, text=True, timeout=60)
            check(f"{options} is refused", done.returncode == 1 and re.search(error, done.stderr) and not any(TEMPORARY.iterdir()), done)


for test in test_commands, test_ends, test_fixed_addresses, test_authorizer, test_older_packages, test_one_node, test_flushes:
    test()
test_refusals()
finish()
