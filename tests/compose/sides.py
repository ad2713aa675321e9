"""Runs each command under docker compose and under pryvd, and compares what the two engines and disks have afterwards."""

import itertools
import json
import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from http.server import ThreadingHTTPServer
from pathlib import Path
from typing import Any

from registry import Registry

sys.path.append(str(Path(__file__).resolve().parent.parent / "postgres"))
import lab

COMPOSE = os.path.abspath(os.environ.get("DOCKER_COMPOSE", "out/compose/bin/docker-compose"))
Result = subprocess.CompletedProcess[str]


def serve_registry(machine: lab.Machine) -> None:
    def serve() -> None:
        machine.join_network()
        ThreadingHTTPServer(("127.0.0.1", 5000), Registry).serve_forever()

    threading.Thread(target=serve, daemon=True).start()


class Side:
    def __init__(self, project: str, machines: list[lab.Machine]) -> None:
        self.project, self.machines = project, machines
        self.folder = Path.cwd() / type(self).__name__ / project
        self.folder.mkdir(parents=True)

    @property
    def running(self) -> list[lab.Machine]:
        return [machine for machine in self.machines if machine.pid]

    def functions(self) -> str:
        """Defines the shell function 'compose'."""
        raise NotImplementedError

    def service_of(self, labels: dict[str, str]) -> str | None:
        raise NotImplementedError

    def shell(self, line: str) -> Result:
        return lab.attempt("timeout", lab.TIMEOUT, "env", "-C", self.folder, "sh", "-c", f"{self.functions()}\n{line}")

    def containers(self) -> dict[str, dict[str, object]]:
        """Returns the image, the environment and the files in /data of each running service."""
        found = {}
        for machine in self.running:
            ids = lab.run(*machine.engine, "ps", "-q").split()
            for container in json.loads(lab.attempt(*machine.engine, "inspect", *ids).stdout or "[]"):
                if service := self.service_of(container["Config"]["Labels"]):
                    variables = sorted(line for line in container["Config"]["Env"] if not line.startswith("PRYVD_"))
                    data = next(mount["Source"] for mount in container["Mounts"] if mount["Destination"] == "/data")
                    files = Path(f"/proc/{machine.pid}/root{data}").glob("*")
                    found[service] = {"image": container["Image"], "variables": variables, "files": {file.name: read(file) for file in files}}
        return found


def read(file: Path) -> list[str]:
    """A failover or an added service restarts containers, so repeated starts with the same settings count once."""
    lines = file.read_text().splitlines()
    return [line for line, _ in itertools.groupby(lines)] if file.suffix == ".starts" else lines


class Docker(Side):
    def functions(self) -> str:
        return f'export DOCKER_HOST={self.machines[0].engine[-1]}; compose() {{ {COMPOSE} "$@"; }}'

    def service_of(self, labels: dict[str, str]) -> str | None:
        return labels["com.docker.compose.service"] if labels.get("com.docker.compose.project") == self.project else None


class Pryvd(Side):
    def functions(self) -> str:
        return f'YES=--yes; pryvd() {{ {lab.PRYVD} --socket {self.running[0].socket} --timeout 100s "$@"; }}; compose() {{ pryvd compose "$@"; }}'

    def service_of(self, labels: dict[str, str]) -> str | None:
        instance = labels.get("pryvd.instance", "").split("/")
        return instance[-1] if instance[0] == self.project else None

    def cut_home(self) -> None:
        """Cuts the power of the project's node, once its standby has everything that was written so far."""

        def instance() -> Any:
            return self.running[0].api("Components/GetComponent", name=self.project)["component"]["instances"][0]

        now_ms = time.time() * 1000
        lab.until("the standby is current", lambda: int(instance().get("standby", {}).get("momentMs", 0)) > now_ms)
        home = instance()["node"]
        next(machine for machine in self.machines if machine.name == home).cut_power()


class Pair:
    def __init__(self, project: str, reference: lab.Machine, nodes: list[lab.Machine]) -> None:
        self.docker, self.pryvd = Docker(project, [reference]), Pryvd(project, list(nodes))

    def write(self, path: str, content: object) -> None:
        for side in (self.docker, self.pryvd):
            (side.folder / path).parent.mkdir(exist_ok=True)
            (side.folder / path).write_text(content if isinstance(content, str) else json.dumps(content, indent=1))

    def run(self, line: str, code: int = 0) -> tuple[Result, Result]:
        lab.say(f"{self.pryvd.project}: {line}")
        with ThreadPoolExecutor() as pool:
            expected, actual = pool.map(lambda side: side.shell(line), (self.docker, self.pryvd))
        assert (expected.returncode, actual.returncode) == (code, code), f"{expected}\n{actual}"
        self.compare()
        return expected, actual

    def prints(self, line: str) -> None:
        expected, actual = self.run(line)
        assert expected.stdout and expected.stdout == actual.stdout, f"{expected}\n{actual}"

    def only_pryvd(self, line: str, code: int = 0, says: str = "") -> None:
        lab.say(f"{self.pryvd.project}: {line}")
        result = self.pryvd.shell(line)
        assert result.returncode == code and says in result.stdout + result.stderr, result

    def compare(self, seconds: float = 30) -> None:
        deadline = time.monotonic() + seconds
        while (expected := self.docker.containers()) != (actual := self.pryvd.containers()):
            assert time.monotonic() < deadline, f"docker compose has {expected}\npryvd has {actual}"
            time.sleep(0.3)
