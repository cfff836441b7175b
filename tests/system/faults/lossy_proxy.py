"""A TCP proxy that breaks a connection at the next request of one API, as a network would, or leads to another port, as a DNS name can."""

import contextlib
import socket
import struct
import threading
import weakref

PRODUCE = b"\0\0"


def frames(source):
    with source.makefile("rb") as stream:
        while len(size := stream.read(4)) == 4:
            yield size + stream.read(struct.unpack(">i", size)[0])


class LossyProxy:
    def __init__(self, target_port):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.bootstrap = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.api_key = PRODUCE
        self.next_loss = None  # "close" or "lose_answer"
        self.repeats_loss = False
        self.on_loss = lambda: None
        self.target_port = target_port  # for new connections
        self.clients = []
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            self.clients.append(weakref.ref(client))
            with contextlib.suppress(ConnectionRefusedError):
                self.connect(client, socket.create_connection(("127.0.0.1", self.target_port)))

    def close_connections(self):
        for client in filter(None, [reference() for reference in self.clients]):
            with contextlib.suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def connect(self, client, broker):
        lost_ids = set()

        def passes_request(frame):
            if frame[4:6] != self.api_key:
                return True
            loss, self.next_loss = self.next_loss, self.next_loss if self.repeats_loss else None
            if loss:
                self.on_loss()
            if loss == "lose_answer":
                lost_ids.add(frame[8:12])
            return loss != "close"

        for way in ((client, broker, passes_request), (broker, client, lambda frame: frame[4:8] not in lost_ids)):
            threading.Thread(target=self.forward, args=way, daemon=True).start()

    @staticmethod
    def forward(source, target, passes):
        with contextlib.suppress(OSError):
            for frame in frames(source):
                if not passes(frame):
                    break
                target.sendall(frame)
        for end in (source, target):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
