"""What the cases share: the cluster that lib.sh has started, HTTP to its nodes, records and groups in it, and TAP."""
import http.client
import json
import pathlib
import re
import subprocess
import sys
import time
import traceback

import wire_cases
from wire_peer import ROOT, Peer, error_codes

DIR = pathlib.Path(sys.argv[1])
PATIENCE_S = 60
MARKUP = '<img src=x onerror="window.ran=1"></td><script>window.ran=1</script>\'\\/?#%&'
HOUR_AGO_MS = int(time.time() - 3600) * 1000
MACHINE_ALERTS = {"SkiffDiskFilling", "SkiffDiskSlow", "Saturated"}  # these depend on where the test runs


def run(*command, stdin=b""):
    return subprocess.run([str(word) for word in command], input=stdin, stdout=subprocess.PIPE, check=True, timeout=2 * PATIENCE_S).stdout


def cluster(*words):
    return run(f"{ROOT}/deploy/local-cluster.sh", *words, "--dir", DIR).decode().strip()


BOOTSTRAP = cluster("bootstrap")
PEERS = [Peer(address) for address in BOOTSTRAP.split(",")]


def same(actual, expected):
    assert actual == expected, f"expected {expected!r:.600}, got {actual!r:.600}"


def until(condition):
    """Returns the first true result."""
    deadline = time.monotonic() + PATIENCE_S
    while not (result := condition()):
        assert time.monotonic() < deadline, "waited in vain"
        time.sleep(0.1)
    return result


def address(node):
    return re.findall(r"HTTP on (\S+):", (DIR / f"{node}/log").read_text(errors="replace"))[-1]


def begin(path, body=None, node=0, headers=None, method=None):
    connection = http.client.HTTPConnection(address(node), timeout=PATIENCE_S)
    connection.request(method or ("GET" if body is None else "POST"), path, body, headers or {})
    return connection


def ask(path, body=None, status=200, **more):
    with begin(path, body, **more).getresponse() as response:
        text = response.read()
    assert response.status == status, f"{path}: {response.status} {text[:600]}"
    return json.loads(text) if response.headers["Content-Type"] == "application/json" else text


def problems(node=0):
    return {p["alert"]: p for p in ask("/cluster", node=node)["problems"] if p["alert"] not in MACHINE_ALERTS}


def tell(api, version, request):
    """Tries the brokers until the one that is in charge takes the request."""
    until(lambda: any(not any(code for _, code in error_codes(peer.must(api, version, request))) for peer in PEERS))


def create(topic, partitions=1, replicas=3, configs=()):
    configs = [{"Name": name, "Value": value} for name, value in configs]
    tell("CreateTopics", 5, {"TimeoutMs": 30000, "Topics": [{"Name": topic, "NumPartitions": partitions, "ReplicationFactor": replicas, "Configs": configs}]})
    for node in range(3):
        until(lambda: any(t["name"] == topic and t["records"] == 0 for t in ask("/topics", node=node)["topics"]))


def append(topic, partition, records):
    """One batch of (milliseconds after HOUR_AGO_MS, key, value[, headers])."""
    raw = b"".join(wire_cases.record(i, *rest, timestamp_delta=ms) for i, (ms, *rest) in enumerate(records))
    batch = wire_cases.batch([b""] * len(records), records=raw, timestamp=HOUR_AGO_MS, latest=HOUR_AGO_MS + max(r[0] for r in records))
    tell("Produce", 9, {**wire_cases.produce(None, 9, batch, topic, partition), "TimeoutMs": 30000})


def commit(group, topic, offset):
    tell("FindCoordinator", 3, {"Key": group})
    tell("OffsetCommit", 8, {"GroupId": group, "Topics": [{"Name": topic, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": offset}]}]})


def kcat(*words, stdin=b""):
    return run("kcat", "-q", "-b", BOOTSTRAP, *words, stdin=stdin)


def run_cases(scope):
    """Runs the functions named case_... in their order, on one cluster. Returns the exit status."""
    has_failed = False
    for name, case in list(scope.items()):
        if not name.startswith("case_"):
            continue
        title = "dashboard: " + name[len("case_"):].replace("_", " ")
        try:
            case()
            print("ok -", title)
        except Exception:
            has_failed = True
            print("not ok -", title)
            traceback.print_exc(file=sys.stdout)
    return int(has_failed)
