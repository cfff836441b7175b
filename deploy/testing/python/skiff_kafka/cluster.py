"""Runs `skiff server --nodes`, and turns each method into a line on its stdin (broker/cli/fixture/README.md)."""

import base64
import json
import subprocess
import threading
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

from .program import find_program

RETRY_S = 0.02

# The garbage collector would close the pipes of a cluster whose user has kept only its address, and that would end it.
_started: set[Kafka] = set()


class SkiffError(Exception):
    """The cluster has refused something, or has not done it in time."""


@dataclass(frozen=True)
class Record:
    partition: int
    offset: int
    timestamp: int | None
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]


def _from_base64(text: str | None) -> bytes | None:
    return None if text is None else base64.b64decode(text)


def _to_base64(data: bytes | str | None) -> str | None:
    return None if data is None else base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


def _record(row: dict[str, Any]) -> Record:
    headers = [(header["key"], _from_base64(header["value"])) for header in row["headers"]]
    return Record(row["partition"], row["offset"], row["timestamp"], _from_base64(row["key"]), _from_base64(row["value"]), headers)


@dataclass(frozen=True)
class Node:
    id: int
    address: str
    registry_url: str
    admin_url: str
    _kafka: Kafka

    def kill(self) -> None:
        """Ends the node with SIGKILL."""
        self._kafka._command(f"kill {self.id}")

    def pause(self) -> None:
        """Freezes the node until resume(). Its connections stay open."""
        self._kafka._command(f"pause {self.id}")

    def resume(self) -> None:
        self._kafka._command(f"resume {self.id}")

    def restart(self) -> None:
        """Shuts the node down if it runs, and starts it with the same data and ports."""
        self._kafka._command(f"restart {self.id}")


class Kafka:
    """A running cluster. It ends with stop(), with its `with` block, or with this process.

    `port` and `registry_port` are those of the first node, and the others follow. With 0 the system chooses them.
    """

    def __init__(
        self,
        nodes: int = 1,
        config: Mapping[str, str | int | float | bool] | None = None,
        *,
        port: int = 0,
        registry_port: int = 0,
        host: str = "127.0.0.1",
    ) -> None:
        command = [find_program(), "server", "--nodes", str(nodes), "--port", str(port), "--registry-port", str(registry_port)]
        command += ["--host", host, "--print-json", "--stdin-commands", "--exit-with-parent", "--allow-faults"]
        for name, value in (config or {}).items():
            command += ["--override", f"{name}={str(value).lower() if isinstance(value, bool) else value}"]
        pipe = subprocess.PIPE
        # In a session of its own, the cluster survives Ctrl-C in a debugger.
        self._process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, start_new_session=True)
        self._lock = threading.Lock()
        self._unread_replies = 0
        addresses = self._reply()
        self.bootstrap: str = addresses["bootstrap"]
        self.nodes = [Node(node["id"], node["address"], node["registry_url"], node["admin_url"], self) for node in addresses["nodes"]]
        self._running = list(range(len(self.nodes)))
        _started.add(self)

    def __enter__(self) -> Kafka:
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def stop(self) -> None:
        """Ends the nodes and removes their data."""
        with self._lock:
            self._running = []
            _started.discard(self)
            if self._process.returncode is None:
                self._process.communicate(b"stop\n")

    @property
    def registry_url(self) -> str:
        """The schema registry of a running node."""
        if not self._running:
            raise SkiffError("no node is running")
        return self.nodes[self._running[0]].registry_url

    def warnings(self) -> str:
        """The warnings and errors that the nodes have logged, or why they cannot be read."""
        try:
            return str(self._command("warnings")["warnings"])
        except SkiffError as error:
            return str(error)

    def create_topic(self, topic: str, partitions: int | None = None, config: Mapping[str, str | int | float | bool] | None = None) -> None:
        self._ask("create-topic", topic=topic, partitions=partitions, config=dict(config or {}))

    def send(
        self,
        topic: str,
        value: bytes | str | None,
        *,
        key: bytes | str | None = None,
        headers: Mapping[str, bytes | str | None] | Iterable[tuple[str, bytes | str | None]] = (),
        partition: int | None = None,
        timestamp: int | None = None,
        key_subject: str | None = None,
        value_subject: str | None = None,
    ) -> None:
        """Writes one record. With a subject, the key or value is JSON, which the subject's latest schema encodes."""
        pairs = headers.items() if isinstance(headers, Mapping) else headers
        self._ask(
            "send",
            topic=topic,
            key=_to_base64(key),
            value=_to_base64(value),
            headers=[{"key": name, "value": _to_base64(data)} for name, data in pairs],
            partition=partition,
            timestamp=timestamp,
            key_subject=key_subject,
            value_subject=value_subject,
        )

    def records(self, topic: str, count: int = 0, *, timeout: float = 30, decode: bool = False) -> list[Record]:
        """The topic's committed records, once there are at least `count`. With `decode`, keys and values with a schema become JSON."""
        reply = self._ask("records", topic=topic, count=count, timeout_ms=round(timeout * 1000), decode=decode)
        return [_record(row) for row in reply["records"]]

    def leader_of(self, topic: str, partition: int = 0) -> Node:
        """Waits until a running node leads the partition."""
        return self.nodes[int(self._ask("leader", topic=topic, partition=partition)["leader"])]

    @contextmanager
    def fault(
        self,
        *,
        api: str | None = None,
        topic: str | None = None,
        group: str | None = None,
        client_id: str | None = None,
        error: str | None = None,
        error_after: str | None = None,
        lose_answer: bool | None = None,
        close: bool | None = None,
        hang: bool | None = None,
        delay_ms: int | None = None,
        throttle_ms: int | None = None,
        times: int | None = 1,
        after: int | None = None,
        rate: float | None = None,
        seed: int | None = None,
        any_error: bool | None = None,
    ) -> Iterator[None]:
        """Injects a fault during the block, which fails if no request has hit it. With `times=None` there is no limit."""
        fault = {name: value for name, value in locals().items() if name != "self" and value is not None}
        block = self._ask("begin-fault", rule=fault)["id"]
        try:
            yield
        except BaseException:
            with suppress(SkiffError):
                self._ask("end-fault", id=block)
            raise
        if not self._ask("end-fault", id=block)["hits"]:
            raise AssertionError(f"the fault was never hit: {fault}")

    def rebalance(self, group: str) -> None:
        self._do(action="rebalance", group=group)

    def evict_member(self, group: str, member: str | None = None) -> None:
        self._do(action="evict-member", group=group, member=member)

    def fence_producer(self, transactional_id: str) -> None:
        self._do(action="fence-producer", transactional_id=transactional_id)

    def expire_transaction(self, transactional_id: str) -> None:
        self._do(action="expire-transaction", transactional_id=transactional_id)

    def _do(self, **action: str | None) -> None:
        self._ask("do", action=action)

    def _ask(self, verb: str, **members: object) -> Any:
        while "waiting_since" in (reply := self._command(f"{verb} {json.dumps(members)}")):
            members["waiting_since"] = reply["waiting_since"]
            time.sleep(RETRY_S)
        return reply

    def _reply(self) -> Any:
        assert self._process.stdout
        if line := self._process.stdout.readline():
            return json.loads(line)
        reason = self._process.communicate()[1].decode(errors="replace").strip()
        raise SkiffError(reason or f"skiff has exited with status {self._process.returncode}")

    def _command(self, line: str) -> Any:
        assert self._process.stdin
        with self._lock:
            if self._process.returncode is not None:
                raise SkiffError("the cluster has stopped")
            with suppress(BrokenPipeError):  # _reply() says why
                self._process.stdin.write(f"{line}\n".encode())
                self._process.stdin.flush()
            self._unread_replies += 1
            while self._unread_replies:  # a timeout may have interrupted an earlier call
                reply = self._reply()
                self._unread_replies -= 1
            self._running = reply["running"]
        if "error" in reply:
            raise SkiffError(reply["error"])
        return reply
