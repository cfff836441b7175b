"""One run of a long target: a copy of the commit, in which `make TARGET` runs in parts until it has a verdict."""

import contextlib
import fcntl
import json
import os
import signal
import subprocess
import time
from pathlib import Path
from typing import IO

from support.long.checkout import Checkout, abridge, clean_environment, is_documentation
from support.long.status import Line
from support.runner.journal import Journal


class TargetRun:
    """The file of its progress exists from the moment when the copy is complete until the verdict is written down."""

    def __init__(self, folder: Path, target: str) -> None:
        self.target = target
        self.copy = Checkout(folder / target)
        self.log, self.progress = folder / f"{target}.log", folder / f"{target}.json"
        self.journal = Journal(folder / f"{target}.journal")
        self.lock_file: IO[str] | None = None
        self.commit, self.seconds = "", 0.0

    def try_lock(self) -> bool:
        """Returns false if another process runs this target. The lock lasts as long as this object."""
        self.log.parent.mkdir(parents=True, exist_ok=True)
        self.lock_file = self.log.with_suffix(".lock").open("w")
        try:
            fcntl.flock(self.lock_file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return False
        self.load_progress()
        return True

    def load_progress(self) -> None:
        with contextlib.suppress(OSError, ValueError):
            if self.copy.root.exists():
                self.commit, self.seconds = json.loads(self.progress.read_text())

    def failed_programs(self) -> list[str]:
        return [result.program for result in self.journal.results() if result.failed]

    def save_progress(self) -> None:
        self.progress.write_text(json.dumps([self.commit, self.seconds]))

    def begin(self, source: Checkout, commit: str) -> None:
        for path in self.progress, self.journal.path, self.log:
            path.unlink(missing_ok=True)
        if self.copy.root.exists():
            self.remove_copy()
        source.copy(commit, self.copy.root)
        self.commit, self.seconds = commit, 0.0
        self.save_progress()

    def remove_copy(self) -> None:
        # Go leaves folders that are read-only, and a test that was killed may have left a mount, which must not be entered.
        self.copy.ask("find", ".", "-xdev", "-type", "d", "!", "-writable", "-exec", "chmod", "u+rwx", "{}", "+")
        self.copy.ask("rm", "-rf", "--one-file-system", str(self.copy.root))

    def make(self, arguments: list[str], minutes: float) -> int:
        # With CI=true a test that is skipped for lack of a tool fails, so that a green line means that the tests have run.
        variables = {"CI": "true", "TEST_JOURNAL": str(self.journal.path), "TEST_DEADLINE": str(time.time() + minutes * 60)}
        assert self.lock_file is not None
        # If this process is killed, make goes on. So a shell keeps the lock until make ends; a service that make starts must not get it.
        lock = self.lock_file.fileno()
        shell = ["bash", "-c", f'trap : TERM; make "$@" {lock}>&-; exit', "make"]
        began = time.monotonic()
        with self.log.open("a") as log:
            make = subprocess.Popen(
                [*shell, self.target, *arguments],
                pass_fds=[lock],
                cwd=self.copy.root,
                env=clean_environment() | variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        try:
            return make.wait()
        except KeyboardInterrupt:
            os.killpg(make.pid, signal.SIGTERM)
            make.wait()
            raise
        finally:
            self.seconds += time.monotonic() - began
            self.save_progress()

    def changed_code(self) -> list[str]:
        """Documentation may change in the copy, because compat-clients writes its results into the manual."""
        return self.copy.code_changed_since(self.commit) + [path for path in self.copy.uncommitted() if not is_documentation(path)]

    def run_part(self, arguments: list[str], minutes: float) -> Line | None:
        """Returns nothing if programs are left for another part."""
        pauses = self.journal.pauses()
        status = self.make(arguments, minutes)
        if status != 0 and self.journal.pauses() > pauses:
            return None
        if changed := self.changed_code():
            with self.log.open("a") as log:
                log.write(f"FAILED  The run does not speak for its commit, because these files of the copy differ: {abridge(changed)}\n")
        verdict = "green" if status == 0 and not changed and not self.failed_programs() else "red"
        return Line(self.target, verdict, self.commit, round(self.seconds / 60), time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()))

    def end(self, line: Line) -> None:
        """The copy of a red run stays, with the files of its failed tests."""
        self.progress.unlink()
        if line.verdict == "green":
            self.remove_copy()
