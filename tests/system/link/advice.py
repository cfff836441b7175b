#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""What a link says about itself, and each piece of its advice, typed as it is printed."""

import re
import shlex

import wire_cases
from cluster import Cluster
from cluster_requests import Transaction, batch
from rig import AUTHORIZER, check, eventually, finish, matches, reserve_port, same, tool

SECURE = {**AUTHORIZER, "super.users": "User:ANONYMOUS"}
east = Cluster("east", settings={**SECURE, "message.max.bytes": 9999999}).start()
west = Cluster("west", settings=SECURE).start()


def type_advice(text: str, pattern: str) -> str:
    """Runs the first command in the text that has the pattern. A person would be asked to confirm what may lose records."""
    commands = [command for command in re.findall(r"`skiff ([^`]*)`", text) if re.search(pattern, command)]
    assert commands, f"no advice with {pattern} in: {text}"
    words = shlex.split(commands[0])
    asks = {"delete", "failover", "resync", "follow"} & set(words)
    status, output = tool(*words, "--bootstrap-server", west.address, *(["--yes"] if asks else []))
    check(f"`{commands[0]}` works", status == 0, output)
    return output


def status_with(name: str, text: str) -> str:
    west.reaches(f"the status has: {text}", name, text)
    return west.link("status " + name)


def settings_of(topic: str) -> str:
    return west.run("topics", "--describe", "--topic", topic).splitlines()[0] + ","


def topics(prefix: str) -> list[str]:
    return [name for name in west.run("topics", "--list").split() if name.startswith(prefix)]


def create(*names: str) -> None:
    for name in names:
        east.create(name)
        east.write(name, batch("a", "b"))


def case_creating() -> None:
    create("c.orders")
    words = f"create c --source {east.address} --topic c.*"
    closed = west.link(f"create c --source 127.0.0.1:{reserve_port()} --topic *")
    matches("a closed port is not blamed on the login", "^1: (?!.*source-config).*does not answer", closed)
    controller = west.link(f"create c --source {east.nodes[0].address('CONTROLLER')} --topic *")
    matches("a controller's port is recognized", "^1: .*controller's port", controller)
    west.create("c.orders", "cleanup.policy=compact")
    planned = west.link(words + " --dry-run")
    matches("a dry run has the bytes", r"c.orders +1 +2 +[1-9]\d* ?B.*disks here have", planned)
    matches("a setting that was made here", "cleanup.policy is delete at the source, and was set to compact here", planned)
    matches("and a default of the source", "max.message.bytes is 9999999 at the source, and will be 1048588 here", planned)
    matches("which --config keeps", "^0: (?!.*will be)", west.link(words + " --dry-run --config max.message.bytes=9999999"))
    west.write("c.orders", batch("own", key=b"k"))
    type_advice(west.link(words), "topic delete")
    west.create_link("c", east, "--topic c.*")
    status_with("c", "max.message.bytes=1048588 here, and 9999999 at the source")
    second = west.link(words.replace("create c", "create second"))
    matches("a second link hears of the first", "^1: .*link c copies topic c.orders already", second)
    matches("and can leave the topic out", "^0: ", west.link(words.replace("create c", "create second") + " " + second.split("`")[1]))
    west.link("delete second")
    type_advice(west.link("delete c"), "--with-copies")
    same("a link is removed with its copies", ([], ""), (topics("c."), west.run("link", "list", "--json")))


def case_settings() -> None:
    east.create("s.ledger", "retention.ms=-1", "flush.policy=fsync")
    west.create_link("s", east, "--topic s.*")
    east.run("topic", "alter", "s.ledger", "cleanup.policy=compact", "disk.priority=expendable", "--unset", "flush.policy", "--yes")
    shown = status_with("s", "s.ledger keeps more than the source")
    assert eventually(lambda: "cleanup.policy=," in settings_of("s.ledger"))
    matches("nothing that deletes follows", "^(?!.*=compact)(?!.*expendable).*flush.policy=fsync", settings_of("s.ledger"))
    type_advice(shown, "topic alter")
    check("the note goes", eventually(lambda: "keeps more" not in west.link("status s")))
    east.run("topic", "alter", "s.ledger", "--unset", "disk.priority", "--yes")
    check("and the setting follows again", eventually(lambda: "expendable" not in settings_of("s.ledger")))
    west.link("pause s --topic s.ledger")
    west.link("alter s --add-config delete.retention.ms=777")
    check("--config reaches a paused topic", eventually(lambda: "delete.retention.ms=777" in settings_of("s.ledger")))
    west.link("delete s --with-copies --yes")


def case_lists() -> None:
    create("l.orders", "l.private", "l.scratch", "l.tmp.1")
    for group in ("billing", "monitor"):
        east.commit(group, "l.orders", 1)
    west.create_link("l", east, "--topic l.* --exclude-topic l.private --exclude-group monitor --follow-start --config segment.ms=5000")
    check("a group follows", eventually(lambda: west.committed("billing", "l.orders")[0] == 1))
    same("an excluded one does not", -1, west.committed("monitor", "l.orders")[0])
    altered = west.link("alter l --add-excluded-topic l.x --no-follow-start --remove-config segment.ms --remove-excluded-group monitor")
    matches("alter says what it changed", "removed --follow-start.*removed --config segment.ms=5000.*added --exclude-topic l.x", altered)
    options = west.status("l")["options"]
    same("lists are edited", (["l.private", "l.x"], {}, False), (options["excluded_topics"], options["configs"], options["follow_start"]))
    status_with("l", "--topic 'l.*' --exclude-topic l.private --exclude-topic l.x --group '*'")
    type_advice(west.link("alter l --remove-group none"), "link status")
    type_advice(west.link("alter l --add-topic l.x"), "remove-excluded")

    refusal = west.link("alter l --add-excluded-topic l.scratch")
    matches("a linked topic is not just excluded", "^1: .*nothing was changed", refusal)
    type_advice(refusal, "failover")
    west.run("topics", "--delete", "--topic", "l.scratch")
    type_advice(status_with("l", "l.scratch is not copied: its link has ended"), "add-topic")
    check("a name is copied again", west.has_copy_of(east, "l.scratch"))
    type_advice(west.link("alter l --add-excluded-topic l.scratch"), "--with-copies")

    released = west.link("alter l --exclude-topic l.private --exclude-topic l.scratch --exclude-topic l.orders")
    matches("--exclude-topic works as released, and says what it cannot do", "^0: .*warning: topic l.orders is still copied", released)
    type_advice(released, "--with-copies")

    west.link("failover l --topic l.tmp.*")
    create("l.tmp.2")
    type_advice(west.link("alter l --add-topic l.tmp.2"), "add-topic")
    check("so is a pattern", west.has_copy_of(east, "l.tmp.2"))

    for name in ("l.taken", "l.mine"):
        west.create(name)
    create("l.taken", "l.mine")
    status_with("l", "l.taken is not copied: another topic of that name exists here")
    shown = status_with("l", "l.mine is not copied")
    matches("such a standby is not healthy", "\nnot healthy", shown)
    type_advice(shown, "topic delete l.taken")
    type_advice(shown, "add-excluded-topic l.mine")
    check("the advice on a name in use works", west.has_copy_of(east, "l.taken"))
    check("and its notes go", eventually(lambda: "is not copied" not in west.link("status l")))
    same("the excluded topics have stayed away", [], topics("l.private") + topics("l.scratch"))
    west.link("delete l --with-copies --yes")
    same("topics of this cluster's own stay", ["l.mine", "l.tmp.1"], topics("l."))


def case_health() -> None:
    def metric(name: str) -> float:
        return float(re.search(rf'skiff_link_{name}\{{link="h"\}} (\S+)', west.http("/metrics"))[1])

    create("h.orders", "h.scratch")
    east.commit("shipping", "h.orders", 1)
    west.create_link("h", east, "--topic h.*")
    leave, unfinished = east.join("shipping"), Transaction(east, "open", "h.orders")
    status_with("h", "consumers of group shipping")
    shown = status_with("h", "open transaction in h.orders")
    matches("its clients leave it healthy", r"^[^\n]*\nhealthy: a failover would lose at most the last \d\.\d s(?!.*blocked)", shown)
    matches("also in the list", r"\d\.\ds +healthy", west.run("link", "list"))
    check("and in JSON", west.status("h")["health"] == "healthy" and west.status("h")["failover_loss_ms"] < 10000)
    unfinished.end(True)
    leave()
    east.ask("DeleteTopics", 3, wire_cases.delete(None, 3, "h.scratch"))
    shown = status_with("h", "\nhealthy, apart from 1 topic")
    status_with("h", "ready for a promotion")
    check("a deleted topic raises no alert", metric("stuck_partitions") == 0 and metric("lag_seconds") < 3, west.http("/metrics"))
    same("nor does another view report it", ("copying", False), (west.status("h")["state"], "is stuck" in west.http("/cluster")))
    create("h.scratch")
    status_with("h", "\nnot healthy")
    same("one that is made again is not copied, so it does", 1, metric("stuck_partitions"))
    type_advice(shown, "topic delete h.scratch")
    assert west.has_copy_of(east, "h.scratch")
    status_with("h", "\nhealthy: ")
    west.link("pause h")
    type_advice(status_with("h", "not healthy"), "resume")
    status_with("h", "\nhealthy: ")
    west.link("delete h --with-copies --yes")


def case_groups() -> None:
    create("g.orders")
    east.commit("start over", "g.orders", 2)
    west.create_link("g", east, "--topic g.*")
    west.await_copy("g", east, "g.orders")
    east.run("consumer-groups", "--delete", "--group", "start over")
    refusal = west.link("promote g")
    matches("a group that the source has deleted would skip", "^1: .*lost: group start over has no offset.*skips 2", refusal)
    type_advice(refusal, "delete-offsets")
    west.promote("g")
    west.link("delete g")


def case_acls() -> None:
    def edit(verb: str, permission: str, user: str, operation: str) -> None:
        east.run("acls", verb, "--force", f"--{permission}-principal", "User:" + user, "--operation", operation, "--topic", "a.orders")

    def denials() -> list[tuple[str, str]]:
        return sorted(re.findall(r"User:(\w+), host=\*, operation=(WRITE|READ|ALL), permissionType=DENY", west.run("acls", "--list")))

    create("a.orders")
    edit("--add", "allow", "*", "All")
    edit("--add", "deny", "guest", "Write")
    west.create_link("a", east, "--topic a.* --acls")
    check("a Deny from before the link is copied", eventually(lambda: denials() == [("guest", "WRITE")]))
    edit("--remove", "allow", "*", "All")
    shown = status_with("a", "no longer allows User:* All")
    type_advice(shown, "allow-principal")
    edit("--add", "allow", "*", "All")
    edit("--add", "allow", "last", "Read")
    check("a removed Allow can be given back", eventually(lambda: "no longer allows" not in west.link("status a")))
    assert eventually(lambda: "User:last" in west.run("acls", "--list"))  # the link has seen the Allow again
    edit("--add", "deny", "shop", "Write")
    edit("--add", "deny", "thief", "All")
    shown = status_with("a", "now denies User:thief All")
    check("a new one stops only readers", eventually(lambda: denials() == [("guest", "WRITE"), ("thief", "READ")]))
    type_advice(shown, "User:thief")
    check("unless the operator wants it", eventually(lambda: denials() == [("guest", "WRITE"), ("thief", "ALL")]))
    west.promote("a")
    same("the stopped producer may write after the promotion", [("guest", "WRITE"), ("thief", "ALL")], denials())
    west.link("delete a")


for case in (case_creating, case_settings, case_lists, case_health, case_groups, case_acls):
    case()
east.stop()
west.stop()
finish()
