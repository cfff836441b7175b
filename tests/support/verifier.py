"""`skiff verify` beside a test of rig.py."""

import atexit
import contextlib
import re
import signal
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator

from rig import TOOL, eventually, matches, read, reserve_port

PATIENCE_S = 900  # only a failing test waits this long
POLL_S = 1
# The verifier's own timeouts are short, to measure failovers. These suit a busy machine.
CLIENT_SETTINGS = {
    "metadata.max.age.ms": 60000,
    "fetch.max.wait.ms": 3000,
    "socket.timeout.ms": 60000,
    "request.timeout.ms": 30000,
    "session.timeout.ms": 45000,
    "max.poll.interval.ms": 300000,
}


def patiently(is_so: Callable[[], object]) -> object:
    """Like eventually(), for conditions that take minutes on a busy machine, and are expensive to test."""
    return eventually(lambda: is_so() or time.sleep(POLL_S), PATIENCE_S)


class Verifier:
    """The name is the prefix of its topics, and names its log."""

    def __init__(self, name: str, *options: str) -> None:
        self.name, self.metrics = name, f"127.0.0.1:{reserve_port()}"
        own = f"--prefix {name} --metrics {self.metrics} --timeout {PATIENCE_S}s --keep-topics"
        with open(name + ".log", "wb") as log:
            self.process = subprocess.Popen([TOOL, "verify", *own.split(), *options], stdout=log, stderr=log)
        atexit.register(self.process.kill)
        self.await_line("partitions")
        self.topic = re.search(r"topics (\S+)-\{in", self.log())[1]

    def log(self) -> str:
        return read(self.name + ".log")

    def await_that(self, is_so: Callable[[], object]) -> None:
        assert patiently(lambda: self.process.poll() is not None or is_so()) and self.process.poll() is None, self.log()[-3000:]

    def await_line(self, text: str, before: int = 0) -> None:
        self.await_that(lambda: self.log().count(text) > before)

    def values(self, name: str) -> list[float]:
        with urllib.request.urlopen(f"http://{self.metrics}/metrics", timeout=30) as response:
            return [float(value) for value in re.findall(rf"^skiff_verify_{name}\S* (\S+)", response.read().decode(), re.M)]

    def count(self, name: str) -> float:
        return sum(self.values(name))

    def await_more(self, name: str, more: int) -> None:
        wanted = self.count(name) + more
        self.await_that(lambda: self.count(name) >= wanted)

    def await_records(self) -> None:
        """Until new records have been acknowledged, consumed and copied. A single partition that stands still fails this."""
        self.await_line("all clients are running")
        self.await_more("records_acknowledged", 10)
        self.await_more("transactions_committed", 2)
        written = time.monotonic()
        self.await_that(lambda: time.monotonic() - written > max(self.values("pause_seconds")))

    def signal(self, text: str) -> None:
        before = self.log().count(text)
        self.process.send_signal(signal.SIGUSR1)
        self.await_line(text, before)

    @contextlib.contextmanager
    def moving(self) -> Iterator[None]:
        """With --move-to, the clients stop, and start again at the other cluster."""
        self.signal("have stopped")
        yield
        self.signal("have moved")
        self.await_records()

    def finish(self) -> None:
        self.process.terminate()
        report = f"{self.process.wait(2 * PATIENCE_S)}: {self.log()[-3000:]}"
        matches(f"skiff verify finds no anomaly in {self.name}", "^0: .*OK: no anomaly", report)
        for line in re.findall(r"(?m)^(?:produced|longest pause|replaced) .*", report):
            print("#", line, flush=True)
