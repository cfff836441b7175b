"""Behaves on localhost:2181 as a ZooKeeper does: answers the word srvr, and closes the connection at anything else."""
import socket

with socket.create_server(("127.0.0.1", 2181)) as server:
    print("listening", flush=True)
    while True:
        with server.accept()[0] as connection:
            if connection.recv(4) == b"srvr":
                connection.sendall(b"Zookeeper version: 3.8.4\nMode: standalone\n")
