"""Three nodes that reach each other through proxies, as in a service mesh, and the ways to make one of them unhealthy.

Clients connect directly. Node N is the preferred leader of the topic led-by-N, which has one partition with three replicas.
"""
import contextlib
import os
import re
import signal
import socket
import threading
import time
from typing import Any

from caller import Caller
from cluster import Cluster
from node_process import Node
from rig import RELEASE_BUILD, eventually, write
from wire_cases import batch

DISK_FAULTS = {"flush": "fdatasync -1 .data/", "write": "pwritev -1 .data/"}
PROXY_FAULTS = ("proxy", "inbound", "outbound")
FAULTS = ("stop", *DISK_FAULTS, *PROXY_FAULTS, "clock")
IDS = range(3)
PROTOCOLS = {"INTERNAL": "PLAINTEXT", "CLIENT": "PLAINTEXT"}


def preload_faults(node: Node) -> Node:
    path = os.path.abspath(node.name)
    node.environment |= {"LD_PRELOAD": f"{RELEASE_BUILD}/disk-fault.so", "SKIFF_FAULT": path + ".fault", "SKIFF_CLOCK": path + ".clock"}
    return node


class Health:
    """Starts `cluster`, makes its nodes sick, and asks single nodes what they see."""

    def __init__(self, name: str, settings: dict[str, Any], has_proxies: bool = True, has_spare_disks: bool = False) -> None:
        """A spare disk has the metadata and some of the partitions, and no fault strikes it."""
        self.cluster = Cluster(name + "-", 3, {"min.insync.replicas": 2, **settings}, protocols=PROTOCOLS, listener="CLIENT")
        self.nodes = self.cluster.nodes
        self.passes = {(source, target): threading.Event() for source in IDS for target in IDS}
        self.heal()
        if has_proxies:
            self.advertise_proxies()
        for node in map(preload_faults, self.nodes):
            if has_spare_disks:
                node.settings["log.dirs"] = f"{os.path.abspath(node.name)}.spare,{node.settings['log.dirs']}"
        self.cluster.start()
        for i in IDS:
            self.cluster.create_on(f"led-by-{i}", *((i + step) % 3 for step in IDS))
        assert eventually(self.is_whole)

    def advertise_proxies(self) -> None:
        controllers = [self.add_proxy(i, node.ports["CONTROLLER"]) for i, node in enumerate(self.nodes)]
        for i, node in enumerate(self.nodes):
            internal = self.add_proxy(i, node.ports["INTERNAL"])
            addresses = {"INTERNAL": internal, "CLIENT": node.address("CLIENT"), "CONTROLLER": controllers[i]}
            node.settings |= {"advertised.listeners": ",".join(f"{listener}://{at}" for listener, at in addresses.items()),
                              "controller.quorum.voters": ",".join(f"{j}@{controllers[j]}" for j in IDS)}

    def add_proxy(self, target: int, port: int) -> str:
        def copy(data: bytes, source: socket.socket, sink: socket.socket, passes: threading.Event) -> None:
            with contextlib.suppress(OSError):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while data := data or source.recv(65536):
                    passes.wait()
                    sink.sendall(data)
                    data = b""
            passes.wait()
            with contextlib.suppress(OSError):
                sink.shutdown(socket.SHUT_RDWR)

        def serve(client: socket.socket) -> None:
            with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as server:
                first = client.recv(65536)
                sender = re.match(rb"[a-z-]+(\d)", first[14:])  # the client id of a node has its number
                passes = self.passes[int(sender[1]) if sender else target, target]
                threading.Thread(target=copy, args=(b"", server, client, passes), daemon=True).start()
                copy(first, client, server, passes)

        def accept() -> None:
            while True:
                threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

        listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=accept, daemon=True).start()
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def afflict(self, sick: int, fault: str) -> None:
        node = self.nodes[sick]
        if fault == "stop":
            node.process.send_signal(signal.SIGSTOP)
        if fault in DISK_FAULTS:
            write(node.name + ".fault", DISK_FAULTS[fault])
        if fault == "clock":
            write(node.name + ".clock", "-4000")
        for other in set(IDS) - {sick}:
            if fault in ("proxy", "inbound"):
                self.passes[other, sick].clear()
            if fault in ("proxy", "outbound"):
                self.passes[sick, other].clear()

    def heal(self) -> None:
        for passes in self.passes.values():
            passes.set()
        for node in self.nodes:
            write(node.name + ".fault", "")
            write(node.name + ".clock", "0")
            if node.process:
                node.process.send_signal(signal.SIGCONT)

    def ask(self, node: int, api: str, version: int, request: dict[str, Any], seconds: float) -> Any:
        caller = Caller(self.nodes[node].ports["CLIENT"])
        with caller.socket:
            caller.socket.settimeout(seconds)
            return caller.ask(api, version, request)

    def partition(self, led_by: int, seen_by: int) -> dict[str, Any]:
        return self.partition_of(f"led-by-{led_by}", seen_by)

    def partition_of(self, name: str, seen_by: int) -> dict[str, Any]:
        topic = self.ask(seen_by, "Metadata", 9, {"Topics": [{"Name": name}]}, 10)["Topics"][0]
        return topic["Partitions"][0] if topic["Partitions"] else {"LeaderId": -1, "IsrNodes": []}

    def takes_record(self, led_by: int, seen_by: int, seconds: float = 1) -> bool:
        """Looks the leader up, and sends it one record with acks=all. A timeout is an OSError."""
        data = [{"Name": f"led-by-{led_by}", "PartitionData": [{"Index": 0, "Records": batch(timestamp=int(time.time() * 1000))}]}]
        request = {"TransactionalId": None, "Acks": -1, "TimeoutMs": 30000, "TopicData": data}
        response = self.ask(self.partition(led_by, seen_by)["LeaderId"], "Produce", 9, request, seconds)
        return response["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0

    def is_whole(self) -> bool:
        return all((state := self.partition(i, i))["LeaderId"] == i and len(state["IsrNodes"]) == 3 for i in IDS)
