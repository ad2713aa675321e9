#!/usr/bin/python3
"""Serves the working directory as a repository for restic's REST protocol, on the loopback port that the argument names."""

import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


class Handler(BaseHTTPRequestHandler):
    @property
    def file(self) -> Path:
        return Path("served", self.path.split("?")[0].lstrip("/"))

    def answer(self, status: int, body: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if "create=true" not in self.path:
            self.file.parent.mkdir(parents=True, exist_ok=True)
            self.file.write_bytes(body)
        self.answer(200)

    def do_DELETE(self) -> None:
        self.file.unlink(missing_ok=True)
        self.answer(200)

    def do_GET(self) -> None:
        if self.path.endswith("/"):
            self.answer(200, json.dumps([file.name for file in self.file.glob("*")]).encode())
        elif not self.file.is_file():
            self.answer(404)
        else:
            first, last = self.headers.get("Range", "bytes=0-").removeprefix("bytes=").split("-")
            self.answer(206 if "Range" in self.headers else 200, self.file.read_bytes()[int(first) : int(last) + 1 if last else None])

    do_HEAD = do_GET


if __name__ == "__main__":
    ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
