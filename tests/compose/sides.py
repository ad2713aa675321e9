"""Runs each command under docker compose and under pryvd, and compares what the two engines and disks have afterwards."""

import contextlib
import itertools
import json
import os
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.server import ThreadingHTTPServer
from pathlib import Path
from typing import Any

from registry import HOST, Registry

sys.path.append(str(Path(__file__).resolve().parent.parent / "postgres"))
os.environ.setdefault("ENGINE", "docker")
import lab

COMPOSE = os.path.abspath(os.environ.get("DOCKER_COMPOSE", "out/compose/bin/docker-compose"))
# pryvd and podman add these variables to a container.
OWN_VARIABLES = ("PRYVD_", "container=", "HOME=", "HOSTNAME=", "TERM=")
Result = subprocess.CompletedProcess[str]


def docker(machine: lab.Machine) -> list[str]:
    """The client for the machine's engine, which may also be podman."""
    return ["docker", "-H", f"unix://{machine.folder}/engine.sock"]


def serve_registry(machine: lab.Machine) -> None:
    def serve() -> None:
        machine.join_network()
        ThreadingHTTPServer(("127.0.0.1", 5000), Registry).serve_forever()

    threading.Thread(target=serve, daemon=True).start()


@contextlib.contextmanager
def machines(folder: Path, count: int, program: str = lab.PRYVD) -> Iterator[tuple[lab.Machine, list[lab.Machine]]]:
    """Starts a machine for docker compose and a cluster, in namespaces of their own."""
    lab.enter(folder)
    for name in ("DOCKER_HOST", "DOCKER_CONTEXT", "CONTAINER_HOST"):
        os.environ.pop(name, None)
    os.environ["XDG_CONFIG_HOME"] = f"{folder}/config"
    Path("registries.conf").write_text(f'[[registry]]\nlocation = "{HOST}"\ninsecure = true\n')
    os.environ.update(DOCKER_CONFIG=f"{folder}/docker", CONTAINERS_REGISTRIES_CONF=f"{folder}/registries.conf", DOCKER_BUILDKIT="0")
    reference = lab.Machine(9, disk_gb=1)
    nodes = [lab.Machine(number + 1, disk_gb=8) for number in range(count)]
    for node in nodes:
        node.program = program
    try:
        reference.spawn("engine", "dockerd", f"--data-root={reference.folder}/engine", *docker(reference)[1:])
        lab.create_cluster(nodes)
        for machine in (reference, *nodes):
            serve_registry(machine)
        for tag in "12":
            Registry.publish(tag, tag)
        yield reference, nodes
    finally:
        for machine in (reference, *nodes):
            machine.keep_logs()


class Side:
    def __init__(self, project: str, machines: list[lab.Machine]) -> None:
        self.project, self.machines = project, machines
        self.folder = Path.cwd() / type(self).__name__ / project
        self.folder.mkdir(parents=True)
        # A file outside the volumes, which gets a line after each comparison.
        self.own_file = "own"
        self.own_paths: list[Path] = []

    @property
    def running(self) -> list[lab.Machine]:
        return [machine for machine in self.machines if machine.pid]

    def functions(self) -> str:
        """Defines the shell functions 'compose', and 'data' for the steps that only pryvd needs."""
        raise NotImplementedError

    def service_of(self, labels: dict[str, str]) -> str | None:
        raise NotImplementedError

    def shell(self, line: str) -> Result:
        """In the line, 'terminal LINE' runs another line on a terminal."""
        start = f'{self.functions()}\nterminal() {{ SHELL=sh script -qec "$START; stty rows 31 cols 97; $1" /dev/null; }}'
        return lab.attempt("timeout", lab.TIMEOUT, "env", "-C", self.folder, f"START={start}", "sh", "-c", f"{start}\n{line}")

    def count(self, service: str) -> int:
        return sum(len(lab.run(*docker(machine), "ps", "-q", f"--filter=name={self.project}-.*{service}").split()) for machine in self.running)

    def containers(self) -> dict[str, dict[str, object]]:
        """Returns the image, the environment, the files in /data and the own file of each running service."""
        found: dict[str, dict[str, object]] = {}
        self.own_paths = []
        for machine in self.running:
            ids = lab.run(*docker(machine), "ps", "-q").split()
            for container in json.loads(lab.attempt(*docker(machine), "inspect", *ids).stdout or "[]"):
                if service := self.service_of(container["Config"]["Labels"]):
                    variables = sorted(line for line in container["Config"]["Env"] if not line.startswith(OWN_VARIABLES))
                    data = next(mount["Source"] for mount in container["Mounts"] if mount["Destination"] == "/data")
                    files = Path(f"/proc/{machine.pid}/root{data}").glob("*")
                    own = Path(f"/proc/{machine.pid}/root/proc/{container['State']['Pid']}/root/etc/{self.own_file}")
                    self.own_paths.append(own)
                    found[service] = {"image": container["Image"], "variables": variables, "files": {file.name: read(file) for file in files}, "own": read_own(own)}
        return found

    def write_own_files(self, line: str) -> None:
        """Writes into the containers that were listed last."""
        for path in self.own_paths:
            with path.open("a") as file:
                print(line, file=file)


def read_own(file: Path) -> list[str]:
    try:
        return file.read_text().split()
    except (FileNotFoundError, ProcessLookupError):
        return []


def read(file: Path) -> list[str]:
    """A failover or an added service restarts containers, so repeated starts with the same settings count once."""
    lines = file.read_text().splitlines()
    return [line for line, _ in itertools.groupby(lines)] if file.suffix == ".starts" else lines


class Docker(Side):
    def functions(self) -> str:
        return f'export DOCKER_HOST={docker(self.machines[0])[-1]}; compose() {{ {COMPOSE} "$@"; }}; data() {{ :; }}'

    def service_of(self, labels: dict[str, str]) -> str | None:
        return labels["com.docker.compose.service"] if labels.get("com.docker.compose.project") == self.project else None


class Pryvd(Side):
    # Shell commands that come before each line.
    profile = ":"

    def functions(self) -> str:
        start = f'YES=--yes; TO="--socket {self.running[0].socket}"; {self.profile}'
        return f'{start}; pryvd() {{ {self.running[0].program} $TO --timeout 100s "$@"; }}; compose() {{ pryvd compose "$@"; }}; data() {{ pryvd data "$@"; }}'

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
    def __init__(self, project: str, reference: lab.Machine, nodes: list[lab.Machine], compares_own_files: bool = False) -> None:
        self.compares_own_files = compares_own_files
        self.docker, self.pryvd = Docker(project, [reference]), Pryvd(project, list(nodes))
        self.comparisons = 0

    def forget_own_files(self) -> None:
        """Precedes a step for which the manual says that only one side gets new containers."""
        self.docker.own_file = self.pryvd.own_file = f"own{self.comparisons}"

    def use_laptop_engine(self) -> None:
        """Gives pryvd's command line an engine that is not that of a node."""
        self.pryvd.profile = f"export DOCKER_HOST={docker(self.docker.machines[0])[-1]}"

    def write(self, path: str, content: object) -> None:
        for side in (self.docker, self.pryvd):
            (side.folder / path).parent.mkdir(parents=True, exist_ok=True)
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
        self.forget_own_files()
        result = self.pryvd.shell(line)
        assert result.returncode == code and says in result.stdout + result.stderr, result

    def compare(self, seconds: float = 30) -> None:
        deadline = time.monotonic() + seconds
        while (expected := self.docker.containers()) != (actual := self.pryvd.containers()):
            assert time.monotonic() < deadline, f"docker compose has {expected}\npryvd has {actual}"
            time.sleep(0.3)
        self.comparisons += 1
        for side in (self.docker, self.pryvd) if self.compares_own_files else ():
            side.write_own_files(str(self.comparisons))
