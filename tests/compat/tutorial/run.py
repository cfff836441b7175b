#!/usr/bin/env python3
"""Runs the transcripts of this folder and of the docs, and reports in TAP. See README.md."""
import argparse
import contextlib
import functools
import io
import os
import re
import select
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
import transcript as transcripts
from features import UNSHARE_AS_ANY_USER as UNSHARE
from features import why_lacking

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
PAGES = [page for page in [ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))] if transcripts.has_steps(page)]
FEATURE_OF = {"root": "mount-namespaces", "cgroup": "memory-cgroups", "namespaces": "sandboxes", "script": "pseudo-terminals"}
CHANGED_CLUSTER = re.compile(r"^[^:\n]*: changing cluster .*\n", re.MULTILINE)  # pages and transcripts leave this line out
COMMAND_SECONDS = 180
REPEAT_SECONDS = 60
SETUP_SKIPS = 77  # the exit status of a client's setup that lacks something


def restore_signals():
    """A runner in the background ignores these, and a transcript must be able to press ^C."""
    for number in signal.SIGINT, signal.SIGQUIT, signal.SIGHUP:
        signal.signal(number, signal.SIG_DFL)


class Shell:
    def __init__(self, folder):
        self.steps, self.count = folder / "steps", 0
        self.steps.mkdir(parents=True)
        with open(folder / "shell.log", "wb") as log:
            self.process = subprocess.Popen([*UNSHARE, HERE / "sandbox.sh", ROOT, folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                            stderr=log, bufsize=0, preexec_fn=restore_signals)
        self.process.stdin.write(b'. "$SOURCE/tests/compat/tutorial/prelude.sh"\n')

    def run(self, command, is_merged):
        """Status, stdout and stderr. The status is None if the command has not ended, or has ended the shell."""
        self.count += 1  # files of its own, because a program that an earlier command started may still write to its files
        (self.steps / f"{self.count}.sh").write_text(command + "\n", encoding="utf-8")
        outputs = [self.steps / f"{self.count}.{name}" for name in ("out", "err")]
        for path in outputs:
            path.touch()
        inside = f"/tmp/steps/{self.count}"
        self.process.stdin.write(f". {inside}.sh </dev/null >>{inside}.out 2>>{inside}.{'out' if is_merged else 'err'}; echo $?\n".encode())
        answer = self.process.stdout.readline() if select.select([self.process.stdout], [], [], COMMAND_SECONDS)[0] else b""
        return int(answer) if answer else None, *(path.read_text(encoding="utf-8", errors="replace") for path in outputs)

    def close(self):
        """When the first process of a namespace ends, the kernel kills all others."""
        self.process.stdin.close()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


def show(label, lines):
    for line in lines:
        print(f"#   {label:9}{line}")


def run_step(shell, transcript, step, is_verbose):
    deadline = time.monotonic() + (REPEAT_SECONDS if step.is_repeated else 0)
    while True:
        status, stdout, stderr = shell.run(step.command, transcript.is_page)
        stdout, stderr = CHANGED_CLUSTER.sub("", stdout), CHANGED_CLUSTER.sub("", stderr)
        is_good = step.accepts(status, stdout, stderr)
        if is_good or status is None or time.monotonic() > deadline:
            break
        time.sleep(0.1)
    if is_verbose or not is_good:
        show(f"line {step.line}", step.command.splitlines())
        show("stdout", stdout.splitlines()[-60:])
        show("stderr", stderr.splitlines()[-60:])
    if not is_good:
        show("status", [f"{'no end' if status is None else status}, expected {step.status}"])
        show("expected", step.stdout + ["! " + line for line in step.stderr])
    return is_good


def run_transcript(transcript, is_verbose):
    folder = ROOT / "build/tutorial" / transcript.name
    shutil.rmtree(folder, ignore_errors=True)
    shell = Shell(folder)
    try:
        if transcript.is_page:
            shell.run("PATH=/tmp/kafka/bin:$PATH", True)
        is_good = all(run_step(shell, transcript, step, is_verbose) for step in transcript.steps)
    finally:
        shell.close()
    if is_good:
        shutil.rmtree(folder)
    else:
        show("its /tmp", [folder])
    return is_good


def run_captured(transcript, is_verbose):
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        return run_transcript(transcript, is_verbose), printed.getvalue()


@functools.cache
def why_missing(need):
    if need == "java":
        return subprocess.check_output(["bash", "-c", '. "$0" && kafka_missing', HERE.parent / "kafka-env.sh"], text=True).strip()
    if need.startswith("client:"):
        setup = subprocess.run([HERE.parent / "clients/set_up.sh", need.removeprefix("client:")], stdout=subprocess.PIPE, text=True)
        if setup.returncode == SETUP_SKIPS:
            return setup.stdout.strip()
        setup.check_returncode()
        return ""
    if need in FEATURE_OF and (reason := why_lacking(FEATURE_OF[need])):
        return reason
    if need in ("root", "cgroup", "namespaces"):
        return ""
    return "" if shutil.which(need, path=os.environ["PATH"] + ":/usr/sbin:/sbin") else f"{need} is not installed"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="only the transcripts whose names begin with one of these")
    parser.add_argument("--without-java", action="store_true", help="leave out those that need Java")
    parser.add_argument("--with-java", action="store_true", help="only those that need Java")
    parser.add_argument("--jobs", type=int, default=2, help="how many run side by side")
    parser.add_argument("-v", "--verbose", action="store_true", help="show every command and its output")
    options = parser.parse_args()
    sys.stdout.reconfigure(encoding="utf-8", line_buffering=True)
    paths = [path for path in sorted(HERE.glob("*.transcript")) + PAGES if path.name.startswith(tuple(options.names or [""]))]
    if not paths:
        parser.error("no transcript or page has such a name: give the name of its file, without the folder")
    chosen = [one for one in map(transcripts.read, paths) if not (options.without_java if "java" in one.needs else options.with_java)]
    passed = skipped = 0
    reasons = [next(filter(None, map(why_missing, ["unshare", "ip", "namespaces", *one.needs])), None) for one in chosen]
    with ProcessPoolExecutor(options.jobs) as pool:
        runs = [None if reason else pool.submit(run_captured, one, options.verbose) for one, reason in zip(chosen, reasons)]
        for transcript, reason, run in zip(chosen, reasons, runs):
            is_good, printed = run.result() if run else (False, "")
            print(f"{printed}{'ok' if is_good or reason else 'not ok'} - {transcript.name}: {transcript.title}{f' # SKIP {reason}' if reason else ''}")
            passed += is_good
            skipped += bool(reason)
    print(f"# tutorials: passed {passed} of {len(chosen)}, {skipped} skipped")
    return 0 if chosen and passed + skipped == len(chosen) else 1


if __name__ == "__main__":
    sys.exit(main())
