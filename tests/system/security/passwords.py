#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Config providers, JAAS files, and what must not reach logs, files of others and terminals."""
import glob
import os
import re

from caller import Caller, logged_in
from node_process import Node
from rig import AUTHORIZER, certificate, check, eventually, finish, jaas, matches, openssl, properties, read, same, tool, write

PROVIDER = "org.apache.kafka.common.config.provider.{}ConfigProvider"
PROVIDERS = {"config.providers": "file, dir,env", "config.providers.file.class": PROVIDER.format("File"),
             "config.providers.dir.class": PROVIDER.format("Directory"), "config.providers.dir.param.allowed.paths": "vault",
             "config.providers.env.class": PROVIDER.format("EnvVar"), "config.providers.env.param.allowlist.pattern": "APP_.*"}
PASSWORDS = {"ann": ("${file:secrets.properties:ann}", "hidden-ä"), "bob": ("${dir:vault:bob}", "hidden-b"),
             "cy": ("<${env:APP_CY}>", "<hidden-${env:APP_RACK}>")}

os.umask(0o022)
os.mkdir("vault")
os.mkdir("vault2")
write("secrets.properties", "ann = old\r\nann = hidden-ä\r\n".encode("utf-16"))
write("vault/bob", "hidden-b")
write("vault/line", "hidden-l\n")
os.symlink(write("vault2/other", "hidden-l"), "vault/link")
write("jaas.conf", f"""
    KafkaServer {{ {jaas("Plain", user_dee="${dee.password}${/}")} {jaas("Plain", user_dee="second", user_eve="e")} }};
    own.KafkaServer {{ {jaas("Scram")} }};
    KafkaClient {{ {jaas("Plain", username="dee", password="${dee.password}/")} }};""")
os.environ.update(APP_CY="hidden-${env:APP_RACK}", APP_RACK="zone-a", APP_COUNT="7", OTHER="hidden-o",
                  KAFKA_OPTS="-Ddee.password=no -Djava.security.auth.login.config=jaas.conf\n-Ddee.password=hidden-d")
certificate("ca", "/CN=ca")
USERS = "listener.name.own.plain.sasl.jaas.config"
node = Node("node", {"INNER": "PLAINTEXT", "OWN": "SASL_PLAINTEXT", "FILE": "SASL_PLAINTEXT", "SSL": "SSL"}, {
    "broker.rack": "${env:APP_RACK}", "num.partitions": "${env:APP_COUNT}", **PROVIDERS, **AUTHORIZER, "super.users": "User:ANONYMOUS",
    USERS: jaas("Plain", **{f"user_{user}": written for user, (written, _) in PASSWORDS.items()}), "sasl.enabled.mechanisms": "PLAIN",
    "ssl.keystore.location": certificate("node", "/CN=node", "ca"), "connection.failed.authentication.delay.ms": 0,
    "audit.log.file": "audit.log", "allow.everyone.if.no.acl.found": "true"}).start()
admin = Caller(node.ports["INNER"])


def skiff(command, *words):
    return tool(command, "--bootstrap-server", node.address("INNER"), *words)[1]


def logs_in(listener, user, password):
    return Caller(node.ports[listener]).plain(user, password)["ErrorCode"] == 0


def says(name, expression, changes, *words, status=1):
    seen, text = tool("server", "--check-config", node.config(**changes), *words)
    check(name, seen == status and re.search(expression, text) and "hidden" not in text, text)


def providers():
    for user, passwords in PASSWORDS.items():
        same(f"{passwords[0]} is filled in, once", [False, True], [logs_in("OWN", user, password) for password in passwords])
    skiff("topics", "--create", "--topic", "t")
    answer = admin.ask("Metadata", 1, {"Topics": [{"Name": "t"}]})
    same("so are texts and numbers", ("zone-a", 7), (answer["Brokers"][0]["Rack"], len(answer["Topics"][0]["Partitions"])))
    matches("DescribeConfigs hides them", "broker.rack=null sensitive=true synonyms={}",
            skiff("configs", "--describe", "--broker", 1, "--all"))
    for placeholder, reason in (("${env:APP_NONE}", "not set"), ("${env:OTHER}", "allowlist"), ("${file:none:a}", "No such file"),
                                ("${file:secrets.properties:a}", "no such key"), ("${dir:vault2:other}", "allowed.paths"),
                                ("${dir:vault/../vault2:other}", "allowed.paths"), ("${dir:vault:link}", "allowed.paths"),
                                ("${vault:a:b}", "does not name"), ("${env:APP_CY}", "not allowed")):
        says(f"{placeholder} stops the start", rf"node.properties:\d+: num.partitions.*{reason}", {"num.partitions": placeholder})
    says("so does a placeholder without providers", "does not name this provider", {"config.providers": None})
    says("and an unknown class", "Java classes cannot be loaded", {"config.providers.env.class": "com.acme.Vault"})
    says("a line end in a password is explained", "directory provider", {USERS: jaas("Plain", user_a="${dir:vault:line}")})
    says("an override replaces a placeholder", "is good", {"broker.rack": "${env:APP_NONE}"}, "--override", "broker.rack=b", status=0)


def dynamic_passwords():
    def set_keystore(password):
        store = "listener.name.ssl.ssl.keystore"
        return skiff("configs", "--alter", "--broker", 1, "--add-config", f"{store}.location=node.p12,{store}.password={password}")
    openssl("pkcs12", "-export", "-in", "node.pem", "-out", "node.p12", "-passout", "pass:hidden-l")
    matches("AlterConfigs cannot read every file", "allowed.paths", set_keystore("${file:secrets.properties:ann}"))
    matches("but one below the allowed paths", "Completed", set_keystore("${dir:vault:line}"))


def jaas_files():
    same("a JAAS file has properties, and several modules of which the first counts", [True, False, False, True],
         [logs_in("FILE", *each) for each in (("dee", "hidden-d/"), ("dee", "${dee.password}${/}"), ("dee", "second"), ("eve", "e"))])
    says("a listener with a section of its own does not get the users of all", "PLAIN has no users", {USERS: None})
    client = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"}
    by_provider = {**client, **PROVIDERS, "sasl.jaas.config": jaas("Plain", username="bob", password="${dir:vault:bob}")}
    for what, listener, settings in (("the section KafkaClient", "FILE", client), ("a provider", "OWN", by_provider)):
        at = ("--bootstrap-server", node.address(listener), "--command-config", properties("client.properties", settings))
        same(f"tools log in by {what}", [(0, "t\n"), (0, "")],
             [tool("topics", *at, "--list"), tool("console-producer", *at, "--topic", "t", text="x\n")])
    options, os.environ["KAFKA_OPTS"] = os.environ["KAFKA_OPTS"], "-Djava.security.auth.login.config=jaas.conf"
    says("a property that is not set stops the start", r"\$\{dee.password\} cannot be filled in", {})
    os.environ["KAFKA_OPTS"] = options


def mistakes():
    says("a backslash does not show a password", "backslash", {"ssl.key.password": r"a\xhidden"}, status=0)
    says("nor a missing equals sign", "must follow ssl.key.password", {"ssl.key.password-hidden": ""}, status=0)
    says("nor a password on the next line", "not a setting", {"ssl.key.password": "\nhidden.word"}, status=0)
    says("nor a backslash on the line before it", "swallows", {"num.io.threads": "8 \\", "ssl.key.password": "hidden"})
    says("nor a default in a placeholder", "cannot be filled", {"ssl.key.password": "${env:APP_NONE:-hidden}"})
    for words in (("--override", "ssl.key.pasword=hidden"), ("--override", "ssl.key.password:hidden"), ("ssl.key.password=hidden",)):
        says(f"nor {' '.join(words)}", "ssl.key.pas", {}, *words)


def audit():
    def changes():
        return "\n".join(line["change"] for line in node.audit() if line["event"] == "change")
    names = ["x" * 900] + [f"topic-{n}" for n in range(2000)]
    acl = {"ResourceType": 2, "Principal": "User:u", "Host": "*", "Operation": 3, "PermissionType": 3}
    admin.ask("CreateAcls", 1, {"Creations": [{**acl, "ResourceName": name} for name in names]})
    check("the audit log has every ACL", eventually(lambda: re.findall(r"on Topic ([\w-]+)", changes()) == names), changes()[-500:])
    skiff("topics", "--create", "--topic", "short", "--config", "retention.ms=1")
    skiff("configs", "--alter", "--user", "u", "--client", "c", "--add-config", "producer_byte_rate=12345678")
    skiff("configs", "--alter", "--user", "u", "--add-config", "SCRAM-SHA-512=[password=hidden]")
    counts = [{"Name": name, "Count": count, "Assignments": None} for name, count in (("t", 11), ("t", 12), ("short", 9))]
    admin.ask("CreatePartitions", 1, {"Topics": counts, "TimeoutMs": 60_000})
    for words in ("short to 9", "replicas 1) retention.ms=1", "client-id c user u: producer_byte_rate=12345678",
                  "u (SCRAM-SHA-512 set)", "=node.p12"):
        check(f"and {words}", eventually(lambda w=words: w in changes()), changes()[-500:])


def terminals():
    name = "a\x1b[2J\nforged\x9b"
    joiner = logged_in(node.ports["FILE"], "eve", "e")
    joiner.ask("FindCoordinator", 1, {"Key": name})
    join = {"GroupId": name, "SessionTimeoutMs": 600_000, "ProtocolType": "consumer", "Protocols": [{"Name": name}]}
    assert eventually(lambda: joiner.ask("JoinGroup", 0, join)["ErrorCode"] == 0)
    skiff("configs", "--alter", "--client", name, "--add-config", "producer_byte_rate=1")
    for words in ("consumer-groups --describe --all-groups", "consumer-groups --describe --all-groups --verbose", "consumer-groups --list",
                  "consumer-groups --reset-offsets --all-groups --topic t --to-latest --execute", "consumer-groups --delete --all-groups",
                  "configs --describe --entity-type clients", "consumer-groups --list --json"):
        text = skiff(*words.split())
        check(f"{words} prints no control characters", "forged" in text and not re.search("[\x1b\x9b]|\nforged", text), repr(text))


providers()
dynamic_passwords()
jaas_files()
mistakes()
audit()
terminals()
node.stop()
same("the logs have no secret and no control characters", [], re.findall("hidden-.*|[\x1b\x9b]", node.log() + read("audit.log")))
same("others cannot read the data", [], [path for path in glob.glob("node.data/**", recursive=True) if os.stat(path).st_mode & 7])
finish()
