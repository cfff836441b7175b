"""The processes of the soak: three nodes, SeaweedFS and `skiff verify`."""

import json
import os
import re
import subprocess
import time
import urllib.parse
from collections.abc import Callable

import rig
from cluster import Cluster
from node_process import Node

TIMEOUT_S = 180
KEY_ID, SECRET = "tester", "not-a-secret"


class Problem(Exception):
    """Fails the soak, which still goes on with the next round."""


def wait_for(attempt: Callable[[], object]) -> None:
    """Repeats `attempt` until it raises no Problem."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            attempt()
            return
        except Problem as problem:
            if time.monotonic() > deadline:
                raise Problem(f"after {TIMEOUT_S} s: {problem}") from problem
        time.sleep(1)


def run(*command: str) -> str:
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
    except subprocess.TimeoutExpired as error:
        raise Problem(str(error)) from error
    if done.returncode != 0:
        raise Problem(f"{' '.join(command)}: status {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout


def terminate(process: subprocess.Popen[bytes], seconds: float = TIMEOUT_S) -> int:
    process.terminate()
    try:
        return process.wait(seconds)
    except subprocess.TimeoutExpired:
        process.kill()
        return process.wait()


class Store:
    """SeaweedFS. It names sockets in /tmp after its gRPC ports, so the usual ones would clash even across network namespaces."""

    def __init__(self, host: str) -> None:
        self.host, self.endpoint = host, f"http://{host}:8333"
        self.port_options = [f"-{service}.port.grpc={rig.reserve_port()}" for service in ("master", "volume", "filer", "s3")]
        os.mkdir("store")
        self.launch()
        wait_for(lambda: self.request("", "-X", "PUT"))

    def launch(self) -> None:
        command = ["weed", "server", "-dir=store", f"-ip={self.host}", "-s3", "-master.telemetry=false", "-master.volumeSizeLimitMB=256"]
        command += ["-volume.max=100", "-volume.preStopSeconds=0", "-filer.localSocket=store/filer.sock", "-s3.localSocket=store/s3.sock"]
        keys = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}
        with open("store.log", "ab") as log:
            self.process = subprocess.Popen(command + self.port_options, stdout=log, stderr=log, env=os.environ | keys)

    def request(self, path: str, *options: str) -> str:
        signed = ["--aws-sigv4", "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-u", f"{KEY_ID}:{SECRET}"]
        return run("curl", "-sSf", "-m", "5", *signed, *options, f"{self.endpoint}/skiff{path}")

    def object_sizes(self) -> list[int]:
        sizes: list[int] = []
        marker = ""
        while True:
            page = self.request(f"?marker={urllib.parse.quote(marker, safe='')}")
            sizes += map(int, re.findall(r"<Size>(\d+)<", page))
            if "<IsTruncated>true" not in page:
                return sizes
            marker = re.findall(r"<Key>([^<]+)<", page)[-1]


class Machine(Node):
    """A node in a network namespace, on a volume of its own."""

    def __init__(self, node_id: int, host: str, namespace_pid: str, server: str, store: Store) -> None:
        name = f"node{node_id}"
        self.id, self.host, self.volume = node_id, host, os.path.abspath(f"{name}.volume")
        self.launcher = ("nsenter", "--net", "--target", namespace_pid)
        self.should_run = False
        settings = {
            "log.dirs": f"{self.volume}/data",
            "num.shards": 2,
            "admin.http.listener": f"{host}:9644",
            "ssl.keystore.location": rig.certificate(name, f"/CN={name}", "ca", f"IP:{host}"),
            "ssl.truststore.location": os.path.abspath("ca.crt"),
            "default.replication.factor": 3,
            "min.insync.replicas": 2,
            "offsets.topic.replication.factor": 3,
            "offsets.topic.num.partitions": 3,
            "transaction.state.log.replication.factor": 3,
            "transaction.state.log.min.isr": 2,
            "transaction.state.log.num.partitions": 3,
            "remote.log.storage.system.enable": "true",
            "remote.log.storage.url": "s3://skiff/soak",
            "remote.log.storage.s3.endpoint": store.endpoint,
            "remote.log.storage.s3.access.key.id": KEY_ID,
            "remote.log.storage.s3.secret.access.key": SECRET,
            # Whatever grows up to a limit must reach it within minutes, or it would look like a leak.
            "remote.log.cache.bytes": 8 << 20,
            "remote.log.manager.task.interval.ms": 2000,
            "log.retention.check.interval.ms": 2000,
            "log.segment.delete.delay.ms": 2000,
            "log.journal.bytes": 4 << 20,
            "offsets.topic.snapshot.min.bytes": 128 << 10,
            "offsets.topic.segment.bytes": 1 << 20,
            "metadata.log.max.record.bytes.between.snapshots": 128 << 10,
        }
        super().__init__(name, {"CLIENTS": "SSL", "CONTROLLER": "SSL"}, settings, server, node_id)

    def check_alive(self) -> None:
        if self.should_run and self.process.poll() is not None:
            self.should_run = False
            rig.check(f"{self.name} does not exit by itself", False, f"status {self.process.returncode}\n{self.log()[-3000:]}")

    def ensure_running(self) -> None:
        self.check_alive()
        if not self.should_run:
            path = os.path.abspath(self.name)
            heap_log = {"LD_PRELOAD": os.path.abspath("heap-log.so"), "HEAP_LOG": f"{path}.heap"} if self.server == rig.SERVER else {}
            if heap_log:
                # This also limits a leader's cache of recent batches, which otherwise holds up to 16 MiB while the load pauses.
                # The clients' max.request.size must still fit.
                self.settings["queued.max.request.bytes"] = self.settings["socket.request.max.bytes"] = 512 << 10
            rig.write(f"{path}.heap", "")
            self.launch(TSAN_OPTIONS=f"log_path={path}.tsan", **heap_log)
            self.should_run = True

    def kill(self) -> None:
        self.check_alive()
        self.should_run = False
        super().kill()

    def stop(self) -> None:
        self.check_alive()
        self.should_run = False
        if status := terminate(self.process):
            rig.check(f"{self.name} stops with status 0", False, f"status {status}\n{self.log()[-3000:]}")

    def http(self, path: str) -> str:
        return run("curl", "-sSf", "-m", "3", f"http://{self.settings['admin.http.listener']}{path}")

    def metrics(self) -> dict[str, float]:
        return {name: float(value) for name, value in re.findall(r"(?m)^skiff_(\w+) (\S+)$", self.http("/metrics"))}


class Site:
    """The cluster and its object store."""

    def __init__(self, subnet: str, namespace_pids: list[str], server: str) -> None:
        rig.certificate("ca", "/CN=ca")
        self.store = Store(f"{subnet}.254")
        self.nodes = [Machine(i, f"{subnet}.{i + 1}", pid, server, self.store) for i, pid in enumerate(namespace_pids)]
        self.cluster = Cluster.of(self.nodes)
        tls = {"security.protocol": "SSL", "ssl.truststore.location": os.path.abspath("ca.crt")}
        client = rig.properties("client.properties", {**tls, "max.request.size": 500_000})
        self.client_options = ["--bootstrap-server", self.cluster.address, "--command-config", client]

    def tool(self, *arguments: str) -> str:
        return run(rig.TOOL, *arguments, *self.client_options)

    def controller(self) -> Machine:
        return self.nodes[self.cluster.controller()]

    def end_offsets(self) -> dict[tuple[str, int], int]:
        rows = re.findall(r"(?m)^(\S+):(\d+):(\d+)$", self.tool("get-offsets", "--exclude-internal-topics"))
        return {(topic, int(partition)): int(offset) for topic, partition, offset in rows}

    def require_health(self) -> None:
        for node in self.nodes:
            node.http("/ready")
            if node.metrics().get("broker_shards") != 2:
                raise Problem(f"{node.name} does not run two shards")
        view = json.loads(self.tool("node", "list", "--json"))
        if view["under_replicated_partitions"] or view["offline_partitions"]:
            raise Problem(f"not all replicas are in sync: {view}")
        self.store.request("/probe", "-X", "PUT", "-d", "probe")

    def recover(self) -> None:
        """Starts what is down, and waits until all replicas are in sync."""
        if self.store.process.poll() is not None:
            self.store.launch()
        for node in self.nodes:
            node.ensure_running()
        wait_for(self.require_health)

    def await_writes(self) -> None:
        first: dict[tuple[str, int], int] = {}

        def require_growth() -> None:
            now = self.end_offsets()
            first.update(now | first)
            idle = [partition for partition in first if now.get(partition, 0) <= first[partition]]
            if idle or not first:
                raise Problem(f"no new records in {idle or 'any topic'}")

        wait_for(require_growth)

    def retain_by_size(self) -> None:
        """Retention by age needs a steady leader or an hour of uptime (L-CLOCK), so under these faults the store would only grow.

        This size holds about 20 minutes. `skiff verify` is not told, because it would excuse any deletion; it still demands its 10 minutes.
        """
        for topic in {topic for topic, _ in self.end_offsets()}:
            self.tool("configs", "--alter", "--topic", topic, "--add-config", f"retention.ms=-1,retention.bytes={24 << 20}")


class Verifier:
    def __init__(self, cluster: Site) -> None:
        command = [rig.TOOL, "verify", *cluster.client_options, "--rate", "40", "--record-size", "2000", "--partitions", "4"]
        command += ["--replication-factor", "3"]
        for config in ("remote.storage.enable=true", "segment.ms=15000", "local.retention.ms=15000", "retention.ms=600000"):
            command += ["--topic-config", config]
        with open("verify.log", "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def finish(self) -> None:
        rig.check("skiff verify ran to the end", self.process.poll() is None)
        status = terminate(self.process, 600)
        for line in rig.read("verify.log").splitlines()[-25:]:
            print(f"# {line}")
        rig.same("skiff verify finds that all guarantees hold", 0, status)
