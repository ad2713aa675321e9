"""Passes TCP connections on with a delay in each direction. Not every kernel has netem.

Usage: delay.py PORT TARGET_PORT ROUND_TRIP_MS     TARGET_PORT 0 stands for the address from which a rule has redirected a connection.
"""

import contextlib
import queue
import socket
import sys
import threading
import time

ORIGINAL_DESTINATION = 80


def forward(source: socket.socket, target: socket.socket, delay: float) -> None:
    def deliver() -> None:
        with contextlib.suppress(OSError):
            while (item := pending.get())[1]:
                time.sleep(max(0.0, item[0] - time.monotonic()))
                target.sendall(item[1])
            target.shutdown(socket.SHUT_RDWR)

    pending: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
    target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    threading.Thread(target=deliver).start()
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 20):
            pending.put((time.monotonic() + delay, data))
    pending.put((0, b""))


def original_address(client: socket.socket) -> tuple[str, int]:
    address = client.getsockopt(socket.SOL_IP, ORIGINAL_DESTINATION, 16)
    return socket.inet_ntoa(address[4:8]), int.from_bytes(address[2:4], "big")


def main(port: int, target_port: int, round_trip_ms: int) -> None:
    with socket.create_server(("127.0.0.1", port)) as server:
        while True:
            client = server.accept()[0]
            try:
                ends = client, socket.create_connection(("127.0.0.1", target_port) if target_port else original_address(client))
            except ConnectionRefusedError:
                client.close()
                continue
            for source, target in (ends, ends[::-1]):
                threading.Thread(target=forward, args=(source, target, round_trip_ms / 2000)).start()


main(*map(int, sys.argv[1:]))
