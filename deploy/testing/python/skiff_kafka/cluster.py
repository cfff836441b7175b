"""Runs `skiff server --nodes`, and talks to it over its stdin and the nodes' admin ports."""

from __future__ import annotations

import base64
import json
import subprocess
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from http.client import HTTPConnection
from typing import Any
from urllib.parse import quote, urlsplit

from .program import find_program
from .rules import Rules

TIMEOUT_S = 30
MARKER_WAIT_S = 1  # a commit returns before its markers are written
RETRY_S = 0.02


class SkiffError(Exception):
    """The cluster has refused something, or has not done it in time."""


class _Unavailable(SkiffError):
    """A failover may end this."""


@dataclass(frozen=True)
class Record:
    partition: int
    offset: int
    timestamp: int | None
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]


def _bytes(field: str | dict[str, str] | None) -> bytes | None:
    if isinstance(field, dict):
        return base64.b64decode(field["base64"])
    return None if field is None else field.encode()


def _record(row: dict[str, Any]) -> Record:
    if row.get("truncated"):
        raise SkiffError(f"offset {row['offset']} of partition {row['partition']} is too large for records(): use a consumer")
    headers = [((_bytes(header["key"]) or b"").decode(errors="replace"), _bytes(header["value"])) for header in row["headers"]]
    return Record(row["partition"], row["offset"], row["timestamp"], _bytes(row["key"]), _bytes(row["value"]), headers)


@dataclass(frozen=True)
class Node:
    id: int
    address: str
    registry_url: str
    admin_url: str
    _kafka: Kafka

    def kill(self) -> None:
        """Ends the node with SIGKILL."""
        self._command("kill")

    def pause(self) -> None:
        """Freezes the node until resume(). Its connections stay open."""
        self._command("pause")

    def resume(self) -> None:
        self._command("resume")

    def restart(self) -> None:
        """Shuts the node down if it runs, and starts it with the same data and ports."""
        self._command("restart")

    def _command(self, verb: str) -> None:
        with self._kafka._rules.around_command(verb, self.id):
            self._kafka._command(f"{verb} {self.id}")


class Kafka:
    """A running cluster. It ends with stop(), with its `with` block, or with this process."""

    def __init__(self, nodes: int = 1, config: Mapping[str, str | int | float | bool] | None = None) -> None:
        command = [find_program(), "server", "--nodes", str(nodes), "--port", "0"]
        command += ["--print-json", "--stdin-commands", "--exit-with-parent", "--allow-faults"]
        for name, value in (config or {}).items():
            command += ["--override", f"{name}={str(value).lower() if isinstance(value, bool) else value}"]
        pipe = subprocess.PIPE
        # In a session of its own, the cluster survives Ctrl-C in a debugger.
        self._process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, start_new_session=True)
        self._lock = threading.Lock()
        addresses = self._reply()
        self.bootstrap: str = addresses["bootstrap"]
        self.nodes = [Node(node["id"], node["address"], node["registry_url"], node["admin_url"], self) for node in addresses["nodes"]]
        self._running = list(range(len(self.nodes)))
        self._rules = Rules(self._http, self._delete_rule, lambda: set(self._running))

    def __enter__(self) -> Kafka:
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def stop(self) -> None:
        """Ends the nodes and removes their data."""
        with self._lock:
            self._running = []
            if self._process.returncode is None:
                self._process.communicate(b"stop\n")

    @property
    def registry_url(self) -> str:
        """The schema registry of a running node."""
        return self._running_node().registry_url

    def warnings(self) -> str:
        """The warnings and errors that the nodes have logged, or why they cannot be read."""
        try:
            return str(self._command("warnings")["warnings"])
        except SkiffError as error:
            return str(error)

    def records(self, topic: str) -> list[Record]:
        """The topic's records, without those of aborted and open transactions."""
        began = time.monotonic()
        while True:
            waited = time.monotonic() - began
            try:
                rows = list(self._rows(topic))
                if waited > MARKER_WAIT_S or all(row.get("transaction") != "pending" for row in rows):
                    return [_record(row) for row in rows if row.get("transaction") in (None, "committed")]
            except _Unavailable:
                if waited > TIMEOUT_S:
                    raise
            time.sleep(RETRY_S)

    def leader_of(self, topic: str, partition: int = 0) -> Node:
        """Waits until a running node leads the partition."""
        deadline = time.monotonic() + TIMEOUT_S
        while time.monotonic() < deadline:
            with suppress(_Unavailable):
                partitions = self._http("GET", f"/topics/{quote(topic, safe='')}")["partitions"]
                if not 0 <= partition < len(partitions):
                    raise SkiffError(f"{topic} has no partition {partition}: it has {len(partitions)}")
                if (leader := partitions[partition]["leader"]) in self._running:
                    return self.nodes[int(leader)]
            time.sleep(RETRY_S)
        raise SkiffError(f"{topic}-{partition} has no running leader after {TIMEOUT_S} s")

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
        rule = self._rules.add(fault)
        try:
            yield
        except BaseException:
            with suppress(SkiffError, OSError):
                self._rules.close(rule)
            raise
        self._rules.close(rule)
        if not rule.hit:
            raise AssertionError(f"the fault was never hit: {fault}")

    def rebalance(self, group: str) -> None:
        self._do(action="rebalance", group=group)

    def evict_member(self, group: str, member: str | None = None) -> None:
        self._do(action="evict-member", group=group, member=member)

    def fence_producer(self, transactional_id: str) -> None:
        self._do(action="fence-producer", transactional_id=transactional_id)

    def expire_transaction(self, transactional_id: str) -> None:
        self._do(action="expire-transaction", transactional_id=transactional_id)

    def _do(self, **fields: str | None) -> None:
        self._http("POST", "/faults/do", {name: value for name, value in fields.items() if value is not None})

    def _rows(self, topic: str) -> Iterator[dict[str, Any]]:
        page: dict[str, Any] = {"more": True, "next": "earliest"}
        while page["more"]:
            page = self._http("GET", f"/topics/{quote(topic, safe='')}/records?limit=1000&from={page['next']}")
            if page["warnings"]:
                raise _Unavailable(f"cannot read {topic}: {'; '.join(page['warnings'])}")
            yield from page["records"]

    def _running_node(self) -> Node:
        if not self._running:
            raise SkiffError("no node is running")
        return self.nodes[self._running[0]]

    def _http(self, method: str, path: str, body: object = None) -> Any:
        with closing(HTTPConnection(urlsplit(self._running_node().admin_url).netloc, timeout=TIMEOUT_S)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            answer = json.load(response)
        if response.status >= 400:
            # The rules of a resumed node are not found until it is unfenced.
            raise (_Unavailable if response.status >= 500 or method == "DELETE" else SkiffError)(answer["error"])
        return answer

    def _delete_rule(self, rule_id: int) -> Any:
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            try:
                return self._http("DELETE", f"/faults/{rule_id}")
            except _Unavailable:
                if time.monotonic() > deadline:
                    raise
            time.sleep(RETRY_S)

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
            reply = self._reply()
            while reply["command"] != line:  # of a call that a timeout has interrupted
                reply = self._reply()
            self._running = reply["running"]
        if "error" in reply:
            raise SkiffError(reply["error"])
        return reply
