"""receiver.py ADDRESS PORT: a webhook that appends each notification to notifications.jsonl."""

import http.server
import sys


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        with open("notifications.jsonl", "ab") as record:
            record.write(self.rfile.read(int(self.headers["Content-Length"])).strip() + b"\n")
        self.send_response(204)
        self.end_headers()


http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
