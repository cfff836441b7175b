#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The scope of a link's ACLs and quotas, their withdrawal, and the audit log's lines for what nodes change by themselves."""

import os
import re

from cluster import Cluster
from rig import AUTHORIZER, check, eventually, finish, matches, same, write

SETTINGS = {**AUTHORIZER, "super.users": "User:ANONYMOUS"}
east = Cluster("east", settings=SETTINGS).start()
west = Cluster("west", settings={**SETTINGS, "audit.log.file": os.path.abspath("audit.log"), "log.segment.delete.delay.ms": 1}).start()


def edit(cluster: Cluster, verb: str, *acls: str) -> None:
    """An ACL is written as "allow USER TYPE NAME", where a name like "a*" is a prefix. All are about Describe."""
    for permission, user, kind, name in map(str.split, acls):
        is_prefix = name.endswith("*") and name != "*"
        resource = [f"--{kind}", name[:-1], "--resource-pattern-type", "prefixed"] if is_prefix else [f"--{kind}", name]
        cluster.run("acls", verb, "--force", f"--{permission}-principal", f"User:{user}", "--operation", "Describe", *resource)


def acls_of(cluster: Cluster) -> set[str]:
    found = set()
    for part in cluster.run("acls", "--list").split("Current ACLs")[1:]:
        ((kind, name, pattern),) = re.findall(r"resourceType=(\w+), name=(.*?), patternType=(\w+)", part)
        resource = f"{kind.lower().replace('_', '-')} {name}{'*' if pattern == 'PREFIXED' else ''}"
        found |= {f"{how.lower()} {user} {resource}" for user, how in re.findall(r"principal=User:(\w+).*permissionType=(\w+)", part)}
    return found


def becomes(name: str, expected: set[str], cluster: Cluster = west) -> None:
    eventually(lambda: acls_of(cluster) == expected)
    same(name, sorted(expected), sorted(acls_of(cluster)))


def is_audited(pattern: str, principal: str = "Node:0") -> bool:
    changes = (line for line in west.nodes[0].audit() if line["event"] == "change" and line["principal"] == principal)
    return any(re.search(pattern, line["change"]) for line in changes)


for topic in ("orders", "shop.carts", "private"):
    east.create(topic)
west.create("payroll")
OWN = {"allow old topic orders", "allow local topic payroll"}
edit(west, "--add", *OWN)
edit(east, "--add", "allow eve topic *", "allow old topic orders", "allow ann topic p*", "allow ann topic shop.c*", "deny bob topic s*")
edit(east, "--add", "allow eve group *", "allow ann group a-prod", "deny ann group a*", "allow eve transactional-id *")
east.run("configs", "--alter", "--user", "ann", "--add-config", "producer_byte_rate=12345")
east.run("configs", "--alter", "--user-defaults", "--add-config", "producer_byte_rate=777")
OPTIONS = "--topic orders --topic shop.* --group *-prod --acls --quotas"

plan = west.link(f"create old --source {east.address} {OPTIONS} --dry-run")
matches("a dry run lists a narrowed ACL", r"allow User:eve from \* Describe on Topic orders: is copied", plan)
matches("and those that are left out", r"Topic prefix p: is left out", plan)
matches("and quotas", r"=12345 of user ann: is copied.*=777 of user \(default\): is left out", plan)
matches("it warns of this cluster's own groups and topics", r"own groups that match '\*-prod'.*topic here that matches 'shop\.\*'", plan)
exact = west.link(f"create old --source {east.address} --topic orders --group a-prod --acls --dry-run")
check("but not for single names", exact.startswith("0: ") and "warning" not in exact, exact)

west.create_link("old", east, OPTIONS)
matches("so does an alteration", "^0: .*own groups that match", west.link("alter old --acls"))
GROUPS = {"allow eve group a-prod", "allow ann group a-prod", "deny ann group a-prod"}
SHOP = {"allow ann topic shop.c*", "deny bob topic shop.*", "allow eve topic shop.*"}
becomes("ACLs are narrowed to the link's topics and groups", OWN | GROUPS | SHOP | {"allow eve topic orders"})
check("a user's quota is copied, and audited", eventually(lambda: is_audited("user ann: producer_byte_rate=12345")))
check("the default quota is not", "777" not in west.run("configs", "--describe", "--entity-type", "users"))
check("a copied ACL is audited", is_audited(r"ACLs of link old.*created ACL allow User:eve from \* Describe on Topic orders"))
check("so is a copied topic", is_audited("topics of link old.*created topic shop.carts"))
check("and the broker's own start", is_audited("registered broker 0") and is_audited("broker 0 unfenced"))

edit(west, "--remove", "allow ann group a-prod")
west.create("shop.local")
GROUPS.remove("allow ann group a-prod")
SHOP = {"allow ann topic shop.c*", "deny bob topic shop.c*", "allow eve topic shop.c*"}
becomes("a topic of this cluster narrows them further, and a removed one stays away", OWN | GROUPS | SHOP | {"allow eve topic orders"})

west.stop()
west.start()
edit(east, "--remove", "allow old topic orders", "deny bob topic s*", "allow eve group *")
GROUPS.remove("allow eve group a-prod")
SHOP.remove("deny bob topic shop.c*")
becomes("after a restart, what the source withdraws goes, unless it was here before", OWN | GROUPS | SHOP | {"allow eve topic orders"})
check("which is audited", is_audited("deleted ACL deny User:bob"))

matches("one topic is failed over", "^0: ", west.link("failover old --topic shop.carts --yes"))
KEPT = OWN | GROUPS | {"allow ann topic shop.carts", "allow eve topic shop.carts"}
edit(east, "--add", "deny joe topic *", "allow joe topic shop.c*")
becomes("the source's new ACLs do not cover it", KEPT | {"allow eve topic orders", "deny joe topic orders"})
edit(east, "--remove", "allow eve topic *", "allow ann topic shop.c*", "allow joe topic shop.c*", "deny joe topic *")
becomes("it keeps its rights when the source withdraws them", KEPT)
matches("it is copied again", "^0: ", west.link("follow old --topic shop.carts --yes"))
KEPT = OWN | GROUPS
becomes("and then loses the rights that it had kept", KEPT)

matches("--no-acls", "^0: altered", west.link("alter old --no-acls"))
edit(east, "--remove", "deny ann group a*")
for topic in ("shop.first", "shop.second"):  # the round that copies the first has ended when the second is here
    east.create(topic)
    assert eventually(lambda t=topic: t in west.run("topics", "--list"))  # type: ignore[misc]
same("keeps what was copied", KEPT, acls_of(west))

west.run("topics", "--delete", "--topic", "payroll")
check("the controller's purge of a deleted topic is audited", eventually(lambda: is_audited("purged topic payroll")))

edit(east, "--add", "allow eve topic *")
south = Cluster("south", settings=SETTINGS).start()
south.create_link("all", east, "--topic * --acls")
edit(east, "--add", "allow joe topic shop.*", "allow kim topic shop.*")
becomes("prefixes are copied as they are", acls_of(east), south)
edit(south, "--remove", "allow joe topic shop.*")
south.create("shop.local")
SHOPS = ("shop.carts", "shop.first", "shop.second")
REST = {acl for acl in acls_of(east) if " topic shop." not in acl and acl != "allow eve topic *"}
EVE = {f"allow eve topic {topic}" for topic in (*SHOPS, "orders", "p*")}
becomes("a removed copy does not come back narrowed", REST | EVE | {f"allow kim topic {topic}" for topic in SHOPS}, south)
edit(south, "--remove", "allow kim topic shop.first")
south.run("topics", "--delete", "--topic", "shop.local")
becomes("or widened", REST | {"allow eve topic *", "allow kim topic shop.carts", "allow kim topic shop.second"}, south)
edit(east, "--remove", "allow joe topic shop.*", "allow kim topic shop.*")

MANY = "".join(f"- {{principal: 'User:u', topic: t{i}, operations: [Describe], deny: {i % 2 == 0}}}\n" for i in range(11000))
east.run("apply", write("many.yaml", "acls:\n" + MANY))
check("more ACLs than one change may have arrive in rounds", eventually(lambda: acls_of(south) == acls_of(east)))
east.run("apply", write("none.yaml", "acls: []\n"), "--prune", "--yes")
becomes("and go in rounds", set(), south)

edit(east, "--add", "allow joe topic or*", "allow kim topic or*", "allow joe topic pr*")
becomes("three more prefixes are copied", acls_of(east), south)
edit(south, "--remove", "allow kim topic or*")
matches("the link is paused", "^0: ", south.link("pause all"))
south.create("origins")
becomes("a paused link narrows its copies", {"allow joe topic orders", "allow joe topic pr*"}, south)
matches("the link is resumed", "^0: ", south.link("resume all"))
edit(east, "--add", "allow new topic orders")
NOW = {"allow joe topic orders", "allow new topic orders"}
becomes("and still knows the removed one", NOW | {"allow joe topic pr*"}, south)
east.stop()
south.create("prices")
becomes("a link whose source is down narrows them too", NOW | {"allow joe topic private"}, south)
for cluster in (west, south):
    cluster.stop()
narrow, wide = Cluster("narrow", settings=SETTINGS).start(), Cluster("wide", settings=SETTINGS).start()
wide.create("one")
edit(wide, "--add", "allow eve topic *")
narrow.create_link("one", wide, "--topic one --acls")
becomes("a wildcard is narrowed", {"allow eve topic one"}, narrow)
narrow.await_copy("one", wide, "one")
matches("and a reversal warns that it cannot revoke it", "^0: .*User:eve.*a part of a wider one", narrow.link("reverse one"))
narrow.stop()
wide.stop()
finish()
