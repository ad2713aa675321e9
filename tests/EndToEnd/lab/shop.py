"""shop.py web|worker|migrate: the services of a small shop that keeps its orders in PostgreSQL and its jobs in Redis."""

import glob
import os
import signal
import sys
import threading
import time
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2
import redis

VERSION = "v1"
IS_BROKEN = False
SERVER_ID = uuid.uuid4()

jobs = redis.from_url(os.environ["REDIS_URL"], socket_timeout=10)
pool = []
pool_size = threading.Semaphore(10)


def query(statement, *values):
    """Runs a statement once. After a failure all idle connections are dropped, and the caller gets the error."""
    with pool_size:
        try:
            connection = pool.pop()
        except IndexError:
            connection = None
        try:
            connection = connection or psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=10, tcp_user_timeout=10_000)
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(statement, values or None)
        except psycopg2.Error:
            pool.clear()
            raise
        rows = cursor.fetchall() if cursor.description else []
        pool.append(connection)
        return rows


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.answer(lambda: self.path == "/healthz" or query("select max(id) from orders"))

    def do_POST(self):
        item = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.answer(lambda: jobs.lpush("jobs", query("insert into orders(item) values (%s) returning id", item)[0][0]))

    def answer(self, work):
        try:
            work()
            status, text = 200, f"{VERSION} {SERVER_ID}"
        except (psycopg2.Error, redis.RedisError) as error:
            status, text = 500, str(error)
        self.send_response(status)
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


def web():
    if IS_BROKEN:
        sys.exit(f"web {VERSION} cannot start")
    ThreadingHTTPServer.daemon_threads = False
    ThreadingHTTPServer.request_queue_size = 1024
    with ThreadingHTTPServer(("", 8000), Handler) as server:
        signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
        print(f"web {VERSION} is listening")
        server.serve_forever()


def worker():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    print(f"worker {VERSION} has started")
    while True:
        try:
            if job := jobs.brpop("jobs", 2):
                query("update orders set done = true where id = %s", int(job[1]))
        except (psycopg2.Error, redis.RedisError) as error:
            print(error)
            time.sleep(1)


def migrate():
    query("create table if not exists migrations(name text primary key)")
    for name in sorted(glob.glob("migrations/*.sql")):
        if not query("select 1 from migrations where name = %s", name):
            print(f"applying {name}")
            with open(name, encoding="utf-8") as file:
                query(f"{file.read()}; insert into migrations values (%s)", name)


{"web": web, "worker": worker, "migrate": migrate}[sys.argv[1]]()
