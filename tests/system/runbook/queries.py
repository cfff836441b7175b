#!/usr/bin/env python3
"""Checks every query of deploy/monitoring. Prints what is wrong; the status is 1 if anything is.

    queries.py names FOLDER ADDRESS...    against the /metrics of these nodes: metrics, labels, values of labels
    queries.py data FOLDER ADDRESS        against this Prometheus: each query of the dashboard returns numbers
"""
import json
import math
import re
import sys
import urllib.error
import urllib.parse
import urllib.request
from collections import namedtuple
from pathlib import Path

# `shown`: the labels that a legend, a menu or a summary takes from the result.
Query = namedtuple("Query", "place text shown")

VARIABLES = {"$job": "skiff", "$instance": ".*", "$__rate_interval": "1m"}
TARGET_LABELS = {"job": "skiff", "instance": "node"}  # Prometheus adds these
GROUPING = re.compile(r"\b(?:by|without|on|ignoring|group_left|group_right) *\(([^)]*)\)")
SELECTOR = re.compile(r"\b(?!(?:and|or|unless|bool)\b)([a-zA-Z_]\w*)\b(?! *\()(?:\{([^}]*)\})?")
MATCHER = re.compile(r'(\w+) *(=~|!~|!=|=) *"((?:[^"\\]|\\.)*)"')


def get(address, path):
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with without_proxy.open(f"http://{address}{path}", timeout=30) as answer:
        return answer.read().decode()


def expand(text):
    return re.sub(r"\$\w+", lambda variable: VARIABLES[variable[0]], text)


def dashboard_queries(folder):
    dashboard = json.loads((folder / "dashboard.json").read_text())
    for variable in dashboard["templating"]["list"]:
        if variable["type"] == "query":
            text, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups()
            yield Query(variable["label"], expand(text), [label])
    for outer in dashboard["panels"]:
        for panel in outer["panels"] if outer["type"] == "row" else [outer]:
            for target in panel["targets"]:
                yield Query(panel["title"], expand(target["expr"]), re.findall(r"{{(\w+)}}", target.get("legendFormat", "")))


def alert_queries(folder):
    """Each expression must be on one line."""
    for rule in (folder / "alerts.yml").read_text().split("- alert: ")[1:]:
        yield Query(rule.split()[0], re.search(r"expr: (.*)", rule)[1], re.findall(r"\$labels\.(\w+)", rule))


def scrape(addresses):
    """Returns the label sets of each metric."""
    series = {"up": [TARGET_LABELS]}
    for address in addresses:
        for name, labels in re.findall(r"^(\w+)(.*)", get(address, "/metrics"), re.MULTILINE):
            series.setdefault(name, []).append({key: value for key, _, value in MATCHER.findall(labels)} | TARGET_LABELS)
    return series


def matches(labels, key, operator, value):
    pattern = value if "~" in operator else re.escape(value)
    return key in labels and bool(re.fullmatch(pattern, labels[key])) != operator.startswith("!")


def wrong_names(query, series):
    known = set()
    for name, matchers in SELECTOR.findall(GROUPING.sub("", query.text)):
        found = [labels for labels in series.get(name, []) if all(matches(labels, *each) for each in MATCHER.findall(matchers))]
        if not found:
            yield f"no series matches {name}{{{matchers}}}"
        known.update(*found)
    if not known:
        yield "the query selects nothing"
    for label in re.findall(r"\w+", " ".join(GROUPING.findall(query.text))) + query.shown:
        if label not in known:
            yield f"no series has the label {label}"


def wrong_data(query, address):
    try:
        results = json.loads(get(address, "/api/v1/query?query=" + urllib.parse.quote(query.text)))["data"]["result"]
    except urllib.error.HTTPError as error:
        yield error.read().decode()
        return
    if not any(math.isfinite(float(result["value"][1])) for result in results):
        yield f"no data for {query.text}"
    legends = [tuple(result["metric"].get(label) for label in query.shown) for result in results]
    if any(None in legend for legend in legends):
        yield f"the result lacks one of the labels {query.shown}"


def main():
    if len(sys.argv) < 4 or sys.argv[1] not in ("names", "data"):
        sys.exit(__doc__)
    folder, addresses = Path(sys.argv[2]), sys.argv[3:]
    queries = list(dashboard_queries(folder))
    if sys.argv[1] == "names":
        queries += alert_queries(folder)
        check, source = wrong_names, scrape(addresses)
    else:
        check, source = wrong_data, addresses[0]
    faults = [f"{query.place}: {fault}" for query in queries for fault in check(query, source)]
    print(*faults, f"{len(queries)} queries, {len(faults)} faults", sep="\n")
    return bool(faults) or not queries


if __name__ == "__main__":
    sys.exit(main())
