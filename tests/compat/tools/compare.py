#!/usr/bin/env python3
"""Runs each call of calls.txt with Apache Kafka's tool and with Skiff's, and compares stdout and exit status. Started by beside.sh."""
import base64
import contextlib
import difflib
import os
import pathlib
import re
import shlex
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
KAFKA_TOOL = HERE.parent / "kafka-tool.sh"
CLASSES = dict(re.findall(r"kafka-([a-z-]+)\) echo (\S+)", KAFKA_TOOL.read_text()))

# What each difference that docs/reference/kafka-differences.md lists leaves to compare.
DIFFERENCES = {
    "order": lambda text: "\n".join(sorted(" ".join(sorted(re.split(r"[ ,{}\[\]()]", line))) for line in text.split("\n"))),
    "moment": lambda text: re.sub(r"\b\d{13} {16}\t\d+ *|\b\d{13}\b|\d+ ms ago *|(?<=LagTimeMs:) +-?\d+", "TIME", text),
    "reason": lambda text: re.sub(r"(?i)(error: |due to:? |command : |is invalid: ).*", r"\1", text),
    "failure": lambda text: "",
    "help": lambda text: "",
    "proposal": lambda text: re.sub(r"(?s)Proposed.*", lambda plan: re.sub(r"(?<=[\[,])\d+", "ID", plan[0]), text),
    "lag": lambda text: "\n".join(" ".join(line.split()[:10]) for line in text.split("\n")),
    "usable": lambda text: re.sub(r"usable: \d+", "usable", text),
}


class Jvm:
    """ToolRunner.java. It is started again after a tool whose parser has ended it."""

    def __init__(self, log):
        self.log, self.process = log, None

    def run(self, tool, arguments):
        self.process = self.process or subprocess.Popen(
            [KAFKA_TOOL, HERE / "ToolRunner.java"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log, encoding="utf-8"
        )
        print(CLASSES[tool], *arguments, sep="\t", file=self.process.stdin, flush=True)
        status, _, text = self.process.stdout.readline().partition(" ")
        return (int(status), base64.b64decode(text).decode()) if status else (self.close(), "the JVM has ended")

    def close(self):
        process, self.process = self.process, None
        if process:
            process.communicate()
        return process and process.returncode


def run_skiffs(tool, arguments):
    done = subprocess.run([f"kafka-{tool}.sh", *arguments], executable="skiff", capture_output=True, encoding="utf-8", check=False)
    return done.returncode, done.stdout


def shell(command):
    return subprocess.run(["bash", "-c", command], stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout


def compare(jvm, line, before, after):
    marks, call = re.fullmatch(r"(?:\[(.*?)\] )?(.*)", line).groups("")
    tool, *arguments = shlex.split(os.path.expandvars(call))
    outcomes = []
    for run in (jvm.run, run_skiffs):
        shell(before)
        status, text = run(tool, arguments)
        for mark in marks.split():
            text = DIFFERENCES[mark](text)
        outcomes.append([f"status {status}", *map(repr, text.split("\n")), *shell(after).splitlines()])
    is_equal = outcomes[0] == outcomes[1]
    print("ok" if is_equal else "not ok", "- tools:", line, flush=True)
    for row in difflib.unified_diff(*outcomes, "Kafka", "Skiff", n=0, lineterm=""):
        print("#", row)
    return is_equal


def main():
    manual = (HERE.parents[2] / "docs/reference/kafka-differences.md").read_text()
    failures = sum(f"| {name} |" not in manual for name in DIFFERENCES if name != "moment")  # any two calls differ in their times
    print("not ok" if failures else "ok", "- tools: docs/reference/kafka-differences.md lists each difference")
    around = {"<": "", ">": ""}
    with open("java.log", "w") as log, contextlib.closing(Jvm(log)) as jvm:
        for line in (HERE / "calls.txt").read_text().splitlines():
            if not line:
                around = {"<": "", ">": ""}
            elif line[0] == "$":
                shell(line[1:])
            elif line[0] in around:
                around[line[0]] = line[1:]
            elif line[0] != "#":
                failures += not compare(jvm, line, around["<"], around[">"])
    return failures > 0


if __name__ == "__main__":
    sys.exit(main())
