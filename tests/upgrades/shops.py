"""A cluster with shops whose upgrades convert their data, a client of each, and an outside queue."""

import contextlib
import glob
import http.client
import http.server
import itertools
import json
import os
import shutil
import socket
import ssl
import subprocess
import sys
import tarfile
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "postgres"))
from lab import Machine, attempt, create_cluster, enter, run, say, until

IMAGES = ("localhost/shop:1", "localhost/shop:2")
QUEUE = ("10.77.0.254", 8100)
STEPS = 4
WRITE_INTERVAL = 0.4


class Queue(http.server.BaseHTTPRequestHandler):
    """Hands out numbered messages, and remembers those that a shop has acknowledged."""

    numbers = itertools.count()
    consumed: defaultdict[str, set[str]] = defaultdict(set)

    def do_GET(self) -> None:
        path, _, message = self.path.partition("?")
        if message:
            self.consumed[path.split("/")[1]].add(message)
        body = f"message{next(self.numbers)}".encode()
        with contextlib.suppress(OSError):
            self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


def call(machine: Machine, method: str, **body: object) -> dict[str, Any]:
    """Returns nothing if the daemon does not answer. This costs far less than the command line."""
    with contextlib.suppress(OSError, ValueError, http.client.HTTPException), contextlib.closing(http.client.HTTPConnection("localhost")) as api:
        api.sock = socket.socket(socket.AF_UNIX)
        api.sock.settimeout(10)
        api.sock.connect(str(machine.socket))
        api.request("POST", f"/v1/{method}", json.dumps(body), {"Content-Type": "application/json"})
        return json.load(api.getresponse())
    return {}


class Site:
    def __init__(self, machines: list[Machine]) -> None:
        self.machines, self.first, self.ports = machines, machines[0], itertools.count(9000)
        create_cluster(machines)
        threading.Thread(target=http.server.ThreadingHTTPServer(QUEUE, Queue).serve_forever, daemon=True).start()
        programs = sorted(glob.glob("/usr/lib/postgresql/*/bin"))[-1]
        self.postgres, self.postgres_volume = self.first.import_postgres(programs)
        self.write_image(f"{programs}/psql")
        for name in IMAGES:
            self.first.import_image(name, "shop.tar", f"LABEL name={name}")

    def write_image(self, psql: str) -> None:
        programs = {"bin/busybox": "/bin/busybox", "bin/app": HERE / "app.sh", "bin/psql": psql, "bin/sqlite3": "/usr/bin/sqlite3"}
        libraries = {word for word in run("ldd", psql, "/usr/bin/sqlite3").split() if word[0] == "/" and word[-1] != ":"}
        with tarfile.open("shop.tar", "w", dereference=True) as image:
            for name, path in (programs | {path[1:]: path for path in libraries}).items():
                image.add(path, name)
            for name in set(run("/bin/busybox", "--list").split()) - {"busybox"}:
                link = tarfile.TarInfo(f"bin/{name}")
                link.type, link.linkname = tarfile.SYMTYPE, "busybox"
                image.addfile(link)

    def start_proxy(self) -> None:
        run("sh", "-ec", "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=*.example -addext subjectAltName=DNS:*.shops.example -keyout key -out crt; cat crt key >site.pem")
        self.first.pryvd("var", "set", "--secret", "https.pem=@site.pem")
        proxy = self.first.pryvd("https", "export").split("\n---\n")[0]
        Path("proxy.yaml").write_text(proxy + '\n---\ncomponent: certificates\ncount: 0\ncommand: ["true"]\nports: {challenge: auto}\n')
        self.first.pryvd("component", "apply", "proxy.yaml", "--yes")

    def ask(self, method: str, **body: object) -> dict[str, Any]:
        replies = (call(machine, method, **body) for machine in self.machines if machine.pid)
        return next((reply for reply in replies if reply and "code" not in reply), {})


class Shop:
    """A compose project. Its client writes all the time, and records which version has confirmed each write."""

    def __init__(self, site: Site, name: str, has_postgres: bool = False, worker_pause: int = 0) -> None:
        self.site, self.name, self.port, self.file = site, name, next(site.ports), Path(f"{name}/compose.yaml").resolve()
        self.version, self.home, self.host = 0, site.first, ""
        self.confirmed: dict[str, int] = {}
        self.faults: list[str] = []
        self.is_closed = threading.Event()
        queue = f"http://{QUEUE[0]}:{QUEUE[1]}/{name}"
        self.web: dict[str, Any] = {"image": IMAGES[0], "restart": "always", "environment": {"QUEUE": queue}}
        if has_postgres:
            self.web["environment"]["DATABASE"] = "db"
        else:
            self.web["volumes"] = ["data:/data"]
        self.services = {"web": self.web}
        if worker_pause:
            self.services["worker"] = json.loads(json.dumps(self.web)) | {"command": ["app", "work", queue, str(worker_pause)]}
        if has_postgres:
            database = {"image": site.postgres, "restart": "always", "volumes": [f"data:{site.postgres_volume}"]}
            self.services["db"] = database | {"environment": {"POSTGRES_PASSWORD": "secret", "POSTGRES_HOST_AUTH_METHOD": "trust"}}
        self.web["ports"] = [f"{self.port}:8000"]
        self.options: dict[str, Any] = {}
        self.file.parent.mkdir()

    def create(self) -> "Shop":
        result = self.up("succeed")
        assert result.returncode == 0, f"{self.name}: {result.stdout}{result.stderr}"
        until(f"{self.name} is protected", self.is_protected, seconds=240, interval=1)
        threading.Thread(target=self.write, daemon=True).start()
        until(f"{self.name} confirms a write", lambda: self.confirmed, seconds=240)
        return self

    def is_protected(self) -> bool:
        standby = self.read().get("instances", [{}])[0].get("standby") or {}
        return len(self.site.machines) == 1 or self.options.get("standby") == "none" or bool(standby.get("inSync"))

    def write_file(self, ending: str, step: int) -> None:
        self.version += 1
        self.web["command"] = ["app", "serve", str(self.version), ending, str(step)]
        self.save()

    def save(self) -> None:
        self.file.write_text(json.dumps({"services": self.services, "volumes": {"data": {}}} | ({"x-pryvd": self.options} if self.options else {})))

    def command(self, *arguments: object) -> list[object]:
        return ["env", f"PRYVD_CONTAINER_ENGINE={self.site.first.folder}/engine.sock", *self.site.first.command(*arguments, seconds=600)]

    def pryvd(self, *arguments: object) -> subprocess.CompletedProcess[str]:
        result = attempt(*self.command(*arguments))
        with open(self.file.with_name("commands.log"), "a") as log:
            log.write(f"$ {arguments} [{result.returncode}]\n{result.stdout}{result.stderr}\n")
        return result

    def up(self, ending: str, step: int = 3, *options: str) -> subprocess.CompletedProcess[str]:
        self.write_file(ending, step)
        return self.pryvd("up", self.file, "--yes", *options)

    def read(self) -> dict[str, Any]:
        component = self.site.ask("Components/GetComponent", name=self.name).get("component", {})
        node = component.get("instances", [{}])[0].get("node")
        self.home = next((machine for machine in self.site.machines if machine.name == node), self.home)
        return component

    def request(self, query: str) -> tuple[int, list[str]] | None:
        """Returns the version that has answered and the entries, or None without a complete answer."""
        if self.host:
            connection: http.client.HTTPConnection = http.client.HTTPSConnection(self.site.first.address, timeout=5, context=ssl._create_unverified_context())
        else:
            connection = http.client.HTTPConnection(self.home.address, self.port, timeout=5)
        try:
            connection.request("GET", f"/cgi-bin/ledger?{query}", headers={"Host": self.host or self.name})
            state, *entries = connection.getresponse().read().decode().split()
            version, begun, finished = map(int, state.split("|"))
        except (OSError, ValueError, http.client.HTTPException):
            return None
        finally:
            connection.close()
        if (begun, finished) != (version, version):
            self.faults.append(f"version {version} of {self.name} runs on data that version {begun} has begun and {finished} has finished")
        return version, entries

    def write(self) -> None:
        for number in itertools.count():
            if self.is_closed.wait(WRITE_INTERVAL):
                return
            if answer := self.request(f"order{number}"):
                self.confirmed[f"order{number}"] = answer[0]

    def verify(self, version: int, up_to: int | None = None) -> None:
        """Requires that this version serves, with each consumed message and each write that a version up to 'up_to' has confirmed."""

        def attempt_reading() -> tuple[set[str], list[str]] | None:
            told = {entry for entry, by in list(self.confirmed.items()) if by <= (up_to or by)} | set(Queue.consumed[self.name])
            self.read()
            answer = self.request("")
            return (told, answer[1]) if answer and answer[0] == version else None

        told, entries = until(f"version {version} of {self.name} serves", attempt_reading, seconds=240, interval=1)
        assert not self.faults, self.faults[0]
        assert not (lost := sorted(told - set(entries))), f"{self.name} has lost {len(lost)} confirmed writes or messages: {lost[:10]}"


@contextlib.contextmanager
def open_site(nodes: int) -> Iterator[Site]:
    """Keeps the logs after a failure, or if KEEP_LOGS is set."""
    folder = Path(f"/tmp/pryvd-upgrades-{time.time_ns() // 1000}")
    enter(folder)
    say(f"logs in {folder}")
    machines = [Machine(number, 16) for number in range(1, nodes + 1)]
    try:
        yield Site(machines)
    finally:
        for machine in [machine for machine in machines if machine.pid][:1]:
            for verb in ("event list --limit 1000", "job list", "status"):
                Path(f"{verb.split()[0]}.txt").write_text(attempt(*machine.command(*verb.split(), seconds=10)).stdout)
        for machine in machines:
            machine.keep_logs()
    if not os.environ.get("KEEP_LOGS"):
        shutil.rmtree(folder)
