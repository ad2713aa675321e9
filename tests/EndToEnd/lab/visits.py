"""visits.py: a service that stores visits in SQLite. A POST adds a visit with a unique name, and every response contains the count. On SIGTERM it finishes open requests and exits."""
import contextlib
import http.server
import os
import signal
import sqlite3
import threading

DATA = os.environ["PRYVD_DATA"] + "/visits.db"


def visits():
    return contextlib.closing(sqlite3.connect(DATA, timeout=10))


class Visit(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        name = self.rfile.read(int(self.headers.get("Content-Length") or 0)).decode()
        with visits() as database:
            if name:
                database.execute("INSERT INTO visits VALUES (?)", (name,))
                database.commit()
            number = str(database.execute("SELECT count(*) FROM visits").fetchone()[0]).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(number)))
        self.end_headers()
        self.wfile.write(number)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    daemon_threads = False
    request_queue_size = 1000


with visits() as database:
    database.execute("CREATE TABLE IF NOT EXISTS visits (name TEXT PRIMARY KEY)")
    database.commit()
server = Server(("0.0.0.0", int(os.environ["PRYVD_PORT_HTTP"])), Visit)
signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
server.serve_forever()
server.server_close()
