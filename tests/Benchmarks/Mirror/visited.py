"""The service that visitors.py deploys. It writes a log line to /data every two milliseconds, and returns each UDP packet.

/film                 never ends
/upload/HOST/SECONDS  sends to that host, and answers with the bytes per second that have arrived
/import/SECONDS       starts to write a large file

On the next port, it logs each line that it gets to /data, and then answers it.
"""

import asyncio
import contextlib
import http.server
import socket
import threading
import time

PORT, CHUNK, MAX_IMPORT_BYTES = 8000, bytes(1 << 20), 2 << 30


def write_log() -> None:
    with open("/data/log", "ab", 0) as log:
        while log.write(b"working\n"):
            time.sleep(0.002)


def return_packets() -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as port:
        port.bind(("", PORT))
        while True:
            port.sendto(*port.recvfrom(2000))


def serve_crowd() -> None:
    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError), contextlib.closing(writer):
            while line := await reader.readline():
                log.write(line)
                writer.write(b"A small page\n")

    async def serve() -> None:
        await (await asyncio.start_server(answer, "0.0.0.0", PORT + 1, backlog=4096)).serve_forever()

    with open("/data/access.log", "ab", 0) as log:
        asyncio.run(serve())


def write_import(deadline: float) -> None:
    with open("/data/import", "wb", 0) as file:
        while time.monotonic() < deadline and file.tell() < MAX_IMPORT_BYTES:
            file.write(b"x" * len(CHUNK))


def upload(host: str, seconds: float) -> float:
    started = time.monotonic()
    with socket.create_connection((host, PORT)) as stream:
        while time.monotonic() < started + seconds:
            stream.sendall(CHUNK)
        stream.shutdown(socket.SHUT_WR)
        return int(stream.recv(99)) / (time.monotonic() - started)


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, format: str, *_: object) -> None:
        pass

    def do_GET(self) -> None:
        header = b"HTTP/1.0 200 OK\r\n\r\n"
        match self.path.split("/")[1:]:
            case ["film"]:
                with contextlib.suppress(OSError):
                    self.wfile.write(header)
                    while True:
                        self.wfile.write(CHUNK)
            case ["upload", host, seconds]:
                self.wfile.write(header + str(upload(host, float(seconds))).encode())
            case ["import", seconds]:
                threading.Thread(target=write_import, args=[time.monotonic() + float(seconds)]).start()
                self.wfile.write(header)
            case _:
                self.wfile.write(header + b"A small page")


for work in (write_log, return_packets, serve_crowd):
    threading.Thread(target=work, daemon=True).start()
http.server.ThreadingHTTPServer(("", PORT), Handler).serve_forever()
