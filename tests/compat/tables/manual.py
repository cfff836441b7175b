#!/usr/bin/env -S tests/compat/tables/support/python.sh isolated
"""The examples of the manual's page on tables, on the default ports of a network of their own.

Only the names of hosts and places in the examples are replaced.
"""

import atexit
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

from rig import TOOL, check, eventually, finish, matches, read, same, tool, write

PAGE = Path(__file__).resolve().parents[3] / "docs/use/tables.md"
LAKE = os.path.abspath("lake")
PLACES = {
    "/tmp/lake": LAKE,
    "kafka:9092 --registry http://registry:8081 --warehouse s3://lake/kafka": f"localhost:9092 --warehouse file://{os.getcwd()} --once",
    'https://node1:9644/iceberg", credential="alice:PASSWORD"': 'http://127.0.0.1:9644/iceberg"',
}
DUCKDB = f"#!{sys.executable}\nimport readers, sys\nprint(sorted(readers.duckdb_connection().sql(sys.argv[2]).fetchall()))\n"


def blocks(language):
    text = read(PAGE)
    for name, place in PLACES.items():
        text = text.replace(name, place)
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```$", text)


def run(*command):
    with open("output", "w") as output:
        status = subprocess.run(command, stdout=output, stderr=output, timeout=120, check=False).returncode
    return f"{read('output')}status {status}"


def shell(script):
    return run("bash", "-ec", script)


def await_rows(topic, count):
    assert eventually(lambda: f'"rows":{count},' in tool("table", "status", topic, "--json")[1]), tool("table", "status")


os.mkdir("bin")
os.symlink(TOOL, "bin/skiff")
os.chmod(write("bin/duckdb", DUCKDB), 0o755)
os.environ.update(PATH=os.path.abspath("bin") + ":" + os.environ["PATH"], HOME=os.getcwd(), XDG_DATA_HOME=os.getcwd())
first, columns, latest, from_kafka = blocks("sh")
start, _, rest = first.partition("&\n")
records, _, query = rest.partition("duckdb")

shell(start + ">node.log 2>&1 & echo $! >pid")
atexit.register(os.kill, int(read("pid")), signal.SIGKILL)
assert eventually(lambda: tool("topic", "list")[0] == 0), read("node.log")
matches("the first commands make a table", "status 0$", shell(records))
await_rows("orders", 2)
same("DuckDB queries it", "[('de', 12), ('fr', 30)]\nstatus 0", shell("duckdb" + query))
matches("so does pyiceberg", "_kafka_offset.*status 0$", run(sys.executable, "-c", *blocks("python")))
matches("a schema is inferred", '"amount".*status 0$', shell(columns))
matches("a topic gets the mode latest", "status 0$", shell("skiff topic create shop.orders\n" + latest))
await_rows("shop.orders", 0)
matches("a table is written from outside", "orders: 2 rows.*status 0$", shell(from_kafka))
for block in blocks("properties"):
    status, output = tool("server", "--check-config", write("example.properties", block + "port=9192\nlog.dirs=unused\n"), "--strict")
    check(f"a node takes {block.split()[0]}", status == 0, output)
finish()
