#!/usr/bin/env python3
"""relay.py PORT FILE: a port mapping on localhost, for the doctor's transcripts.

FILE is read for each connection. It holds the port to relay to, or 0 to answer as a web server, and optionally a JSON object with
fields that replace those of the answers to NodeFacts: a test cannot give a node another clock or version."""
import json
import socket
import socketserver
import struct
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import kmsg

PROTO = Path(__file__).resolve().parents[3] / "proto"
SCHEMA = kmsg.load(PROTO / "schema")
kmsg.load_tool_apis(PROTO / "tool_apis.def", SCHEMA)
ANSWER = SCHEMA["NodeFactsResponse"]


def read_frame(file):
    return file.read(int.from_bytes(file.read(4), "big"))


def framed(data):
    return struct.pack(">i", len(data)) + data


class Relay(socketserver.StreamRequestHandler):
    def handle(self):
        port, _, fields = Path(sys.argv[2]).read_text().strip().partition(" ")
        if port == "0":
            self.wfile.write(b"HTTP/1.0 400 Bad Request\r\n\r\n")
            return
        with socket.create_connection(("127.0.0.1", int(port))) as node, node.makefile("rb") as answers:
            while request := read_frame(self.rfile):
                node.sendall(framed(request))
                answer = read_frame(answers)
                key, version = struct.unpack_from(">hh", request)
                if fields and key == ANSWER.key:
                    answer = answer[:5] + kmsg.encode(ANSWER, version, kmsg.decode(ANSWER, version, answer[5:]) | json.loads(fields))
                self.wfile.write(framed(answer))


socketserver.ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Relay).serve_forever()
