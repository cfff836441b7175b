"""`skiff verify`, whose clients move between two clusters."""
import atexit
import contextlib
import re
import signal
import subprocess
import urllib.request

from rig import TOOL, eventually, matches, read, reserve_port


class Verifier:
    def __init__(self, first, second):
        self.metrics = f"127.0.0.1:{reserve_port()}"
        options = f"--bootstrap-server {first.address} --move-to {second.address} --metrics {self.metrics} --rate 200 --partitions 3"
        with open("verify.log", "wb") as log:
            self.process = subprocess.Popen([TOOL, "verify", *options.split(), "--duration=1h", "--keep-topics"], stdout=log, stderr=log)
        atexit.register(self.process.kill)
        self.await_records()
        self.topic = re.search(r"topics (\S+)-\{in", read("verify.log"))[1]

    def count(self, name):
        with urllib.request.urlopen(f"http://{self.metrics}/metrics", timeout=30) as response:
            return sum(map(float, re.findall(rf"^skiff_verify_{name}\S* (\S+)", response.read().decode(), re.M)))

    def await_records(self):
        for name, more in (("records_acknowledged", 100), ("transactions_committed", 3)):
            assert eventually(lambda n=name: self.count(n)), read("verify.log")
            wanted = self.count(name) + more
            assert eventually(lambda n=name, w=wanted: self.count(n) >= w, 120), read("verify.log")

    def signal(self, text):
        before = read("verify.log").count(text)
        self.process.send_signal(signal.SIGUSR1)
        assert eventually(lambda: read("verify.log").count(text) > before, 120), read("verify.log")

    @contextlib.contextmanager
    def moving(self):
        self.signal("have stopped")
        yield
        self.signal("have moved")
        self.await_records()

    def finish(self):
        self.process.terminate()
        matches("skiff verify finds no anomaly", "^0: .*OK: no anomaly", f"{self.process.wait(180)}: {read('verify.log')}")
