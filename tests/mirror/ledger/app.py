"""A service that confirms numbers without flushing them: over HTTP, over UDP, and in calls to a collector.

Usage: app.py COLLECTOR_ADDRESS
"""

import contextlib
import http.server
import json
import os
import socket
import sqlite3
import sys
import threading
import time

HTTP_PORT, UDP_PORT, COLLECTOR_PORT, ROUTED_PORT = 8000, 8001, 8002, 8003
lock, database = threading.Lock(), sqlite3.connect("/data/rows.db", isolation_level=None, check_same_thread=False)
database.executescript("pragma journal_mode=wal; pragma synchronous=NORMAL; create table if not exists t (name)")
os.makedirs("/data/files", exist_ok=True)
# Reading all uploads can take longer than a client waits, so each process reads them once.
complete_files: set[str] = set()


def query(text: str, *values: str) -> list[str]:
    with lock:
        return [name for name, in database.execute(text, values)]


class Requests(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def log_message(self, *_: object) -> None:
        pass

    def answer(self, names: list[str]) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(body := json.dumps(names).encode())))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self) -> None:
        kind, name = self.path.split("/")[1:]
        if kind == "row":
            query("insert into t values (?)", name)
        else:
            with open(f"/data/files/{name}", "w") as file:
                file.write(name * 100)
        self.answer([name])

    def do_GET(self) -> None:
        if self.path == "/last":
            self.answer(query("select name from t order by rowid desc limit 1"))
            return
        names = os.listdir("/data/files")
        complete_files.update(name for name in names if name not in complete_files and open(f"/data/files/{name}").read() == name * 100)
        files = [name for name in names if name in complete_files]
        lines = open("/data/lines").read().split() if os.path.exists("/data/lines") else []
        self.answer(query("select name from t") + files + lines)


def serve_datagrams() -> None:
    port = socket.socket(type=socket.SOCK_DGRAM)
    port.bind(("", UDP_PORT))
    while True:
        name, sender = port.recvfrom(100)
        query("insert into t values (?)", name.decode())
        port.sendto(name, sender)


def call_collector() -> None:
    while True:
        with contextlib.suppress(OSError), socket.create_connection((sys.argv[1], COLLECTOR_PORT), 3) as call:
            while True:
                query("insert into t values (?)", name := f"call-{time.time_ns()}")
                call.sendall(f"{name}\n".encode())
                time.sleep(0.05)
        time.sleep(0.2)


for work in (serve_datagrams, call_collector, http.server.ThreadingHTTPServer(("", ROUTED_PORT), Requests).serve_forever):
    threading.Thread(target=work, daemon=True).start()
http.server.ThreadingHTTPServer(("", HTTP_PORT), Requests).serve_forever()
