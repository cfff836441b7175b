"""Runs skiff as a script does, and as a person at a terminal does."""
import json
import os
import pty
import re
import select
import shlex
import subprocess

from rig import TOOL, check, matches


def run(line, text=""):
    return subprocess.run([TOOL, *shlex.split(line)], input=text, capture_output=True, text=True, timeout=120, check=False)


def says(line, status, expression, text=""):
    done = run(line, text)
    return matches(f"skiff {line}", rf"^status {status}\n.*{expression}", f"status {done.returncode}\n{done.stdout}{done.stderr}")


def objects(line):
    done = run(line + " --json")
    if done.returncode:
        check(f"skiff {line} --json", False, done.stderr)
    return [json.loads(each) for each in done.stdout.splitlines()]


def column(line, *keys):
    return [each[keys[0]] if len(keys) == 1 else tuple(each[key] for key in keys) for each in objects(line)]


def on_terminal(line, *dialogue):
    """`dialogue` has pairs of an expression that is awaited, and the answer to type or a function to call. Returns status and screen."""
    master, slave = pty.openpty()
    process = subprocess.Popen([TOOL, *shlex.split(line)], stdin=slave, stdout=slave, stderr=slave)
    os.close(slave)
    screen, pending = "", list(dialogue)
    while select.select([master], [], [], 120)[0]:
        try:
            screen += os.read(master, 65536).decode(errors="replace")
        except OSError:
            break
        while pending and re.search(pending[0][0], screen):
            answer = pending.pop(0)[1]
            answer() if callable(answer) else os.write(master, f"{answer}\n".encode())
    os.close(master)
    return f"status {process.wait(120)}\n{screen}"
