"""The service that distances.py deploys. Its volume is /data.

/step/FOLDER/NAME  runs a step of workloads.py, and answers with its seconds and those of the whole request
/uploads           starts to store 200 uploads a second, as PHP does: a temporary file, a rename, and no flush
/page              sends 50 queries to PostgreSQL
"""

import functools
import http.server
import os
import threading
import time
import urllib.parse
from pathlib import Path
from typing import Any

import psycopg2
from workloads import file_steps

DATA, QUERIES = Path("/data"), 50
STEPS = file_steps(Path("/tmp"))


def store_uploads() -> None:
    while True:
        (DATA / "part").write_bytes(os.urandom(30_000))
        (DATA / "part").rename(DATA / "upload")
        time.sleep(0.005)


@functools.cache
def database() -> Any:
    connection = psycopg2.connect(host="db", user="postgres", password="bench")
    connection.autocommit = True
    return connection.cursor()


def answer(words: list[str]) -> str:
    started = time.monotonic()
    match words:
        case ["step", folder, name]:
            (DATA / folder).mkdir(exist_ok=True)
            return f"{STEPS[name](DATA / folder)} {time.monotonic() - started}"
        case ["uploads"]:
            threading.Thread(target=store_uploads, daemon=True).start()
        case ["page"]:
            for number in range(QUERIES):
                database().execute("select relname from pg_class where oid = %s", [1247 + number])
                database().fetchall()
    return ""


class Handler(http.server.BaseHTTPRequestHandler):
    disable_nagle_algorithm = True
    wbufsize = -1

    def do_GET(self) -> None:
        content = answer(urllib.parse.unquote(self.path).split("/")[1:]).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)


http.server.HTTPServer(("", 8000), Handler).serve_forever()
