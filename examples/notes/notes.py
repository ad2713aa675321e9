"""A small service with two kinds of data: each note is an uploaded file and a row in SQLite. It knows nothing of failovers.

PUT /notes/NAME stores a note, GET /notes/NAME returns it, and GET / counts the notes.
"""

import os
import re
import sqlite3
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import TCPServer

MAX_UPLOAD_BYTES = 10 << 20
NOTE_PATH = re.compile(r"/notes/(\w[\w.-]{0,99})", re.ASCII)


def flush_folder(folder: Path) -> None:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


class Notes:
    def __init__(self, folder: Path) -> None:
        self._lock = threading.Lock()
        self._uploads = folder / "uploads"
        self._uploads.mkdir(exist_ok=True)
        self._database = sqlite3.connect(folder / "notes.db", isolation_level=None, check_same_thread=False)
        self._database.executescript(
            "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; CREATE TABLE IF NOT EXISTS notes (name TEXT PRIMARY KEY)"
        )

    def put(self, name: str, content: bytes) -> None:
        """Flushes the file before it commits the row, so that no row refers to a missing file after a power failure."""
        with self._lock:
            with open(self._uploads / ".partial", "wb") as file:
                file.write(content)
                file.flush()
                os.fsync(file.fileno())
            os.rename(file.name, self._uploads / name)
            flush_folder(self._uploads)
            self._database.execute("INSERT OR IGNORE INTO notes VALUES (?)", (name,))

    def get(self, name: str) -> bytes | None:
        with self._lock:
            has_row = self._database.execute("SELECT 1 FROM notes WHERE name = ?", (name,)).fetchall()
            upload = self._uploads / name
            return upload.read_bytes() if has_row and upload.exists() else None

    def count(self) -> int:
        with self._lock:
            return self._database.execute("SELECT count(*) FROM notes").fetchall()[0][0]


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        note = NOTE_PATH.fullmatch(self.path)
        if self.path == "/":
            self.reply(200, f"{os.environ['PRYVD_NODE']} serves {NOTES.count()} notes.\n".encode())
        elif note and (content := NOTES.get(note[1])) is not None:
            self.reply(200, content)
        else:
            self.reply(404, b"There is no such note.\n")

    def do_PUT(self) -> None:
        note = NOTE_PATH.fullmatch(self.path)
        length = self.headers.get("Content-Length", "")
        if not note or not length.isdecimal() or int(length) > MAX_UPLOAD_BYTES:
            self.reply(400, b"Send PUT /notes/NAME with a Content-Length of at most 10 MiB.\n")
        elif len(content := self.rfile.read(int(length))) == int(length):
            NOTES.put(note[1], content)
            self.reply(201, b"Stored.\n")

    def reply(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Health checks would fill the log."""


class Server(ThreadingHTTPServer):
    # HTTPServer would look up its own address in DNS, which can take seconds.
    server_bind = TCPServer.server_bind


NOTES = Notes(Path(os.environ["PRYVD_DATA"]))
Server((os.environ["PRYVD_BIND"], int(os.environ["PRYVD_PORT_HTTP"])), Handler).serve_forever()
