"""What browser.py, routes.py and screenshot.py share: three nodes without security, HTTP to them, records and groups."""
import http.client
import json
import subprocess
import time
import traceback

import wire_cases
from cluster import Cluster
from rig import check, eventually, require_programs
from wire_peer import error_codes

require_programs("kcat")
PATIENCE_S = 60
MARKUP = '<img src=x onerror="window.ran=1"></td><script>window.ran=1</script>\'\\/?#%&'
HOUR_AGO_MS = int(time.time() - 3600) * 1000
MACHINE_ALERTS = {"SkiffDiskFilling", "SkiffDiskSlow", "Saturated"}  # these depend on where the test runs


def run(*command, stdin=b""):
    return subprocess.run([str(word) for word in command], input=stdin, stdout=subprocess.PIPE, check=True, timeout=2 * PATIENCE_S).stdout


# Node 0 lets HTTP write records and make changes, node 1 read records, and node 2 has the default.
cluster = Cluster("node", 3, {"offsets.topic.num.partitions": 3, "auto.create.topics.enable": None, "log.cleaner.backoff.ms": None})
cluster.nodes[0].settings |= {"admin.http.records": "write", "admin.http.changes": "true", "admin.http.hosts": "one.example, Two.example"}
cluster.nodes[1].settings["admin.http.records"] = "read"
BOOTSTRAP, PEERS = cluster.start().address, cluster.peers


def same(actual, expected):
    assert actual == expected, f"expected {expected!r:.600}, got {actual!r:.600}"


def until(condition):
    """Returns the first true result."""
    result = eventually(condition, PATIENCE_S)
    assert result, "waited in vain"
    return result


def address(node):
    return cluster.http_address(cluster.nodes[node])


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
    """Runs the functions named case_... in their order, on one cluster."""
    for name, case in list(scope.items()):
        if name.startswith("case_"):
            try:
                case()
                failure = None
            except Exception:
                failure = traceback.format_exc()
            check(name.removeprefix("case_").replace("_", " "), not failure, failure)
