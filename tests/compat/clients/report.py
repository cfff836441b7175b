#!/usr/bin/env python3
"""Makes docs/reference/tested-clients.md and results.txt from what matrix.sh found (build/compat/results).

Clients that were not run, or on one system only, keep what results.txt says of them. The exit status is 1 when the two systems
differ, or something fails, and differences.txt does not say why, or when it explains what does not happen.

  report.py [--results DIR]
  report.py --print      the document from results.txt and the other committed tables
"""
# alone: after the clients

import pathlib
import re
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
DOCUMENT = ROOT / "docs" / "reference" / "tested-clients.md"
RECORD = HERE / "results.txt"
SYSTEMS = ("skiff", "kafka")
SUITES = (HERE / "kafka-tests.txt", HERE / "streams-tests.txt", HERE.parent / "suites" / "results.txt",
          HERE / "librdkafka-tests.txt")  # each a section; see kafka_tests.py and librdkafka_score.py
TAP_LINE = re.compile(r"(not )?ok - ([A-Za-z0-9_.-]+)(?:: (.*?))?(?: # SKIP (.*))?$")

INTRODUCTION = """\
# Tested clients

<!-- generated: tests/compat/clients/report.py -->
This page tells you which clients and tools have been tested with Skiff, and with what result. It
also has the results of other projects' own test suites. If your client is not listed, it should
still work, unless it needs one of the
[missing features](../start/differences-from-kafka.md#missing-features).

ksqlDB, Confluent's JDBC connector and Confluent's registry server are not listed, because no test
runs them. They have [run on Skiff once](../use/clients.md#ksqldb-and-other-programs-from-confluent).

## Clients

Each client runs the same test program against three nodes of Skiff and three nodes of Apache Kafka
{kafka}. Its [cases](../../tests/compat/clients/cases.txt) cover compression, idempotence, groups,
transactions and a killed leader, among other things. A case is skipped if the client or the broker
lacks the feature. The [result of each case](../../tests/compat/clients/results.txt) is kept beside
the tests.

- The clients `*-logins` test TLS and SASL, and the clients `share-*` test share groups.
- The clients `*-calls` are not the tools themselves. They only send the requests that those tools
  send.
- The clients `registry-*` use the [schema registry](../use/schema-registry.md), which Apache Kafka
  does not have.
"""

REPEATING = """
## Repeat the tests

`make tested-clients` runs all clients and writes this page. To test one client, run
`tests/compat/clients/matrix.sh --only CLIENT`, and then `tests/compat/clients/report.py`.

The client `registry-java` is built from source. For it, set `SCHEMA_REGISTRY` to a checkout of
Confluent's registry.
"""

RECORD_HEAD = """\
# The last result of each case of the client matrix, written by report.py.
# A line "[CLIENT] VERSION" is followed by that client's cases, as CASE | on Skiff | on Kafka.
"""


def read_table(path, width):
    """The rows of a committed table: fields between bars; # begins a comment."""
    lines = [line for line in path.read_text().splitlines() if line and not line.startswith("#")]
    rows = [[field.strip() for field in line.split("|", width - 1)] for line in lines]
    assert all(len(row) == width for row in rows), f"{path}: every row has {width} fields"
    return rows


def describe(failed, note, skipped):
    """One TAP line as a cell of the document."""
    if skipped is not None:
        return f"skipped: {skipped}"
    word = "FAILED" if failed else "passed"
    return f"{word}: {note}" if note else word


def read_results(folder):
    """{client: {"version": text, "cells": {case: {system: cell}}}} of every result file."""
    clients = {}
    for path in sorted(folder.glob("*.*.tap")):
        system, client = path.stem.split(".", 1)
        found = clients.setdefault(client, {"version": "", "cells": {}})
        for line in path.read_text().splitlines():
            if line.startswith("# version "):
                found["version"] = line.removeprefix("# version ")
            elif match := TAP_LINE.match(line):
                failed, case, note, skipped = match.groups()
                found["cells"].setdefault(case, {})[system] = describe(failed, note, skipped).replace("|", "/")
    return clients


def read_record():
    """What results.txt says, in the form of read_results()."""
    clients = {}
    for line in RECORD.read_text().splitlines():
        if heading := re.fullmatch(r"\[(\S+)\] ?(.*)", line):
            current = clients[heading[1]] = {"version": heading[2], "cells": {}}
        elif line and not line.startswith("#"):
            case, *cells = [cell.strip() for cell in line.split("|")]
            current["cells"][case] = {system: cell for system, cell in zip(SYSTEMS, cells) if cell}
    return clients


def write_record(clients, cases):
    lines = []
    for client, found in sorted(clients.items()):
        lines += ["", f"[{client}] {found['version']}"]
        for case in order_of(found["cells"], cases):
            lines.append(" | ".join([case, *(found["cells"][case].get(system, "") for system in SYSTEMS)]))
    RECORD.write_text(RECORD_HEAD + "".join(line.rstrip() + "\n" for line in lines))


def merge(old, new):
    """A system that was run replaces all that was known of the client on it."""
    for client, found in new.items():
        known = old.setdefault(client, {"version": "", "cells": {}})
        known["version"] = found["version"] or known["version"]
        run = {system for cells in found["cells"].values() for system in cells}
        for case in known["cells"]:
            for system in run:
                known["cells"][case].pop(system, None)
        for case, cells in found["cells"].items():
            known["cells"].setdefault(case, {}).update(cells)
        known["cells"] = {case: cells for case, cells in known["cells"].items() if cells}
    return old


def outcome(cell):
    return cell.split(":")[0]


def kinds_of(cells):
    """Which rows of differences.txt may explain one case. A system that was not run may fail or not."""
    skiff, kafka = (cells.get(system, "") for system in SYSTEMS)
    failed = [system for system in SYSTEMS if outcome(cells.get(system, "")) == "FAILED"]
    if len(failed) == 1:
        return {f"{failed[0]}-fails", f"{failed[0]}-may-fail"} | (set() if skiff and kafka else {"both-fail"})
    if failed:
        return {"both-fail"}
    return {"differs"} if skiff and kafka and skiff != kafka else set()


def judge(clients, differences):
    """Complaints: what is not explained, and explanations of what did not happen."""
    used, complaints = set(), []
    for client, found in clients.items():
        for case, cells in found["cells"].items():
            kinds = kinds_of(cells)
            rows = [row for row in differences if row[0] in (client, "*") and row[1] == case and row[2] in kinds]
            used.update(map(tuple, rows))
            must_explain = kinds and (kinds != {"differs"} or len({outcome(cell) for cell in cells.values()}) > 1)
            if must_explain and not rows:
                complaints.append(f"{client}, {case}: {cells} is not in differences.txt")
    stale = [row for row in differences if tuple(row) not in used and row[0] in clients and row[2] != "kafka-may-fail"]
    return complaints + [f"differences.txt explains what does not happen: {' | '.join(row)}" for row in stale]


def order_of(names, cases):
    """Cases in the order of cases.txt, others after them."""
    known = [row[0] for row in cases]
    return sorted(names, key=lambda name: (known.index(name) if name in known else len(known), name))


def count(found, system):
    outcomes = [outcome(cells[system]) for cells in found["cells"].values() if system in cells]
    words = [f"{outcomes.count(word)} {word}" for word in ("passed", "FAILED", "skipped") if word in outcomes]
    return ", ".join(words) or "not run"


def table(header, rows):
    lines = [header, ["---"] * len(header), *rows]
    return "".join("| " + " | ".join(line) + " |\n" for line in lines)


def render(clients, differences):
    kafka = re.search(r"<kafka.version>(.*?)<", (ROOT / "tests/compat/pom.xml").read_text()).group(1)
    overview = [[name, found["version"], *(count(found, system) for system in SYSTEMS)] for name, found in sorted(clients.items())]
    text = INTRODUCTION.format(kafka=kafka) + "\n" + table(["client", "version", "on Skiff", f"on Kafka {kafka}"], overview)
    explained = [[client.replace("*", "all"), case, kind.replace("-", " "), why] for client, case, kind, why in differences]
    text += "\nIn these cases a client fails, or Skiff and Kafka differ:\n\n" + table(["client", "case", "result", "why"], explained)
    text += "".join("\n" + suite.read_text() for suite in SUITES if suite.exists())
    return text + REPEATING + "<!-- end -->\n"


def main():
    results = pathlib.Path(sys.argv[2]) if sys.argv[1:2] == ["--results"] else ROOT / "build" / "compat" / "results"
    cases, differences = read_table(HERE / "cases.txt", 2), read_table(HERE / "differences.txt", 4)
    if sys.argv[1:] == ["--print"]:
        return print(render(read_record(), differences), end="")
    clients = merge(read_record(), read_results(results))
    write_record(clients, cases)
    DOCUMENT.write_text(render(clients, differences))
    complaints = judge(clients, differences)
    print("\n".join(f"not ok - {complaint}" for complaint in complaints) or f"ok - {DOCUMENT.name}: {len(clients)} clients; every difference has its reason")
    return 1 if complaints else 0


if __name__ == "__main__":
    sys.exit(main())
