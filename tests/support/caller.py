"""One connection to a listener, with TLS and SASL written after their RFCs and independent of the broker's code."""
import base64
import hashlib
import hmac
import os
import socket
import ssl
import struct

import kmsg
from wire_peer import SCHEMA, Peer, header


class Closed(ConnectionError):
    """The broker has closed the connection."""


def tls_context(own=None, version=None, authority="ca.crt"):
    context = ssl.create_default_context(cafile=authority)
    if own:
        context.load_cert_chain(own)
    if version:
        context.minimum_version = context.maximum_version = version
    return context


def to_base64(data):
    return base64.b64encode(data).decode()


class Caller:
    def __init__(self, port, tls=None, session=None):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1", session=session)

    def receive(self, size):
        data = bytearray()
        while len(data) < size:
            part = self.socket.recv(size - len(data))
            if not part:
                raise Closed()
            data += part
        return bytes(data)

    def exchange(self, frame):
        try:
            self.socket.sendall(struct.pack(">i", len(frame)) + frame)
            return self.receive(struct.unpack(">i", self.receive(4))[0])
        except (ConnectionError, ssl.SSLError) as error:
            raise Closed() from error

    def ask(self, api, version, request):
        return Peer.read(None, api, version, self.exchange(header(api, version) + kmsg.encode(SCHEMA[api + "Request"], version, request)))

    def is_served(self):
        try:
            return bool(self.ask("Metadata", 12, {"Topics": []})["Brokers"])
        except Closed:
            return False

    def is_closed(self):
        """Waits for the broker's next move."""
        try:
            while self.socket.recv(4096):
                pass
        except (ConnectionError, ssl.SSLError):
            pass
        except TimeoutError:
            return False
        return True

    def choose(self, mechanism, version=1):
        return self.ask("SaslHandshake", version, {"Mechanism": mechanism})

    def say(self, text):
        return self.ask("SaslAuthenticate", 2, {"AuthBytes": text.encode()})

    # Each login returns the broker's last answer.

    def plain(self, user, password, wanted=""):
        self.choose("PLAIN")
        return self.say(f"{wanted}\0{user}\0{password}")

    def scram(self, bits, user, password, wanted="", extension="", change_nonce=lambda nonce: nonce):
        digest, head = f"sha{bits}", f"n,{'a=' + wanted if wanted else ''},"
        first = f"n={user.replace('=', '=3D').replace(',', '=2C')},r={os.urandom(12).hex()}{extension}"
        self.choose(f"SCRAM-SHA-{bits}")
        answer = self.say(head + first)
        if answer["ErrorCode"]:
            return answer
        challenge = answer["AuthBytes"].decode()
        self.offer = dict(part.split("=", 1) for part in challenge.split(","))
        salted = hashlib.pbkdf2_hmac(digest, password.encode(), base64.b64decode(self.offer["s"]), int(self.offer["i"]))
        final = f"c={to_base64(head.encode())},r={change_nonce(self.offer['r'])}"
        conversation = f"{first},{challenge},{final}".encode()
        key = hmac.digest(salted, b"Client Key", digest)
        proof = bytes(a ^ b for a, b in zip(key, hmac.digest(hashlib.new(digest, key).digest(), conversation, digest)))
        answer = self.say(f"{final},p={to_base64(proof)}")
        signature = hmac.digest(hmac.digest(salted, b"Server Key", digest), conversation, digest)
        assert answer["ErrorCode"] or answer["AuthBytes"].decode() == "v=" + to_base64(signature), "the broker's signature is wrong"
        return answer

    def bearer(self, token, wanted=""):
        self.choose("OAUTHBEARER")
        answer = self.say(f"n,{'a=' + wanted if wanted else ''},\1auth=Bearer {token}\1\1")
        return self.say("\1") if answer["AuthBytes"] else answer


def logged_in(port, user, password, tls=None):
    caller = Caller(port, tls)
    assert caller.plain(user, password)["ErrorCode"] == 0, f"{user} cannot log in"
    return caller
