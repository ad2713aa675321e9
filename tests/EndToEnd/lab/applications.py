"""applications.py chat|events|git|shop: small applications that test a proxy's features, as described in applications.yaml."""
import asyncio
import http.server
import os
import subprocess
import sys
import time

PORT = int(os.environ["PRYVD_PORT_HTTP"])
DATA = os.environ["PRYVD_DATA"]


class Application(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def content(self):
        """Yields the request body in chunks."""
        if self.headers.get("Transfer-Encoding") == "chunked":
            while size := int(self.rfile.readline(), 16):
                yield self.rfile.read(size)
                self.rfile.readline()
            self.rfile.readline()
        else:
            yield self.rfile.read(int(self.headers.get("Content-Length") or 0))

    def answer(self, text, status=200, **headers):
        content = text if isinstance(text, bytes) else text.encode()
        self.send_response(status)
        for name, value in {**headers, "Content_Length": len(content)}.items():
            self.send_header(name.replace("_", "-"), str(value))
        self.end_headers()
        self.wfile.write(content)

    def do_GET(self):
        self.answer("well\n")

    def log_message(self, *_):
        pass


class Events(Application):
    arrived = 0

    def do_GET(self):
        if self.path == "/arrived":
            self.answer(str(Events.arrived))
        elif self.path == "/poll":
            time.sleep(65)
            self.answer("news\n")
        elif self.path == "/events":
            self.send_response(200)
            self.send_header("Content-Type", "text/event-stream")
            self.send_header("Connection", "close")
            self.end_headers()
            for pause in (0, 65):
                time.sleep(pause)
                self.wfile.write(b"data: %d\n\n" % time.time())
            self.close_connection = True
        else:
            self.answer("well\n")

    def do_PUT(self):
        for piece in self.content():
            Events.arrived += len(piece)
        self.answer(str(Events.arrived))


class Git(Application):
    def do_GET(self):
        path, _, query = self.path.partition("?")
        if path == "/":
            return self.answer("well\n")
        known = {
            "GIT_PROJECT_ROOT": DATA, "GIT_HTTP_EXPORT_ALL": "1", "REMOTE_USER": "ana", "PATH_INFO": path, "QUERY_STRING": query, "REQUEST_METHOD": self.command,
            "CONTENT_TYPE": self.headers.get("Content-Type", ""), "HTTP_CONTENT_ENCODING": self.headers.get("Content-Encoding", ""), "GIT_PROTOCOL": self.headers.get("Git-Protocol", ""),
        }
        said = subprocess.run(["git", "http-backend"], input=b"".join(self.content()), env={**os.environ, **known}, stdout=subprocess.PIPE, check=True).stdout
        head, _, content = said.partition(b"\r\n\r\n")
        headers = dict(line.split(": ", 1) for line in head.decode().split("\r\n"))
        return self.answer(content, int(headers.pop("Status", "200").split()[0]), **headers)

    do_POST = do_GET


class Shop(Application):
    def do_GET(self):
        site = f"{self.headers['X-Forwarded-Proto']}://{self.headers['Host']}"
        if self.path == "/login":
            self.answer("", 303, Location=f"{site}/basket", Set_Cookie="session=" + "s" * 3000 + "; Secure; Path=/")
        elif self.path == "/naive":
            self.answer("", 302, Location=f"http://{self.headers['Host']}:{PORT}/basket")
        elif self.path == "/basket":
            self.answer(f"a basket for {len(self.headers.get('Cookie', ''))}\n")
        else:
            self.answer(f"{self.headers['X-Forwarded-For']} {self.headers['X-Real-IP']}\n")


async def chat():
    import websockets

    async def echo(socket):
        async for message in socket:
            await socket.send(message)

    async with websockets.serve(echo, "0.0.0.0", PORT, ping_interval=None):
        await asyncio.Future()


if sys.argv[1] == "chat":
    asyncio.run(chat())
if sys.argv[1] == "git":
    subprocess.run(["git", "init", "--quiet", "--bare", f"{DATA}/project.git"], check=True)
http.server.ThreadingHTTPServer(("0.0.0.0", PORT), {"events": Events, "git": Git, "shop": Shop}[sys.argv[1]]).serve_forever()
