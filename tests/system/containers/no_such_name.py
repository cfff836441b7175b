"""no_such_name.py ADDRESS: a DNS server that knows no name. Docker passes on those of removed containers, and would wait for an answer."""

import socket
import sys

NXDOMAIN = b"\x81\x83"

server = socket.socket(type=socket.SOCK_DGRAM)
server.bind((sys.argv[1], 53))
while True:
    query, client = server.recvfrom(4096)
    server.sendto(query[:2] + NXDOMAIN + query[4:], client)
