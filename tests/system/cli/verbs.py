#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The verbs of topic, group, acl, user, quota, txn, node and cluster on one secured node; prompts and progress on a terminal."""
import os
import subprocess
import sys
import threading
from pathlib import Path

from node_process import Node
from rig import AUTHORIZER, TOOL, check, eventually, finish, jaas, matches, properties, require_features, reserve_port, same, write
from typed import column, objects, on_terminal, run, says
from wire_peer import Peer

require_features("pseudo-terminals")
os.environ["XDG_CONFIG_HOME"] = os.path.abspath("config")
os.environ["SKIFF_PROFILE"] = "admin"
DISKS = [os.path.abspath(name) for name in ("disk1", "disk2")]
node = Node("node", {"PLAINTEXT": "PLAINTEXT", "SASL": "SASL_PLAINTEXT"},
            {**AUTHORIZER, "super.users": "User:ANONYMOUS", "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
             "log.dirs": ",".join(DISKS), "admin.http.listener": f"127.0.0.1:{reserve_port()}"}).start()
ADDRESS = node.address("PLAINTEXT")
run(f"profile set admin -b {ADDRESS}")


def produce(topic, count, size=1):
    run(f"console-producer --topic {topic}", ("x" * size + "\n") * count)


def offsets(topic):
    return [(each["start_offset"], each["end_offset"]) for each in objects(f"topic describe {topic}")[0]["partitions"]]


def completed(*words):
    return run("completion candidates skiff " + " ".join(f"'{word}'" for word in words)).stdout.split()


def test_topics():
    says("topic create orders.eu orders-eu -p 2 retention.ms=2d segment.bytes=16MB", 0, "Created topic orders-eu")
    says("topic create orders.eu", 1, "already exists")
    says("topic create orders.eu --if-not-exists", 0, "exists already")
    says("topic create x retentoin.ms=1", 1, r"did you mean retention.ms\?")
    same("Kafka's tool sees the settings as numbers", {"retention.ms": "172800000", "segment.bytes": "16777216"},
         objects("configs --describe --topic orders.eu")[0]["configs"])
    says("topic config orders.eu retention.ms", 0, r"topic +172800000 \(2d\)")
    says("topic config orders.eu --unset retentoin.ms", 1, "did you mean retention.ms")
    says("topic alter orders.eu -p 1 retention.ms=1", 1, "cannot shrink; nothing was changed")
    says("topic alter orders.eu --unset retention.ms retention.bytes=1GB -p 3", 0, "retention.ms is unset.*3 partitions")
    says("topic add-partitions orders.eu 2", 0, "5 partitions")
    same("the changes are made", [("retention.bytes", "1073741824"), ("segment.bytes", "16777216")],
         [each[:2] for each in column("topic config orders.eu", "setting", "value", "source") if each[2] == "topic"])
    run("topic create logs")
    produce("logs", 100)
    same("the largest topic comes first", [("logs", 1), ("orders-eu", 2), ("orders.eu", 5)],
         column("topic list --sort size", "topic", "partition_count"))
    same("a pattern narrows the list", ["orders.eu"], column("topic list '*.eu'", "topic"))
    same("topics are completed", ["logs"], completed("topic", "describe", "--all", "l"))
    same("so are nodes", ["1"], completed("node", "config", ""))


def test_destroying():
    cluster = objects("cluster info")[0]["cluster_id"]
    says("topic empty logs", 1, f"Cluster {cluster}.*profile admin.*100 record.*add --yes")
    says("topic empty logs --before-offset 101 -y", 1, "ends at offset 100")
    says("topic empty logs --before 1h -y", 0, "")
    same("none of that has deleted a record", [(0, 100)], offsets("logs"))
    says("topic empty logs --before-offset 40 -y", 0, "logs +0 +40 +100")
    matches("records that arrive during the prompt stay", "^status 0.*60 record",
            on_terminal("topic empty logs", (r"\[y/N\]", lambda: produce("logs", 5)), (r"\[y/N\]", "y")))
    same("and the others are gone", [(100, 105)], offsets("logs"))
    says("topic delete orders.eu order -y", 1, "there is no topic order,")
    for answer in ("", "n", "yes please"):
        matches(f"the answer '{answer}' deletes nothing", rf"^status 1.*{cluster}.*orders.eu \(5 partition.*nothing was changed",
                on_terminal("topic delete orders.eu", (r"\[y/N\]", answer)))
    matches("yes does", "^status 0.*Deleted topic", on_terminal("topic delete orders.eu", (r"\[y/N\]", "Yes")))
    same("a name is no pattern", ["logs", "orders-eu"], column("topic list", "topic"))
    says("topic undelete orders.eu --json", 0, '"undeleted"')
    same("--match is one", ["orders-eu", "orders.eu"], column("topic delete --match 'orders?eu' -y", "topic"))
    matches("the removal of a node names deleted topics before it asks", r"^status 1.*no longer be undeleted: [^\n]*orders.eu.*\[y/N\]",
            on_terminal("node remove 1", (r"\[y/N\]", "n")))
    matches("the removal of a vote asks on a terminal", "^status 1.*take the vote", on_terminal("quorum remove 7", (r"\[y/N\]", "n")))
    says("quorum remove 7", 1, "add --yes")
    says("quorum remove 7 --yes", 0, "needs 1 of 1")


def test_nodes():
    source = next(disk for disk in DISKS if os.path.isdir(disk + "/logs-0"))
    target = next(disk for disk in DISKS if disk != source)
    says("topic move logs --node 1 --dir /nowhere", 1, "has only")
    says(f"topic move logs --node 1 --dir {target}/ --throttle 10MB", 0, "in place")
    check("the replica is on the other disk", os.path.isdir(target + "/logs-0"))
    same("the throttle is lifted", {}, objects("configs --describe --broker 1")[0]["configs"])
    says(f"node config 1 cordoned.log.dirs={source}", 0, "node 1: cordoned")
    same("the disks are listed", {(source, "cordoned"), (target, "online")}, set(column("node disks", "dir", "state")))
    says("node config 1 num.io.thredas=3", 1, "did you mean num.io.threads")
    says("cluster config log.retention.ms=3d", 0, "259200000")
    same("a topic follows the cluster", [("259200000", "cluster")], column("topic config logs retention.ms", "value", "source"))
    says("node ready 1", 0, "ready\nThe active controller is node 1")
    says(f"node ready 1 --http 127.0.0.1:{reserve_port()}", 1, "no response from http://127.0.0.1")
    same("a metric has its value", [0], column("node metrics 1 skiff_under_replicated_partitions", "value"))
    says("cluster wait --node 1 --timeout 1m", 0, "in sync")
    says("cluster wait --node 2 --timeout 0", 1, "node 2 has not joined")


def trend_while(work, wanted):
    stop = threading.Event()
    worker = threading.Thread(target=lambda: all(work() is None and not stop.wait(0.1) for _ in range(2000)))
    worker.start()
    found = eventually(lambda: next((each for each in objects("group describe billing") if each["trend"] == wanted), None))
    stop.set()
    worker.join()
    check(f"the lag is found {wanted}", found)
    return found


def test_consumer_groups():
    run("topic create orders")
    produce("orders", 20000)
    run("topic create halves -p 2")
    run("group reset half --topic halves:0 --to end -y")
    same("an empty partition needs no offset", ["caught-up"], column("group describe half", "verdict"))
    run("produce halves -p 1 unread")
    same("a group that has not begun a partition has not caught up", [None], column("group describe half", "verdict"))
    says("group describe half", 0, "no offset in 1 more partition")
    says("group reset half --to earliest --dry-run", 0, "1 partition.s. of halves .*add --topic halves")
    says("group reset half --topic halves --to latest", 1, "not counting 1 partition")
    for growth in "add-partitions __consumer_offsets 1", "alter __consumer_offsets -p 99", "apply __consumer_offsets -p 99":
        says(f"topic {growth}", 1, "must keep its number of partitions")
    says("topics --alter --topic __consumer_offsets --partitions 99", 1, "coordinators find their state by that number")
    says("topic delete --match '__*'", 1, "no topic matches")
    run("group delete half -y")
    run("topic delete halves -y")
    says("group reset billing --to 10", 1, "has no offsets: name its topics")
    says("group reset billing --topic orders --to 10 -y", 0, "orders +0 +- +10")
    says("group reset billing --to latest", 1, "skips 19990 record.*add --yes")
    says("group reset billing --to tomorrow", 2, "--to takes")
    same("a time ago is a target", [(10, 0)], column("group reset billing --to 1h --dry-run", "offset", "new_offset"))
    write("plan.csv", run("group reset billing --shift-by 5 --export").stdout)
    says("group reset billing --from-file plan.csv -y", 0, "Reset group billing")
    same("Kafka's tool sees the offset", [15], column("consumer-groups --describe --group billing", "current_offset"))
    same("the list has the lag", [("billing", 19985)], column("group list --topic orders", "group", "lag"))
    says("group describe biling", 1, r"did you mean billing\?")
    found = trend_while(lambda: run("group reset billing --shift-by 10 -y") and None, "shrinking")
    check("with the time until it is gone", found and found["gone_in_ms"] > 1000, found)
    trend_while(lambda: produce("orders", 10), "growing")
    says("group delete-offsets billing logs -y", 1, "no such offsets")
    says("group delete-offsets billing orders -y", 0, "deleted")
    same("then it reads no topic", [], column("group list --topic orders", "group"))


def test_members():
    """The classic consumer hangs in its first records, because nobody reads its output. The other member only sends heartbeats."""
    member = subprocess.Popen([TOOL, "console-consumer", "--topic", "orders", "--group", "classic", "--command-property",
                               "enable.auto.commit=false"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    peer = Peer(ADDRESS)
    beat = {"GroupId": "consumer", "MemberId": "m", "RebalanceTimeoutMs": 300000, "SubscribedTopicNames": ["orders"], "TopicPartitions": []}
    peer.insist("ConsumerGroupHeartbeat", 1, {**beat, "MemberEpoch": 0})
    for kind in ("classic", "consumer"):
        eventually(lambda name=kind: "orders:0" in run(f"group describe {name} --window 0").stdout)
        says(f"group describe {kind} --window 0", 0, f"{kind} group.*a member joined.*Lag: 2.*no offset yet")
        says(f"group reset {kind} --topic orders --to end -y", 1, "only while it has none")
        says(f"group delete {kind} -y", 1, "has members")
    member.kill()
    member.wait()

    def leaves_and_joins():
        for epoch in (-1, 0):
            peer.insist("ConsumerGroupHeartbeat", 1, {**beat, "MemberEpoch": epoch})
        return objects("group describe consumer --window 0")[0]["rebalance_problem"]

    matches("a group that keeps rebalancing is told why", "a member left.*max.poll.interval.ms", eventually(leaves_and_joins) or "")


def test_share_and_streams_groups():
    says("group reset workers --share --topic logs --to earliest -y", 0, "logs +0 +- +100")
    says("group reset workers --shift-by 2 -y", 0, "logs +0 +100 +102")
    same("a share group has a lag", [("share", 3)], column("group describe workers --window 0", "type", "lag"))
    says("group config workers share.record.lock.duration.ms=20s", 0, "20000")
    says("group delete-offsets workers logs:0 -y", 1, "whole topics")
    says("group delete-offsets workers logs -y", 0, "deleted")
    run("topic create words names")
    member = [sys.executable, Path(__file__).parents[2] / "support/streams_member.py", ADDRESS]
    subprocess.run([*member, "settle", "a"], check=True, capture_output=True)
    same("a streams group shows its tasks", ["0_0", "1_0"], objects("group describe counting --window 0")[0]["members"][0]["tasks"])
    subprocess.run([*member, "leave", "a"], check=True)
    says("group reset counting --topic words --to start -y", 0, "Reset group")
    same("both kinds are listed", [("counting", "streams"), ("workers", "share")],
         column("group list --type share,streams", "group", "type"))
    says("group delete workers counting -y", 0, "Deleted group counting.*Deleted group workers")
    same("and deleted", [], column("group list --type share,streams", "group"))


def as_alice(password, mechanism="SCRAM-SHA-512"):
    properties("alice.properties", {"bootstrap.servers": node.address("SASL"), "security.protocol": "SASL_PLAINTEXT",
                                    "sasl.mechanism": mechanism, "sasl.jaas.config": jaas("Scram", username="alice", password=password)})
    return "-c alice.properties"


def test_users_and_acls():
    says("user create alice", 1, "password is empty")
    says("user create alice --mechanism SCRAM-SHA-256 --mechanism SCRAM-SHA-512", 0, "Created user alice", "\ufeffa,b=c\r\n")
    says("user create alice", 1, "exists already", "other\n")
    says(f"topic list {as_alice('a,b=c')}", 0, "no topic that you may see")
    screen = on_terminal("user set-password alice", ("Password: ", "sesame"), ("Again: ", "sesame"))
    check("a typed password is not shown", screen.startswith("status 0") and "sesame" not in screen, screen)
    says(f"topic list {as_alice('a,b=c', 'SCRAM-SHA-256')}", 1, "")
    alice = as_alice("sesame", "SCRAM-SHA-256")
    for denial in "user:eve --topic t", "'User: eve' --topic t", "eve --topic t --host 10.0.0.0/8", "eve --topic a,b":
        says(f"acl add --deny --operation Read {denial}", 2, "would deny nothing")
    for user in "system:serviceaccount:shop:billing", "'app-*'":
        says(f"acl add --deny --operation Read {user} --topic t", 2, "would deny nothing")
    says("acl add --deny --operation Read eve --topic '*' --prefix", 2, "would deny nothing")
    says("acl add alice --topic orders", 2, "say what for")
    says("acl add alice --producer --topic orders --group g", 2, "needs no permission on a Group")
    says("acl add alice --consumer --topic 'ord*'", 2, "write ord with --prefix")
    says("acl add alice --consumer --topic ord --group bill --prefix", 0, "User:alice +allow +Read +Topic +ord +prefix")
    says("acl add alice bob --deny --operation Write,Delete --topic orders", 0, "User:bob +deny +Delete")
    same("Kafka's tool lists the same", sorted(map(str, objects("acls --list"))), sorted(map(str, objects("acl list"))))
    same("a topic's list has the prefixes that cover it", {"ord", "orders"}, set(column("acl list --topic orders", "name")))
    same("a size that the user may not see is unknown", [("orders", None)], column(f"topic list {alice}", "topic", "bytes"))
    says(f"topic describe orders {alice}", 0, "size unknown.*settings are not shown.*PARTITION")
    says(f"topic delete orders -y {alice}", 1, "uthoriz")
    says(f"cluster wait {alice}", 1, "may not Describe")
    says("acl remove --topic ord -y", 1, "needs --prefix")
    says("acl remove bob", 1, "2 ACL.*2 deny.*add --yes")
    says("acl remove alice --allow -y", 0, "Removed 3")
    same("the others stay", ["DENY"] * 4, column("acl list", "permission"))


def test_quotas():
    says("quota set --user User:eve producer_byte_rate=1MB", 0, "without User:")
    run("quota delete --user User:eve -y")
    says("quota set producer_byte_rate=1MB", 2, "say whose")
    says("quota set --user '' producer_byte_rate=1MB", 2, "is empty")
    says("quota set --user alice producer_byte_rate=1MB request_percentage=50", 0, "1048576")
    says("quota set --user alice --default-client-id consumer_byte_rate=2KB", 0, "2048")
    says("quota list --user alice", 0, r"alice +\(default\) +- +consumer_byte_rate +2048")
    says("quota delete --user alice request_percentage -y", 0, "is removed")
    user = objects("user describe alice")[0]
    same("a user has credentials, ACLs and quotas", (2, 2, [{"consumer_byte_rate": "2048"}, {"producer_byte_rate": "1048576"}]),
         (len(user["mechanisms"]), len(user["acls"]), sorted((each["configs"] for each in user["quotas"]), key=str)))
    says("user delete alice -y", 0, "Deleted user alice")
    same("no user is left", [], objects("user list"))


def test_transactions():
    producer = subprocess.Popen([TOOL, *"producer-perf-test --topic logs --num-records 100000 --record-size 1 --throughput 10".split(),
                                 *"--transactional-id bank --transaction-duration-ms 10m --command-property".split(),
                                 "transaction.timeout.ms=900000"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    check("the transaction is open", eventually(lambda: 105 in column("txn producers logs -p 0", "start_offset")))
    producer.kill()
    producer.wait()
    says("txn describe bank", 0, "bank.*Ongoing +15m")
    same("it does not hang", [], objects("txn hanging --silent-for 0"))
    says("txn abort logs -p 0 --start-offset 105 -y", 1, "skiff txn terminate bank")
    says("txn terminate bank", 1, "fence the producer.*add --yes")
    says("txn terminate bank -y", 0, "Fenced")
    check("it is over", eventually(lambda: column("txn list", "state") != ["Ongoing"]))


def test_backup():
    """A quota holds the copy up until the progress was seen."""
    def lift():
        run("quota delete --client-id skiff -y")

    run("topic create bulk")
    produce("bulk", 300, 50000)
    run("quota set --client-id skiff consumer_byte_rate=600KB")
    matches("a backup shows progress on a terminal", r"^status 0.*saving bulk \(1/1\): \d+ of 300 .*saved bulk",
            on_terminal("backup copy --topic bulk", ("of 300", lift)))
    run("topic delete bulk -y")
    done = objects("restore copy")
    same("a restore reports in JSON", (["opened", "checked", "restored", "done"], 300),
         ([each["event"] for each in done], done[2]["records"]))


for test in (test_topics, test_destroying, test_nodes, test_consumer_groups, test_members, test_share_and_streams_groups,
             test_users_and_acls, test_quotas, test_transactions, test_backup):
    test()
node.stop()
finish()
