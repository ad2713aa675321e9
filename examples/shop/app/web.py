"""POST /orders stores the request's body as an order and queues it for the worker. GET /orders lists all orders."""

import contextlib
import json
import os
import signal
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2
import redis

VERSION = "1"

queue = redis.from_url(os.environ["REDIS_URL"], socket_timeout=5, socket_connect_timeout=5)


def query(statement: str, *values: str) -> list[tuple]:
    connection = psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=5, tcp_user_timeout=5000)
    with contextlib.closing(connection), connection, connection.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchall()


def add_order(item: str) -> dict:
    [(order,)] = query("insert into orders (item) values (%s) returning id", item)
    queue.lpush("orders", order)
    return {"id": order}


def list_orders() -> dict:
    return {"orders": [{"item": item, "done": done} for item, done in query("select item, done from orders order by id")]}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.answer(list_orders if self.path == "/orders" else dict)

    def do_POST(self) -> None:
        item = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.answer(lambda: add_order(item))

    def answer(self, action: Callable[[], dict]) -> None:
        try:
            status, result = 200, action()
        except (psycopg2.Error, redis.RedisError) as error:
            status, result = 500, {"error": str(error)}
            print(self.requestline, error)
        body = json.dumps(result | {"version": VERSION}).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, *_: object) -> None:
        """Only errors are logged."""


class Server(ThreadingHTTPServer):
    # Requests in progress finish before the process exits.
    daemon_threads = False
    request_queue_size = 128


with Server(("", 8000), Handler) as server:
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
    print("version", VERSION, "is listening")
    server.serve_forever()
