"""Clients of the project in compose.yaml, which record each name that it confirms or shows to them."""

import contextlib
import http.client
import itertools
import json
import select
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterator

from lab import Machine, attempt

HTTP_PORT, UDP_PORT, COLLECTOR_PORT, REDIS_PORT, PROXY_PORT = 8000, 8001, 8002, 6379, 443
TIMEOUT, SESSION_TIMEOUT, PAUSE = 3, 10, 0.02
Client = Callable[[Machine, Iterator[str]], Iterator[str]]


def over_http(port: int, method: str, path: str) -> Client:
    def client(home: Machine, names: Iterator[str]) -> Iterator[str]:
        with contextlib.closing(http.client.HTTPConnection(home.address, port, timeout=TIMEOUT)) as connection:
            if port == PROXY_PORT:
                connection.connect()
                connection.sock = ssl.create_default_context(cafile="crt").wrap_socket(connection.sock, server_hostname="ledger.example")
            for name in names:
                connection.request(method, path.format(name), headers={"Host": "ledger.example"})
                yield from json.loads(connection.getresponse().read())

    return client


def over_udp(home: Machine, names: Iterator[str]) -> Iterator[str]:
    with socket.socket(type=socket.SOCK_DGRAM) as port:
        port.settimeout(TIMEOUT)
        for name in names:
            port.sendto(name.encode(), (home.address, UDP_PORT))
            yield port.recv(100).decode()


def to_redis(home: Machine, names: Iterator[str]) -> Iterator[str]:
    """While its background flush runs, Redis answers first and writes later, so no disk has such a name when it is told."""
    with socket.create_connection((home.address, REDIS_PORT), TIMEOUT) as connection, connection.makefile("rb") as answers:
        for name in names:
            connection.sendall(f"RPUSH names {name}\r\nINFO persistence\r\n".encode())
            if not answers.readline().startswith(b":"):
                return
            if b"aof_pending_bio_fsync:0\r" in answers.read(int(answers.readline()[1:]) + 2):
                yield name


def mariadb_of(home: Machine) -> list[str]:
    return ["mariadb", "--no-defaults", "--skip-ssl", "--skip-reconnect", "--connect-timeout=3", "-BNnuroot", f"-h{home.address}", "test"]


@contextlib.contextmanager
def talking_to(*command: object) -> Iterator[subprocess.Popen[str]]:
    """A program that waits for a dead machine would never end, so each is replaced after a while."""
    program = subprocess.Popen([*map(str, command)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, bufsize=1)
    (timer := threading.Timer(60, program.kill)).start()
    try:
        yield program
    finally:
        timer.cancel()
        program.kill()
        program.wait()


def echoed(program: subprocess.Popen[str], line: str, names: Iterator[str]) -> Iterator[str]:
    for name in names:
        print(line.format(name), file=program.stdin)
        if not select.select([program.stdout], [], [], SESSION_TIMEOUT)[0] or program.stdout.readline().strip() != name:
            return
        yield name


def to_mariadb(home: Machine, names: Iterator[str]) -> Iterator[str]:
    with talking_to(*mariadb_of(home)) as program:
        print("create table if not exists t (name text);", file=program.stdin)
        yield from echoed(program, "insert into t values ('{0}'); select '{0}';", names)


def through_session(*verb: str) -> Client:
    def client(home: Machine, names: Iterator[str]) -> Iterator[str]:
        engine = f"PRYVD_CONTAINER_ENGINE={home.folder}/engine.sock"
        with talking_to("env", engine, *home.command(*verb, "sh", "-ec", "while read name; do echo $name >>/data/lines; echo $name; done")) as program:
            yield from echoed(program, "{}", names)

    return client


def through_exit_code(home: Machine, names: Iterator[str]) -> Iterator[str]:
    """Only the exit code tells of the write. The session is open before it, as it would be for a long command."""
    for name in names:
        with talking_to(*home.command("compose", "exec", "-T", "app", "sh", "-ec", "echo; read name; echo $name >>/data/lines")) as program:
            program.stdout.readline()
            RACING.wait(10)
            print(name, file=program.stdin)
            if program.wait() == 0:
                yield name


# Set while the link is cut, which is when a confirmation is most likely to be wrong.
RACING = threading.Event()
CLIENTS: dict[str, Client] = {
    "row": over_http(HTTP_PORT, "POST", "/row/{}"),
    "upload": over_http(HTTP_PORT, "POST", "/file/{}"),
    "proxy": over_http(PROXY_PORT, "POST", "/row/{}"),
    "reader": over_http(HTTP_PORT, "GET", "/last"),
    "udp": over_udp,
    "redis": to_redis,
    "mariadb": to_mariadb,
    "exec": through_session("compose", "exec", "-T", "app"),
    "run": through_session("compose", "run", "--rm", "-T", "--no-deps", "app"),
    "exit": through_exit_code,
}
OUTSIDER = through_session("compose", "run", "--rm", "-T", "--no-deps", "outsider")


class Clients:
    def __init__(self) -> None:
        self.told: dict[str, set[str]] = {kind: set() for kind in (*CLIENTS, "call", "outsider")}
        self.numbers = itertools.count()
        threading.Thread(target=self.collect, daemon=True).start()

    def collect(self) -> None:
        def read(call: socket.socket) -> None:
            with contextlib.suppress(OSError):
                for line in call.makefile():
                    self.told["call"] |= {line.strip()} if line.endswith("\n") else set()

        with socket.create_server(("", COLLECTOR_PORT)) as collector:
            while True:
                threading.Thread(target=read, args=(collector.accept()[0],), daemon=True).start()

    def start(self, kind: str, client: Client, home: Machine, ended: threading.Event) -> None:
        def names() -> Iterator[str]:
            while not ended.wait(PAUSE):
                yield f"{kind}-{next(self.numbers)}"

        def work() -> None:
            while not ended.is_set():
                with contextlib.suppress(OSError, ValueError, http.client.HTTPException):
                    for name in client(home, names()):
                        self.told[kind].add(name)
                time.sleep(0.2)

        threading.Thread(target=work, daemon=True).start()

    def counts(self) -> dict[str, int]:
        return {kind: len(names) for kind, names in self.told.items()}

    def find_missing(self, home: Machine) -> list[str] | None:
        """Returns None while a service does not answer."""
        told = set().union(*(names.copy() for names in self.told.values()))
        replies = [
            attempt("curl", "-fsm20", f"http://{home.address}:{HTTP_PORT}/all"),
            attempt("timeout", "20", "redis-cli", "-e", "-h", home.address, "LRANGE", "names", "0", "-1"),
            attempt("timeout", "20", *mariadb_of(home), "-e", "create table if not exists t (name text); select name from t"),
        ]
        if any(reply.returncode for reply in replies):
            return None
        return sorted(told - {*json.loads(replies[0].stdout), *replies[1].stdout.split(), *replies[2].stdout.split()})
