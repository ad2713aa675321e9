#!/usr/bin/python3
"""A stand-in for rqlited, which is not available on the test machines. It serves rqlite's HTTP API from one SQLite file.
It has no Raft. The replica with the lowest address holds the data, and the others forward requests to it."""
import argparse
import http.client
import http.server
import json
import os
import sqlite3
import ssl
import threading

options = argparse.ArgumentParser()
for name in ("-node-id", "-http-addr", "-raft-addr", "-join", "-node-cert", "-node-key", "-node-ca-cert", "-node-verify-server-name"):
    options.add_argument(name, required=True)
options.add_argument("-bootstrap-expect")
options.add_argument("-node-verify-client", action="store_true", required=True)
options.add_argument("data")
options = options.parse_args()

first = min(options.join.split(","), key=lambda address: [int(part) for part in address.split(":")[0].split(".")])
has_data = first == options.raft_addr
gate = threading.Lock()
if has_data:
    os.makedirs(options.data, exist_ok=True)
    database = sqlite3.connect(f"{options.data}/db.sqlite", check_same_thread=False, isolation_level=None)
    database.execute("PRAGMA journal_mode=WAL")
    database.execute("PRAGMA synchronous=FULL")


def tls(purpose):
    """Returns a context for mutual TLS."""
    context = ssl.create_default_context(purpose, cafile=options.node_ca_cert)
    context.load_cert_chain(options.node_cert, options.node_key)
    context.verify_mode = ssl.CERT_REQUIRED
    return context


class Peer(http.client.HTTPConnection):
    def connect(self):
        super().connect()
        self.sock = tls(ssl.Purpose.SERVER_AUTH).wrap_socket(self.sock, server_hostname=options.node_verify_server_name)


def run(statement):
    words = statement if isinstance(statement, list) else [statement]
    try:
        cursor = database.execute(words[0], words[1:])
        rows = cursor.fetchall()
    except sqlite3.Error as problem:
        return {"error": str(problem)}
    if cursor.description:
        return {"columns": [column[0] for column in cursor.description], "values": rows}
    return {"rows_affected": cursor.rowcount}


def answer(path, body):
    if path == "/readyz":
        database.execute("SELECT 1")
        return b"ok"
    if path in ("/db/execute", "/db/query"):
        return json.dumps({"results": [run(statement) for statement in json.loads(body)]}).encode()
    if path == "/db/backup":
        return database.serialize()
    return None


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, content = self.here(body) if has_data else self.elsewhere(body)
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_POST = do

    def here(self, body):
        with gate:
            content = answer(self.path.split("?")[0], body)
        return (200, content) if content is not None else (404, b"not found")

    def elsewhere(self, body):
        try:
            connection = Peer(first, timeout=5)
            connection.request(self.command, self.path, body)
            reply = connection.getresponse()
            return reply.status, reply.read()
        except OSError as problem:
            return 503, f"{first}: {problem}".encode()

    def log_message(self, *_):
        pass


def serve(address, context=None):
    host, port = address.rsplit(":", 1)
    server = http.server.ThreadingHTTPServer((host, int(port)), Handler)
    if context:
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.serve_forever()


threading.Thread(target=serve, args=(options.raft_addr, tls(ssl.Purpose.CLIENT_AUTH)), daemon=True).start()
serve(options.http_addr)
