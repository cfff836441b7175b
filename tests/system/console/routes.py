#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The JSON routes of three nodes. The cases that stop nodes come last."""
import base64
import contextlib
import datetime
import json
import os
import pathlib
import random
import re
import resource
import select
import signal
import socket
import time
from urllib.parse import quote, urlencode

from dashboard_rig import BOOTSTRAP, HOUR_AGO_MS, MARKUP, PEERS, address, append, ask, begin, cluster, commit, create, kcat, problems, run, run_cases, same, tell, until
from rig import finish
from wire_transact import transact

NO_LOGIN = {"X-Skiff-Token": "none"}


def read(topic, start="earliest", **query):
    return ask(f"/topics/{topic}/records?" + urlencode({"from": start, **query}), node=1)


def values(*arguments, **query):
    return [record["value"] for record in read(*arguments, **query)["records"]]


def numbers(*arguments, **query):
    return [int(value) for value in values("numbers", *arguments, **query)]


def refused(status, words, path, body=None, **more):
    error = ask(path, body, status, **more)["error"]
    assert words in error, error


def pid(node):
    return cluster.nodes[node].process.pid


def workers(node):
    found, parent = [], pid(node)
    for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            if re.search(rf"\(skiff-http\) . {parent} ", stat.read_text(errors="replace")):
                found.append(int(stat.parent.name))
    return found


# ---- lists -----------------------------------------------------------------------------------------------------------

def case_looking_at_a_new_cluster_creates_nothing():
    same(ask("/groups"), {"groups": [], "complete": True})
    refused(404, "no group 'none'", "/groups/none")
    for path, body in ("/topics/none", None), ("/topics/none/records", None), ("/topics/none/records", b"x"), ("/topics/%22%ff/records", None):
        refused(404, "no topic", path, body)
    same(ask("/topics"), {"topics": [], "complete": True})


def case_every_node_shows_the_whole_cluster():
    create("numbers", 3)
    for partition in range(3):
        append("numbers", partition, [(n * 1000, b"k%d" % (n % 10), b"%d" % n) for n in range(partition, 30, 3)])
    for node in range(3):
        until(lambda: not problems(node))
        nodes = ask("/cluster", node=node)["nodes"]
        same([(n["id"], n["state"], n["replicas"]) for n in nodes], [(i, "up", 3) for i in range(3)])
        same(sum(n["traffic"]["records_in"] for n in nodes), 30)
        topic = ask("/topics/numbers", node=node)
        same((topic["records"], topic["bytes"]), (30, sum(n["traffic"]["bytes_in"] for n in nodes)))
        same([(p["end_offset"], sorted(p["in_sync"])) for p in topic["partitions"]], [(10, [0, 1, 2])] * 3)


def case_lag_is_the_age_of_the_oldest_unread_record():
    def check(lag, written_s):
        before = time.time()
        group = ask("/groups/" + quote(MARKUP, safe=""), node=2)
        same((group["name"], group["lag"], group["topics"]), (MARKUP, lag, ["aged"]))
        assert before - 2 <= HOUR_AGO_MS / 1000 + written_s + group["lag_seconds"] <= time.time(), group

    create("aged")
    append("aged", 0, [(n * 600_000, None, b"x") for n in range(5)])
    commit(MARKUP, "aged", 1)
    commit("done", "aged", 5)
    check(4, 600)
    tell("DeleteRecords", 2, {"TimeoutMs": 9000, "Topics": [{"Name": "aged", "Partitions": [{"PartitionIndex": 0, "Offset": 3}]}]})
    check(2, 1800)
    same([(g["name"], g["lag"], g["lag_seconds"] > 0) for g in ask("/groups")["groups"]], [(MARKUP, 2, True), ("done", 0, False)])
    same([r["offset"] for r in read("aged", 0)["records"]], [3, 4])


# ---- reading ---------------------------------------------------------------------------------------------------------

def case_records_by_offset():
    same(numbers(), list(range(30)))
    same(numbers(8), list(range(24, 30)))
    same(numbers(2, to=4, partition=1), [7, 10])
    same(numbers(-4), [26, 27, 28, 29])
    same(numbers(2**63 - 1), [])
    same((numbers(8, backward=1, limit=4), read("numbers", 8, backward=1)["previous"]), ([26, 27, 28, 29], None))
    same(read("numbers", "latest")["next"], "0:10,1:10,2:10")


def case_records_by_time():
    moment = datetime.datetime.fromtimestamp(HOUR_AGO_MS / 1000 + 17, datetime.timezone(datetime.timedelta(hours=8))).isoformat()
    same(ask(f"/topics/numbers/records?from={moment}")["records"][0]["value"], "17")
    same(numbers(f"@{HOUR_AGO_MS + 14500}", to=moment), [15, 16])
    same((len(numbers("1960-01-01")), numbers("2999-01-01")), (30, []))


def case_records_by_key():
    same(numbers(key="k7"), [7, 17, 27])
    same(numbers(key="k"), [])


def case_records_by_text():
    same(numbers(search="2", **{"in": "value"}), [2, 12, *range(20, 30)])
    page = read("numbers", -5, search="k7", limit=1)
    same(([record["value"] for record in page["records"]], page["remaining"]), (["27"], 0))
    same(numbers(-5000, search="k7", to=page["previous"]), [7, 17])


def case_pages_give_each_record_once_whatever_its_time_and_size():
    chance = random.Random(1)
    create("shuffled", 3)
    for partition in 0, 1, 2, 0, 1, 2:
        append("shuffled", partition, [(chance.randrange(9), None, b"x") for _ in range(8)])
        ask(f"/topics/shuffled/records?partition={partition}", b"y" * 600_000)
    forward, backward = [read("shuffled", limit=7)], [read("shuffled", -7)]
    while forward[-1]["more"]:
        forward.append(read("shuffled", forward[-1]["next"], limit=7))
    while backward[0]["previous"]:
        backward.insert(0, read("shuffled", -7, to=backward[0]["previous"]))
    for pages in forward, backward:
        assert all(sum(len(r["value"]) for r in page["records"]) <= 1 << 20 for page in pages)
        for partition in range(3):
            same([r["offset"] for page in pages for r in page["records"] if r["partition"] == partition], list(range(18)))


def follow(topic, is_backward, **query):
    """All pages of a scan, in the order in which they were read."""
    pages = [read(topic, backward=int(is_backward), **query)]
    while pages[-1]["previous" if is_backward else "more"]:
        place = {"to": pages[-1]["previous"]} if is_backward else {"start": pages[-1]["next"]}
        pages.append(read(topic, backward=int(is_backward), **place, **query))
    return pages


def case_a_search_counts_each_record_once_in_both_directions():
    chance = random.Random(2)
    create("mixed", 3)
    for batch in range(18):  # some are larger than a partition's share of a fetch
        size = chance.choice([1, 300, 9000])
        append("mixed", batch % 3, [(chance.randrange(900), None, (b"x" if n % 7 else b"needle") + b"." * size) for n in range(40)])
    transact(PEERS, "mixed", "mixer", "abort", "commit", "open")
    for is_backward in False, True:
        pages = follow("mixed", is_backward, search="needle", limit=25)
        found = sorted((record["partition"], record["offset"]) for page in pages for record in page["records"])
        same(found, [(partition, offset) for partition in range(3) for offset in range(240) if offset % 40 % 7 == 0])
        same([sum(page[name] for page in pages) for name in ("covered_records", "covered")], [723, 725])


def case_a_search_that_ends_early_has_covered_all_partitions_alike():
    def offsets(cursor):
        return [int(pair.split(":")[1]) for pair in cursor.split(",")]

    def search(**query):
        began = time.monotonic()
        page = read("even", key="needle", **query)
        assert page["covered_records"] >= 200 or time.monotonic() - began > 4.5, f"the scan ended before its bytes or its time: {page}"
        return page

    create("even", 6)
    pathlib.Path("even").write_bytes(b"z" * (1 << 20) + b"".join(b"%d" % random.getrandbits(40) for _ in range(1500)))
    for partition in range(6):  # together more than one scan reads
        kcat("-P", "-t", "even", "-p", partition, "-z", "zstd", "-X", "message.max.bytes=2000000", "-X", "batch.num.messages=1", *["even"] * 60)
    ahead, behind = search(), search(backward=1)
    same((ahead["more"], behind["more"], ahead["warnings"], behind["warnings"]), (True, False, [], []))
    for covered in offsets(ahead["next"]), [60 - offset for offset in offsets(behind["previous"])]:
        # The bytes end a scan after about 250 records. On a busy machine the time can end it in an early round, of up to 15 for each.
        assert max(covered) <= 3 * min(covered) + (15 if sum(covered) < 200 else 0), covered
    assert "go on with 'previous'" in read("even", -60, key="needle")["warnings"][0]


def case_compressed_null_and_empty_records():
    create("packed")
    codecs = "gzip", "snappy", "lz4", "zstd"
    for codec in codecs:
        kcat("-P", "-t", "packed", "-z", codec, stdin=codec.encode() * 1000)
    append("packed", 0, [(0, b"", None), (0, None, b"")])
    assert ask("/topics/packed")["bytes"] < 3000
    same(values("packed"), [codec * 1000 for codec in codecs] + [None, ""])
    same(values("packed", key=""), [None])


def case_records_of_transactions_say_what_became_of_them():
    def states(*arguments, **query):
        return [("marker" if r.get("marker") else r["value"], r.get("transaction")) for r in read("ledger", *arguments, **query)["records"]]

    create("ledger")
    transact(PEERS, "ledger", "clerk", "abort", "commit", "abort", "open")
    append("ledger", 0, [(0, None, b"plain")])
    expected = [("abort", "aborted"), ("marker", "aborted"), ("commit", "committed"), ("marker", "committed"),
                ("abort", "aborted"), ("marker", "aborted"), ("open", "pending"), ("plain", None)]
    for start in range(-len(expected), len(expected)):
        same(states(start, markers=1), expected[start:])
    same(states(-4), [state for state in expected if state[0] != "marker"][-4:])
    transact(PEERS, "ledger", "clerk")
    same(states(6), [("open", "aborted"), ("plain", None)])


def case_a_long_search_ends_with_a_cursor_and_costs_the_node_no_memory():
    def memory_kb(node):
        return sum(map(int, re.findall(r"Rss(?:Anon|Shmem):\s*(\d+)", pathlib.Path(f"/proc/{pid(node)}/status").read_text())))

    create("huge")
    pathlib.Path("huge").write_bytes(b"z" * (30 << 20))
    kcat("-P", "-t", "huge", "-z", "zstd", "-X", "message.max.bytes=40000000", *["huge"] * 9)
    ask("/topics/huge/records?key=needle", b"found")
    before = memory_kb(1)
    page = read("huge", key="needle")
    same((page["records"], page["more"]), ([], True))
    while page["more"]:
        page = read("huge", page["next"], key="needle")
    same(page["records"][0]["value"], "found")
    same([(r["truncated"], len(r["value"])) for r in read("huge")["records"]], [(True, 1200 << 10)])
    assert memory_kb(1) - before < 1024


def case_wrong_requests_are_explained():
    for query, words in {"from=yesterday": "from must be", "from=": "from must be", "from=-1001": "up to 1000", "to=0:1,x": "to must be",
                         "limit=0": "1 to 1000", "in=all": "key, value or header", "partition=3": "0 to 2", "offset=1": "takes from, to", "key=a&key=b": "twice",
                         "name=aged": "no parameter", "a&" * 70: "too many"}.items():
        refused(400, words, "/topics/numbers/records?" + query)
    refused(405, "GET reads", "/topics/numbers", method="DELETE")
    refused(404, "/topics/NAME/records", "/web/../admin.c")


# ---- sending ---------------------------------------------------------------------------------------------------------

def case_curl_sends_a_record_that_a_kafka_client_reads():
    create("sent")
    sent = json.loads(run("curl", "-fsS", "--noproxy", "*", "-d", "a=1&你好+%41", f"http://{address(0)}/topics/sent/records?key=k&header=a:b:c&header=d:"))
    same(kcat("-C", "-t", "sent", "-c1", "-f", "%o %T %k %h %s").decode(), f"{sent['offset']} {sent['timestamp']} k a=b:c,d= a=1&你好+%41")


def case_binary_records_survive_the_round_trip():
    ask("/topics/sent/records?key=%00%01&header=h:%ff", iter([bytes(range(100)), bytes(range(100, 256))]))
    [record] = read("sent", key=b"\0\1")["records"]
    same(base64.b64decode(record["value"]["base64"]), bytes(range(256)))
    same((record["key"], record["headers"]), ({"base64": "AAE="}, [{"key": "h", "value": {"base64": "/w=="}}]))
    ask("/topics/sent/records", b"")
    same(values("sent", -1), [""])


def case_a_key_picks_the_partition_of_the_java_partitioner():
    create("keyed", 7)
    keys = ["ключ-é键x0123456"[:size] for size in range(1, 15)]
    kcat("-P", "-t", "keyed", "-K:", "-X", "partitioner=murmur2", stdin="".join(f"{key}:v\n" for key in keys).encode())
    expected = {record["key"]: record["partition"] for record in read("keyed")["records"]}
    same({key: ask("/topics/keyed/records?key=" + quote(key), b"v")["partition"] for key in keys}, expected)


def case_a_refused_record_is_not_written():
    create("strict", configs=[("cleanup.policy", "compact"), ("max.message.bytes", "1000")])
    refused(400, "key", "/topics/strict/records", b"x")
    refused(400, "NAME:VALUE", "/topics/strict/records?key=k&header=h", b"x")
    refused(413, "not written", "/topics/strict/records?key=k", b"x" * 1000)
    refused(413, "1048576 bytes", "/topics/strict/records?key=k", b"x" * (3 << 20))
    refused(400, "internal", "/topics/__consumer_offsets/records?key=k", b"x")
    begin("/topics/strict/records?key=k", b"half", headers={"Content-Length": "8"}).close()
    same(values("strict"), [])


# ---- guards ----------------------------------------------------------------------------------------------------------

def case_records_are_off_until_they_are_switched_on():
    refused(403, "admin.http.records=read", "/topics/numbers/records", node=2)
    for node in 1, 2:
        refused(403, "admin.http.records=write", "/topics/numbers/records", b"x", node=node)


def case_a_missing_thing_is_404_whatever_its_name():
    for name in "none", "not%20authorized":
        for verb in "topic/config", "group/describe", "txn/describe":
            ask(f"/commands/{verb}?name={name}", status=404)
        for verb, form in {"topic/config": "argument=retention.ms=1d", "topic/alter": "partitions=9", "topic/empty": "", "topic/delete": "",
                           "topic/undelete": "", "topic/purge": "", "group/delete": "", "group/delete-offsets": "argument=aged",
                           "group/reset": "to=0", "user/delete": "", "user/set-password": "password=x",
                           "txn/abort": "partition=0&start-offset=0"}.items():
            ask(f"/commands/{verb}?name={name}", form.encode(), 404, headers=NO_LOGIN)
    for path in "node/disks?name=9", "node/config?name=9", "cluster/connections?node=9", "group/reset?name=done&topic=none&to=0", "group/reset?name=done&topic=aged:9&to=0":
        ask("/commands/" + path, status=404)
    for path, form in {"link/pause?name=none": "", "quota/delete": "user=none", "topic/empty?name=aged": "partition=9"}.items():
        ask("/commands/" + path, form.encode(), 404, headers=NO_LOGIN)
    ask("/commands/topic/config?name=aged", b"argument=retention.ms=not+authorized", 400, headers=NO_LOGIN)


def case_settings_that_delete_records_are_refused_on_request():
    refused(409, "about 2 record(s) of topic aged", "/commands/topic/config?name=aged", b"argument=retention.ms=5m&keep-records=1", headers=NO_LOGIN)
    same(ask("/commands/topic/config?name=aged", b"argument=retention.ms=1d&keep-records=1", headers=NO_LOGIN)["output"][0]["records_to_delete"], 0)


def case_host_is_checked_but_not_for_monitoring():
    for host in "localhost", "LOCALHOST:1", "[::1]", "[::1]:80", "192.0.2.1:9644", "one.example", "two.example:443", os.uname().nodename:
        ask("/", headers={"Host": host})
    for host in "other.example", "localhost.other.example", "127.0.0.1.other.example:80", "xone.example", "":
        for path in "/", "/cluster", "/topics/numbers/records":
            refused(403, "admin.http.hosts", path, headers={"Host": host})
    for path in "/metrics", "/health", "/ready":
        ask(path, headers={"Host": "other.example", "Origin": "http://third.example"})


def case_other_sites_are_refused():
    link = {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"}
    for headers in {"Origin": "http://other.example"}, {"Origin": "null"}, {"Origin": f"http://{address(1)}"}, link:
        refused(403, "other web sites", "/topics/strict/records?key=k", b"x", headers=headers)
    refused(403, "other web sites", "/topics", headers={**link, "Sec-Fetch-Dest": "image"})
    ask("/", headers=link)
    same(ask("/topics/strict/records?key=k", b"x", headers={"Origin": f"http://{address(0)}"})["offset"], 0)


# ---- what is wrong ---------------------------------------------------------------------------------------------------

def case_a_group_that_is_far_behind():
    kcat("-P", "-t", "aged", stdin=b"x\n" * 100_000)
    until(lambda: f"Group {MARKUP} has no members, and is 100002 records behind" in problems().get("SkiffGroupLag", {}).get("text", ""))
    commit(MARKUP, "aged", 100_005)
    commit("done", "aged", 100_005)


def case_another_node_runs_out_of_files():
    soft, hard = resource.prlimit(pid(2), resource.RLIMIT_NOFILE)
    # The problem begins at 80 %, and at 87 % the node cannot be asked any more. With more connections, several fit between the two.
    crowd = [socket.create_connection(BOOTSTRAP.split(",")[2].rsplit(":", 1)) for _ in range(200)]
    try:
        run("kcat", "-L", "-b", BOOTSTRAP.split(",")[2])  # accepted after the crowd
        resource.prlimit(pid(2), resource.RLIMIT_NOFILE, (len(os.listdir(f"/proc/{pid(2)}/fd")) * 100 // 84, hard))
        assert "Node 2 has" in until(lambda: problems().get("SkiffOutOfFiles"))["text"]
    finally:
        resource.prlimit(pid(2), resource.RLIMIT_NOFILE, (soft, hard))
        for connection in crowd:
            connection.close()


def case_one_node_is_down():
    create("single", 3, replicas=1)
    create("all-three", configs=[("min.insync.replicas", "3")])
    [lost] = [p["partition"] for p in ask("/topics/single")["partitions"] if p["leader"] == 2]
    cluster.nodes[2].kill()
    until(lambda: list(problems()) == ["SkiffPartitionsOffline", "SkiffUnderMinIsr", "SkiffBrokerFenced", "SkiffUnderReplicated"])
    assert f"single-{lost}" in problems()["SkiffPartitionsOffline"]["text"]
    same(numbers(), list(range(30)))
    refused(409, "an unknown number", "/commands/topic/config?name=single", b"argument=retention.ms=1d&keep-records=1", headers=NO_LOGIN)
    refused(503, "not written", "/topics/all-three/records", b"needs acks=all")
    refused(503, "not written", f"/topics/single/records?partition={lost}", b"x")
    ask("/topics/single/records", b"x")
    page = read("single", f"{lost}:5")
    same((len(page["records"]), page["warnings"]), (1, [f"partition {lost}: it has no leader that answers"]))
    assert f"{lost}:5" in page["next"] and page["unread"] == [lost]
    for to, kept in (f"{lost}:5", "5"), ("latest", "latest"), ("@77", "@77"):
        assert f"{lost}:{kept}" in read("single", backward=1, to=to)["previous"].split(",")
        assert f"{lost}:{kept}" in read("single", to)["next"].split(",")
    same(read("single", backward=1, to=f"{lost}:0")["previous"], None)


def case_the_quorum_is_lost():
    os.kill(pid(1), signal.SIGSTOP)
    until(lambda: "connection is refused" in problems().get("SkiffNoActiveController", {}).get("text", ""))
    same([node["state"] for node in ask("/cluster")["nodes"]], ["up", "unreachable", "down"])
    assert "numbers" in [topic["name"] for topic in ask("/topics")["topics"]]
    same(ask("/groups")["complete"], False)


def case_a_worker_that_dies_costs_only_its_request():
    connection = begin("/topics/sent/records", b"x")
    os.kill(until(lambda: workers(0))[0], signal.SIGKILL)
    response = connection.getresponse()
    same(response.status, 504)
    assert b"may or may not have been written" in response.read()


def case_slow_requests_hold_up_no_monitoring_and_end_with_the_node():
    def answered():
        return select.select([connection.sock for connection in connections], [], [], 0)[0]

    connections = [begin("/topics") for _ in range(16)]  # each waits for the paused node
    stuck = until(lambda: len(found := workers(0)) == 3 and found)
    for worker in stuck:
        os.kill(worker, signal.SIGSTOP)
    until(lambda: len(answered()) >= 8)
    for path in "/metrics", "/health", "/":
        ask(path)
    refusals = [socket.recv(12) for socket in answered()]
    same(set(refusals), {b"HTTP/1.1 503"})
    assert len(refusals) <= len(connections) - len(stuck), refusals
    same(workers(0), stuck)
    os.kill(pid(1), signal.SIGCONT)
    cluster.nodes[0].stop()
    assert not any(os.path.exists(f"/proc/{worker}") for worker in stuck)
    same(re.findall(r"(?m)^(?!\[20|skiff \d).+|a worker of the console says.*", cluster.nodes[0].log()), [])  # no last words of a crash


def case_a_node_that_starts_without_the_others():
    cluster.nodes[1].kill()
    cluster.nodes[0].launch()
    until(lambda: problems()["SkiffNoActiveController"]["text"].count("connection is refused") == 2)
    refused(503, "no broker", "/topics")


run_cases(globals())
finish()
