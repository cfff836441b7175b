"""Reads the results of go test, pytest and jest as {test: PASS|FAIL|SKIP}, and judges them by known-failures.txt."""

import json
import re
from collections import Counter
from pathlib import Path
from xml.etree import ElementTree


def of_go(output):
    """A test that began and has no result has failed. One that fails with its subtests is left to them."""
    found = dict.fromkeys(re.findall(r"^=== RUN +(\S+)", output, re.M), "FAIL")
    found |= {name: state for state, name in re.findall(r"--- (PASS|FAIL|SKIP): (\S+)", output)}
    if not re.search(r"^(PASS|FAIL)$", output, re.M):
        found["the run reaches its end"] = "FAIL"
    failed = [name for name, state in found.items() if state == "FAIL"]
    return {name: state for name, state in found.items() if not any(other.startswith(name + "/") for other in failed)}


def of_pytest(path):
    found = {}
    for case in ElementTree.parse(path).iter("testcase"):
        marks = {child.tag for child in case}
        state = "FAIL" if marks & {"failure", "error"} else "SKIP" if "skipped" in marks else "PASS"
        found[f"{case.get('classname')}.{case.get('name')}"] = state
    return found


def of_jest(path):
    found, seen = {}, Counter()
    for file in json.loads(Path(path).read_text())["testResults"]:
        place = file["name"].rpartition("/src/")[2].replace("__tests__/", "").removesuffix(".spec.js")
        if file["status"] == "failed" and all(test["status"] != "failed" for test in file["assertionResults"]):
            found[place] = "FAIL"
        for test in file["assertionResults"]:
            name = f"{place}: {test['title']}"
            seen[name] += 1
            found[name if seen[name] == 1 else f"{name} ({seen[name]})"] = {"passed": "PASS", "failed": "FAIL"}.get(test["status"], "SKIP")
    return found


def known_failures(suite):
    """{test: reason}"""
    known, owner, reason = {}, None, None
    for line in Path(__file__).with_name("known-failures.txt").read_text().splitlines():
        if line[:1].isalpha():
            owner, reason = line.split(": ", 1)
        elif line.startswith(" ") and owner == suite:
            known[line.strip()] = reason
    return known


def judge(suite, found):
    """Prints TAP, and returns whether tests have passed and every failure is known."""
    known, counts = known_failures(suite), Counter(found.values())
    for name, state in found.items():
        shown = f"{suite}: {name}".replace("#", "no. ")
        if state == "FAIL" and name in known:
            print(f"# a known failure: {shown}: {known[name]}")
        elif state != "SKIP":
            print(f"{'ok' if state == 'PASS' else 'not ok'} - {shown}")
    print(f"# {suite}: {counts['PASS']} passed, {counts['FAIL']} failed, {counts['SKIP']} skipped by the suite")
    return counts["PASS"] > 0 and all(state != "FAIL" or name in known for name, state in found.items())
