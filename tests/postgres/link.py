"""A slow, unreliable connection to a server on the lab's own loopback interface."""

import re
import socket
import threading
import time
from contextlib import suppress

OUTSIDE = "10.77.0.254"
BYTES_PER_SECOND = 50e6 / 8
REQUEST = re.compile(rb"(GET|PUT|POST|HEAD|DELETE) (\S+) HTTP/1.1\r\n")
FAILURE_INTERVAL = 97


class Link:
    """Both directions share 50 Mbit/s, and about one HTTP request in a hundred loses its connection."""

    def __init__(self, port: int) -> None:
        self.port, self.is_slow, self.drops_next = port, True, False
        self.requests: list[tuple[float, str, str]] = []
        self.bytes = {"up": 0, "down": 0}
        self.free_at, self.lock = 0.0, threading.Lock()
        self.flowing = threading.Event()
        self.flowing.set()
        threading.Thread(target=self.accept, args=[socket.create_server((OUTSIDE, port))], daemon=True).start()

    def accept(self, listener: socket.socket) -> None:
        while True:
            client, _ = listener.accept()
            server = socket.create_connection(("127.0.0.1", self.port))
            for arguments in ((client, server, "up"), (server, client, "down")):
                threading.Thread(target=self.forward, args=arguments, daemon=True).start()

    def forward(self, source: socket.socket, target: socket.socket, direction: str) -> None:
        total = 0
        with suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                total += len(data)
                if request := REQUEST.match(data):
                    verb, path = request[1].decode(), request[2].decode()
                    self.requests.append((time.time(), "LIST" if "prefix=" in path else verb, path))
                    # The oldest restic does not repeat the request with which it opens a repository.
                    if len(self.requests) % FAILURE_INTERVAL == 0 and not path.endswith("config"):
                        break
                if self.drops_next and total > 5e6:
                    self.drops_next = False
                    break
                self.transmit(len(data), direction)
                target.sendall(data)
        for end in (source, target):
            with suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def transmit(self, size: int, direction: str) -> None:
        self.flowing.wait()
        with self.lock:
            self.bytes[direction] += size
            self.free_at = end = max(self.free_at, time.monotonic()) + self.is_slow * size / BYTES_PER_SECOND
        time.sleep(max(0, end - time.monotonic()))
