#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Which files and addresses a link may use, and what the audit log says of them."""

import os

from cluster import Cluster
from cluster_requests import batch
from rig import check, eventually, finish, jaas, matches, properties, read, reserve_port, same, tool

HERE = os.getcwd()
LOGIN = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas("Plain", username="u", password="pw")}
USERS = {"sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": jaas("Plain", user_u="pw")}
east = Cluster("east", settings=USERS, protocols={"SASL": "SASL_PLAINTEXT"}).start()
SOURCE = east.nodes[0].address("SASL")
LIMITS = {"link.allowed.paths": f"/nowhere, {HERE}/links/", "link.allowed.addresses": f"*.example:9092,127.0.0.*:{SOURCE.split(':')[1]}"}
west = Cluster("west", settings={**LIMITS, "audit.log.file": f"{HERE}/audit.log"}).start()
node = west.nodes[0]
for folder in ("links", "links-other"):
    os.mkdir(folder)
GOOD, OUTSIDE = properties("links/east", LOGIN), properties("links-other/east", LOGIN)
east.create("orders")
east.write("orders", batch("a"))


def dry_run(path: str, source: str = SOURCE) -> str:
    return str(west.link(f"create old --dry-run --topic orders --source {source} --source-config {path}"))


def audited(**fields: object) -> int:
    return sum(line["event"] == "link" and fields.items() <= line.items() for line in node.audit())


def check_paths() -> None:
    for path in (OUTSIDE, f"{HERE}/links/../links-other/east"):
        matches("a file outside the folders is refused", "^1: .*not allowed by link.allowed.paths in the config of broker 0", dry_run(path))
        check("and audited", audited(allowed=False, file=path, source=SOURCE, principal="User:ANONYMOUS"))
    os.symlink(OUTSIDE, "links/out")
    matches("so is a symbolic link that leads out", "^1: .*no such file below link.allowed.paths", dry_run(f"{HERE}/links/out"))
    check("and audited", audited(allowed=False, file=f"{HERE}/links/out"))
    os.symlink("east", "links/in")
    matches("one that stays inside is followed", "^0: .*dry run", dry_run(f"{HERE}/links/in"))
    check("the audit log has the dry run", audited(allowed=True, file=f"{HERE}/links/in", source=SOURCE, principal="User:ANONYMOUS"))


def check_pipes() -> None:
    pipe = f"{HERE}/links/a-pipe"
    os.mkfifo(pipe)
    matches("a pipe is refused", "^1: .*not a regular file", dry_run(pipe))
    provider = {"config.providers": "f", "config.providers.f.class": "org.apache.kafka.common.config.provider.FileConfigProvider"}
    keytab = f'com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="{pipe}" principal="u@TEST";'
    token = {"sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": "file://" + pipe.replace("-", "%2D")}
    for name, settings in {
        "provider": {**provider, "sasl.jaas.config": f"${{f:{pipe}:entry}}"},
        "certificate": {"security.protocol": "SSL", "ssl.certificate.location": pipe},
        "keytab": {"sasl.mechanism": "GSSAPI", "sasl.kerberos.service.name": "kafka", "sasl.jaas.config": keytab},
        "token": token,
    }.items():
        matches(f"also as the file's {name}", "^1: .*not a regular file", dry_run(properties("links/" + name, LOGIN | settings)))


def check_addresses() -> None:
    other = f"127.0.0.1:{reserve_port()}"
    matches("another address is refused", f"^1: .*{other} is not allowed by link.allowed.addresses", dry_run(GOOD, other))
    check("and audited", audited(allowed=False, source=other, file=GOOD))


def check_link() -> None:
    matches("a link within the limits is created", "^0: ", west.link(f"create old --topic orders --source {SOURCE} --source-config {GOOD}"))
    check("and copies", west.has_copy_of(east, "orders"))
    matches("a producer is told why the copy refuses it", "read-only while a link", tool("produce", "orders", "x", "-b", west.address)[1])
    same("its own connections are audited once", 1, audited(allowed=True, principal="Node:0", link="old", source=SOURCE, file=GOOD))
    words = f"created link old: --source {SOURCE} --source-config {GOOD} --topic orders"
    check("its creation is audited with its options", any(words in line.get("change", "") for line in node.audit()))
    node.stop()
    node.settings["link.allowed.addresses"] = "localhost:*"
    west.start()
    west.reaches("a new limit also stops a link that exists", "old", "is not allowed by link.allowed.addresses")
    check("which is audited", eventually(lambda: audited(allowed=False, link="old")))


def check_doctor() -> None:
    def report(cluster: Cluster) -> str:
        return str(tool("doctor", "-b", cluster.address)[1])

    check("the doctor has nothing against a link with limits", "link.allowed.paths and" not in report(west))
    node.stop()
    node.settings["link.allowed.paths"] = ""
    west.start()
    matches("and warns of an empty one", r"warning +node 0, links: .* any client file to link.allowed.addresses\n +cure", report(west))


DUMPED = f"/proc/{node.process.pid}/coredump_filter"
same("a node without secrets keeps its core dumps", read("/proc/self/coredump_filter"), read(DUMPED))
check_paths()
same("once it has read a link's file, a crash would dump no memory", "00000000\n", read(DUMPED))
check_pipes()
check_addresses()
check_link()
check_doctor()
for name, value in (("link.allowed.paths", "links"), ("link.allowed.addresses", "kafka1")):
    matches(f"a wrong {name} is reported", f"{name}: '{value}'", tool("server", "--check-config", node.config(**{name: value}))[1])
east.stop()
west.stop()
finish()
