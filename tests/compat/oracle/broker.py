"""Connections to one broker, and the wait for its metadata."""

import random
import select
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import kmsg
from wire_peer import CLOSED, SCHEMA, SILENT, Peer, Unready, header

Message = dict[str, Any]
USERS = 32
USERS_PORT = 200  # above the first listener's
WAIT_SECONDS = 30


def attempts(seconds: float) -> Iterator[None]:
    deadline, pause = time.monotonic() + seconds, 0.002
    yield
    while time.monotonic() < deadline:
        time.sleep(pause)
        pause = min(pause * 2, 0.25)
        yield


def wait_for(what: str, condition: Callable[[], object]) -> None:
    if not any(condition() for _ in attempts(WAIT_SECONDS)):
        raise Unready(f"waited {WAIT_SECONDS} s for {what}")


def encode(api: str, version: int, body: Message, client_id: str = "oracle") -> bytes:
    head = header(api, version, struct.pack(">h", len(client_id)) + client_id.encode())
    frame = head + kmsg.encode(SCHEMA[api + "Request"], version, body)
    return struct.pack(">i", len(frame)) + frame


def is_readable(connection: socket.socket, seconds: float) -> bool:
    return bool(select.select([connection], [], [], seconds)[0])


def receive(connection: socket.socket) -> bytes | str:
    """The response to the only request in flight, or CLOSED or SILENT."""
    data = b""
    try:
        while len(data) < 4 + int.from_bytes(data[:4]):
            part = connection.recv(65536)
            if not part:
                return CLOSED
            data += part
    except TimeoutError:
        return SILENT
    except ConnectionError:
        return CLOSED
    return data[4:]


class Broker(Peer):
    def __init__(self, name: str, address: str) -> None:
        super().__init__(address)
        self.name = name
        self.idle: dict[str, list[socket.socket]] = {}
        self.marker_lock = threading.Lock()
        self.marker_written = self.marker_seen = random.randrange(1000, 1 << 30)

    def borrow(self, user: str = "") -> socket.socket:
        """A connection that the broker already reads from. Without a user it is the super user's."""
        try:
            return self.idle.setdefault(user, []).pop()
        except IndexError:
            connection = socket.create_connection((self.address[0], self.address[1] + (USERS_PORT if user else 0)), timeout=10)
        login = [("SaslHandshake", {"Mechanism": "PLAIN"}), ("SaslAuthenticate", {"AuthBytes": f"\0{user}\0secret".encode()})]
        for api, body in login if user else [("Metadata", {})]:
            self.insist(api, 1, body, kept=connection)
        return connection

    def give_back(self, connection: socket.socket, user: str = "") -> None:
        self.idle[user].append(connection)

    def exchange(self, frame: bytes) -> bytes:
        connection = self.borrow()
        connection.sendall(frame)
        response = receive(connection)
        if isinstance(response, str):
            connection.close()
            raise Unready(f"{self.name}: {response}")
        self.give_back(connection)
        return response

    def start_coordinators(self) -> None:
        for key_type, key in enumerate(("g", "x", "g:AAAAAAAAAAAAAAAAAAAAAg:0")):
            self.insist("FindCoordinator", 6, {"KeyType": key_type, "CoordinatorKeys": [key]})
        self.insist("OffsetFetch", 7, {"GroupId": "g"})
        self.insist("InitProducerId", 4, {"TransactionalId": "x", "TransactionTimeoutMs": 1000})
        self.await_metadata()

    def await_metadata(self) -> None:
        """Returns when the broker has applied all that the controller has committed.

        A marker is a change of a quota that limits nobody. Kafka shows a change before its replicas and coordinators have it, but it
        finishes one before it shows the next, so two markers are needed. Concurrent sequences share them."""
        needed = self.marker_written + 2
        while self.marker_seen < needed:
            with self.marker_lock:
                if self.marker_seen < needed:
                    self._pass_marker()

    def _pass_marker(self) -> None:
        self.marker_written += 1
        quota = {"Key": "connection_creation_rate", "Value": self.marker_written}
        entry = {"Entity": [{"EntityType": "ip", "EntityName": "127.0.0.9"}], "Ops": [quota]}
        self.exchange(encode("AlterClientQuotas", 0, {"Entries": [entry]}))
        describe = encode("DescribeClientQuotas", 0, {})
        wait_for(f"{self.name}'s metadata", lambda: self.exchange(describe).endswith(struct.pack(">d", self.marker_written)))
        self.marker_seen = self.marker_written
