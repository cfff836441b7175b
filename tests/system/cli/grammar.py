#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""Each `skiff NOUN VERB` has the same options, help, exit statuses, suggestions and completion. Needs no cluster."""

import json
import os
import re
import shlex
import stat
import subprocess
from pathlib import Path

from rig import TOOL, check, finish, matches, read, reserve_port, same, write

DESTROYING = {
    "delete",
    "delete-offsets",
    "remove",
    "purge",
    "empty",
    "reset",
    "abort",
    "terminate",
    "unregister",
    "failover",
    "resync",
    "elect",
    "upgrade",
}
KAFKAS = {"cluster cluster-id", "cluster list-endpoints", "cluster unregister"}  # misuse is status 1, as in kafka-cluster
AMOUNT = re.compile(r"--(.*-)?(timeout|ms|seconds|duration|throttle|rate|bytes|size|since|until|window)$")
DEAD, OTHER = (f"127.0.0.1:{reserve_port()}" for _ in range(2))  # nothing listens there
os.environ["XDG_CONFIG_HOME"] = os.path.abspath("config")
os.environ.pop("SKIFF_PROFILE", None)
os.environ.pop("SKIFF_COMMAND_CONFIG", None)


def skiff(*arguments, **environment):
    return subprocess.run(
        [TOOL, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False, env=os.environ | environment
    )


def candidates(*words):
    return skiff("completion", "candidates", "skiff", *words).stdout.split()


def examples_of(name, text):
    """The arguments of each example, without its address and what is for the shell."""
    for line in re.findall(rf"(?m)^  (?:.*\| )?skiff {name}\b(.*)$", text.partition("\nexample:\n")[2]):
        yield shlex.split(re.sub(r" (-b|--bootstrap-server|--profile) \S+| [|<>].*", "", line))


def faults_of(name, reference, manual):
    """Yields each rule that the command breaks."""
    words, misused = name.split(), 1 if name in KAFKAS else 2
    shown = skiff(*words, "--help")
    options = dict(line.split("\t") for line in skiff(*words, "--list-options").stdout.splitlines())
    examples = list(examples_of(name, shown.stdout))
    typo = skiff(*words, "--jsno")
    rules = {
        "has a usage line": shown.returncode == 0 and shown.stdout.startswith(f"usage: skiff {name} "),
        "skiff help shows the same": skiff("help", *words).stdout == shown.stdout,
        "declares its arguments": "(arguments)" in options,
        "has an example": examples,
        "its examples parse": all(skiff(*words, *example, "--list-options").returncode == 0 for example in examples),
        "has --json": "--json" in options,
        "suggests an option": typo.returncode == misused and "did you mean --json" in typo.stderr and not typo.stdout,
        "is suggested": words[-1] in skiff(*words[:-1], words[-1] + "x").stderr.partition("did you mean")[2],
        "is completed": words[-1] in candidates(*words[:-1], words[-1][:2]) and "--json" in candidates(*words, "--j"),
        "has --yes": words[-1] not in DESTROYING or "--yes" in options,
        "its amounts take units": all(
            argument in ("MS", "SECONDS", "MINUTES", "BYTES", "DURATION", "TIME")
            for option, argument in options.items()
            if AMOUNT.match(option) and argument
        ),
        "is in the reference and the man page": f"# skiff {name}\n" in reference and f".SS skiff {name}\n" in manual,
    }
    if words[0] != "profile":
        rules["has -b, -c and --profile"] = {"-b", "-c", "--profile"} <= set(options)
        example = next((example for example in examples if "://" not in " ".join(example)), [])
        failed = skiff(*words, *example, "--profile", "dead", "--json")
        rules["fails with status 1, and says so on stderr"] = failed.returncode == 1 and failed.stderr.startswith(f"skiff {words[0]}")
        rules["prints only JSON with --json"] = all(line.startswith("{") for line in failed.stdout.splitlines())
    return [rule for rule, holds in rules.items() if not holds]


def test_each_verb():
    root = Path(__file__).resolve().parents[3]
    reference, manual = read(root / "docs/reference/commands.md"), read(root / "deploy/package/skiff.1").replace("\\-", "-")
    listed = re.findall(r'(?m)^VERB\("(.*?)", "(.*?)"', read(root / "broker/cli/command/verbs.def"))
    skiff("profile", "set", "dead", "-b", DEAD, f"schema.registry.url=http://{DEAD}", "default.api.timeout.ms=1")
    same("skiff help all has the verbs of the list", listed, re.findall(r"(?m)^  (\S+) (\S+)  ", skiff("help", "all").stdout))
    for noun, verb in listed:
        same(f"skiff {noun} {verb} keeps the rules", [], faults_of(f"{noun} {verb}", reference, manual))
    for words in [(), *((noun,) for noun in dict(listed))]:
        lines = skiff(*words, "--help").stdout.splitlines()
        check(f"{' '.join(('skiff', *words))} --help fits a screen", 0 < len(lines) < 24 and max(map(len, lines)) <= 80, "\n".join(lines))


def test_mistakes():
    for typed, status, said in (
        ("topcis", 1, r"did you mean topics?\?"),
        ("broker list", 1, r"did you mean node\?"),
        ("topics list", 1, r"did you mean --list\?"),
        (f"-b {DEAD} node list", 1, DEAD),
        ("node ls", 2, r"did you mean skiff node list\?"),
        ("node --list", 2, r"did you mean skiff node list\?"),
        ("node", 2, "drain +move all replicas"),
        ("node drain", 2, "NODE is missing"),
        ("node drain 1 2", 2, "'2' is one argument too many"),
        ("node list -b", 2, "--bootstrap-server needs a value"),
        ("node drain 1 --timeout 1500ms", 2, "--timeout takes"),
        ("node list --profile ../dead", 2, "is no profile"),
        ("node list --profile deaf", 1, "there is no profile deaf"),
        ("node list --profile dead -c file", 2, "cannot be used with"),
        (f"node -b {DEAD} --timeout 1m drain --throttle 1.5MB 1", 1, DEAD),
        (f"topic apply -b {DEAD} -- --json", 1, DEAD),
        (f"topic create -b {DEAD} t -p3", 2, "'-p3' is no option: put a blank"),
        (f"produce --profile dead t -b{OTHER} hello", 2, "is no option"),
        (f"topic create -b {DEAD} t \u2013p 3", 2, "begins with a long dash"),
        (f"produce -b {DEAD} t -5 -- -p3 \u2013p", 1, DEAD),
        (f"topic empty -b {DEAD} t -p 0 -p 1", 2, "--partition is given twice"),
        (f"quota set -b {DEAD} --user a --user b producer_byte_rate=1", 2, "--user is given twice"),
        (f"topic list -b {OTHER} -b {DEAD}", 1, DEAD),
        (f"topic apply -b {DEAD} t --partitions 1 --partitions 2", 2, "--partitions is given twice"),
    ):
        done = skiff(*typed.split())
        matches(f"skiff {typed.replace(DEAD, 'HOST')}", rf"^{status} .*{said}", f"{done.returncode} {done.stderr}")


def test_profiles():
    secret = 'a b\\"#=\tä'
    write("ca.pem", "")
    write("login.properties", '\ufeffssl.truststore.location = ca.pem \r\nclient.id=a b\\\\"#=\\tä\r\nssl.key.password=hunter2\r\n')
    same("a profile needs an address", 2, skiff("profile", "set", "prod").returncode)
    skiff("profile", "set", "prod", "-b", OTHER, "--from", "login.properties", "--use")
    skiff("profile", "set", "prod", "default.api.timeout.ms=5", "--unset", "ssl.truststore.location")
    skiff("profile", "set", "tls", "-b", OTHER, "--from", "login.properties")
    shown = json.loads(skiff("profile", "describe", "--json").stdout)
    same(
        "its settings survive a change, and secrets are not shown",
        {"client.id": secret, "ssl.key.password": None, "bootstrap.servers": OTHER, "default.api.timeout.ms": "5"},
        shown["configs"],
    )
    skiff("profile", "set", "tls", f"schema.registry.url=http://ann:hunter2@{OTHER}")
    matches("nor is a URL with a login", r"schema.registry.url=\(hidden\)", skiff("profile", "describe", "tls").stdout)
    same("only its owner can read it", 0o600, stat.S_IMODE(os.stat(shown["file"]).st_mode))
    matches("its files are found from any directory", re.escape(os.path.abspath("ca.pem")), skiff("profile", "describe", "tls").stdout)
    for command in ("node list", "health", "backup copy", "topics --list"):
        matches(f"skiff {command} goes to the current profile", OTHER, skiff(*command.split()).stderr)
    matches("$SKIFF_PROFILE replaces it", DEAD, skiff("node", "list", SKIFF_PROFILE="dead").stderr)
    skiff("profile", "set", "prod", "security.protocol=NONSENSE")
    matches("its settings are read", "security.protocol takes", skiff("node", "list").stderr)
    matches("but never for another address", f"^(?!.*security.protocol).*{DEAD}", skiff("node", "list", "-b", DEAD).stderr)
    matches("nor for one in a client setting", f"^(?!.*security.protocol).*{DEAD}",
            skiff("console-producer", "--topic", "t", "--command-property", f"bootstrap.servers={DEAD}").stderr)
    matches("an argument is no address", "security.protocol takes", skiff("topic", "config", "t", f"bootstrap.servers={DEAD}").stderr)
    same("profiles are completed", ["prod"], candidates("node", "list", "--profile", "p"))
    same("so are settings", ["retention.ms="], candidates("topic", "apply", "-b", DEAD, "orders", "retention.m"))
    matches("a deletion needs --yes in a script", "delete the profile prod.*add --yes", skiff("profile", "delete", "prod").stderr)
    same("and works with it", 0, skiff("profile", "delete", "prod", "-y").returncode)
    matches("then no command falls back to localhost", "there is no profile prod", skiff("node", "list").stderr)


test_each_verb()
test_mistakes()
test_profiles()
finish()
