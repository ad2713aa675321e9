"""A site whose behaviour depends on files of its machine."""

import os
import signal
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(500 if os.path.exists("/machine/error") else 200)
        self.end_headers()


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
if os.path.exists("/machine/crash"):
    sys.exit("this machine has no licence")
if os.path.exists("/machine/hang"):
    signal.pause()
HTTPServer(("", 8001), Handler).serve_forever()
