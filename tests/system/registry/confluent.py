"""See confluent.sh."""
import os
import re
import shutil
import subprocess
from pathlib import Path

from rig import check, finish
from visitor import RegistryNode

JAVA = ["java", "-ea", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dslf4j.internal.verbosity=ERROR", "RestTests"]
LINES = (Path(__file__).parent / "confluent/differences.txt").read_text(encoding="utf-8").splitlines()
DIFFERENCES = {name: (words, why) for name, words, why in (line.split(" | ") for line in LINES if not line.startswith("#"))}


def passes(java, name):
    node = RegistryNode(name, {"PLAINTEXT": "PLAINTEXT"}, {}).start()
    print(name, f"http://127.0.0.1:{node.registry_port}", file=java.stdin, flush=True)
    outcome = java.stdout.readline().strip()
    node.stop()
    node.process = None  # or the rig would show the logs of all nodes for one failure
    shutil.rmtree(node.settings["log.dirs"])
    if name in DIFFERENCES:
        words, why = DIFFERENCES[name]
        check(f"{name} fails: {why}", words in outcome, outcome)
    else:
        check(name, outcome == "ok", outcome)
    return outcome == "ok"


with subprocess.Popen(JAVA, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
    names = [name for name in process.stdout.readline().split() if re.search(os.environ.get("ONLY", ""), name)]
    check("the checkout has tests", names)
    print(f"# {sum(passes(process, name) for name in names)} of {len(names)} pass")
finish()
