"""One node of a test: its ports, config, process and log."""

import atexit
import glob
import json
import os
import signal
import subprocess
import sys
import time

from rig import SERVER, check, eventually, failures, finish, properties, read, reserve_port


class Node:
    """A broker and controller. `protocols` has the security protocol of each listener; the first is that of the brokers."""

    host = "127.0.0.1"
    launcher = ()  # a command that executes the server, such as nsenter
    flags = ()  # of the server

    def __init__(self, name, protocols, settings, server=SERVER, node_id=1):
        self.name, self.server, self.process = name, server, None
        self.environment = {}  # for each start
        protocols = {**protocols, "CONTROLLER": protocols.get("CONTROLLER", "PLAINTEXT")}
        self.ports = {listener: reserve_port() for listener in protocols}
        self.settings = {
            "node.id": node_id,
            "process.roles": "broker,controller",
            "log.dirs": os.path.abspath(name + ".data"),
            "controller.quorum.voters": f"{node_id}@{self.address('CONTROLLER')}",
            "controller.listener.names": "CONTROLLER",
            "listeners": ",".join(f"{listener}://{self.address(listener)}" for listener in protocols),
            "listener.security.protocol.map": ",".join(f"{listener}:{protocol}" for listener, protocol in protocols.items()),
            "inter.broker.listener.name": next(iter(protocols)),
            "group.initial.rebalance.delay.ms": 0,
            "offsets.topic.replication.factor": 1,
            "offsets.topic.num.partitions": 1,
            "transaction.state.log.replication.factor": 1,
            "transaction.state.log.min.isr": 1,
            "transaction.state.log.num.partitions": 1,
            "share.coordinator.state.topic.num.partitions": 1,
            "share.coordinator.state.topic.replication.factor": 1,
            "share.coordinator.state.topic.min.isr": 1,
            **settings,
        }
        atexit.register(self.abandon)

    def address(self, listener):
        return f"{self.host}:{self.ports[listener]}"

    def serve_http(self, setting="admin.http.listener"):
        self.settings[setting] = f"{self.host}:{reserve_port()}"

    def drop_controller_role(self):
        listeners = (each for each in self.settings["listeners"].split(",") if not each.startswith("CONTROLLER:"))
        self.settings |= {"process.roles": "broker", "listeners": ",".join(listeners)}

    def config(self, **changes):
        return properties(self.name + ".properties", {**self.settings, **changes})

    def launch(self, **environment):
        self.log_start = len(self.log()) if self.process else 0
        with open(self.name + ".log", "ab") as log:
            self._log_start_byte = log.tell()
            self.process = subprocess.Popen(
                [*self.launcher, self.server, "server", "--config", self.config(), *self.flags],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env={**os.environ, "KAFKA_LOG_LEVEL": "info", **self.environment, **environment},
            )
        return self

    def await_start(self):
        """Ends the test if the node exits first."""
        with open(self.name + ".log", "rb") as log:
            log.seek(self._log_start_byte)
            lines = bytearray()

            def has_started():
                lines.extend(log.read())
                return b"Kafka Server started" in lines

            eventually(lambda: has_started() or not self.is_running(), 180)
            if not has_started():
                check(f"node {self.name} starts", False)
                finish()
        return self

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def start(self, **environment):
        return self.launch(**environment).await_start()

    def log(self):
        return read(self.name + ".log")

    def _is_starting(self):
        """Until a node has recovered its logs, it does not handle SIGTERM, which then ends it at once."""
        if not self.is_running():
            return False
        caught = read(f"/proc/{self.process.pid}/status").partition("SigCgt:")[2].split()[0]
        return not int(caught, 16) >> (signal.SIGTERM - 1) & 1

    def stop(self):
        """A sanitizer's finding, such as a leak, changes the status."""
        eventually(lambda: self.server != SERVER or self.launcher or not self._is_starting())
        self.process.send_signal(signal.SIGTERM)
        if self.process.wait(120) != 0 and self.server == SERVER:
            check(f"node {self.name} ends with status 0", False, self.log()[-6000:])

    def kill(self):
        self.process.kill()
        self.process.wait()

    def abandon(self):
        """Kills the node, and shows the end of its log if the test has failed."""
        if self.is_running():
            self.process.kill()
            self.process.wait()
        if self.process and (failures or hasattr(sys, "last_value")):
            print(f"--- the end of {self.name}.log\n{self.log()[-3000:]}")

    def takes_snapshot(self, create_topic):
        """Creates topics until all that is in the metadata now is in a snapshot."""

        def snapshots():
            return set(glob.glob(self.name + ".data/**/controller/*.snapshot", recursive=True))

        for _ in range(2):
            before = snapshots()
            if not eventually(lambda b=before: create_topic(f"filler-{time.monotonic_ns()}") and snapshots() - b):
                return False
        return True

    def audit(self):
        return [json.loads(line) for line in read(self.settings["audit.log.file"]).splitlines()]
