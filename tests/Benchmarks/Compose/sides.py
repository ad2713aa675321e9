"""The two sides of the comparison. Each runs copies of examples/shop on booted machines."""

import json
import pathlib
import re
import shutil
from typing import Protocol

import lab
from story import manual
from story.stage import IMAGES, REPOSITORY, Stage, until

APP_IMAGE = "docker.io/library/shop-app:1"
FIRST_PORT = 8000
PASSWORD = "correct-horse"


class Side(Protocol):
    name: str
    machines: list[lab.Machine]

    def deploy(self, number: int, version: int) -> None:
        """Creates or updates a copy of the shop, and returns when it is healthy."""

    def remove(self, number: int) -> None:
        """Deletes a copy of the shop with its data."""

    def require_healthy(self, projects: int) -> None:
        """Fails unless that many shops work. A shop that has stopped would look cheap."""


def project_name(number: int) -> str:
    return f"shop{number or ''}"


def project_file(number: int, version: int) -> str:
    """Returns the shop with its own name, path and port, and a finished image. A new version changes only the service 'web'."""
    text = (lab.REPO / "examples/shop/compose.yaml").read_text()
    for old, new in {
        "name: shop": f"name: {project_name(number)}",
        "shop.example.com: web }": f"shop.example.com{f'/{number}' if number else ''}: web }}\n  update: {{ healthy_for: 0s }}",
        "    ports:": f"    command: python web.py {version}\n    ports:",
        f'"{FIRST_PORT}:': f'"{FIRST_PORT + number}:',
        "build: ./app": f"image: {APP_IMAGE}",
    }.items():
        if old not in text:
            raise lab.Failed(f"examples/shop/compose.yaml no longer contains '{old}'. Adapt {__file__}.")
        text = text.replace(old, new)
    return text


def build_app(stage: Stage) -> None:
    stage.laptop.run("podman", "build", "-q", "-t", APP_IMAGE, stage.project / "app")


class Pryvd:
    """The README's installation: three machines with podman, HTTPS and backups."""

    name = "pryvd"

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self.machines = stage.machines

    def install(self) -> None:
        laptop = self._stage.laptop
        laptop.pryvd(*manual.CREATE, "--yes")
        laptop.pryvd(*manual.ENABLE_HTTPS, *self._stage.authority_options, "--yes")
        laptop.pryvd(*manual.SET_UP_BACKUPS, REPOSITORY)
        laptop.folder = self._stage.project

    def deploy(self, number: int, version: int) -> None:
        (self._stage.project / "compose.yaml").write_text(project_file(number, version))
        self._stage.laptop.pryvd("component", "apply", "compose.yaml", "--yes")

    def remove(self, number: int) -> None:
        self._stage.laptop.pryvd("component", "delete", project_name(number), "--purge", "--yes")

    def require_healthy(self, projects: int) -> None:
        self._stage.wait_until_healthy()
        names = [component["name"] for component in self._stage.laptop.json("component", "list")["components"]]
        if (found := sum(bool(re.fullmatch(r"shop\d*", name)) for name in names)) != projects:
            raise lab.Failed(f"The cluster has {found} shops instead of {projects}.")


class Compose:
    """One more machine of the same kind, with docker."""

    name = "compose"

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self._machine = stage.provider.install(len(stage.machines) + 1)
        self.machines = [self._machine]

    def install(self, docker: pathlib.Path, compose: pathlib.Path) -> None:
        machine = self._machine
        shutil.copytree(docker, machine.root / "usr/local/bin", dirs_exist_ok=True)
        shutil.copy(compose, machine.root / "usr/local/bin/docker-compose")
        machine.sh("apt-get update -q && apt-get install -y -q iptables")
        # As for podman, a machine cannot raise these limits above those of the benchmark.
        limits = [f"--default-ulimit={name}=4096:4096" for name in ("nofile", "nproc")]
        machine.run("systemd-run", "--unit=docker", "-p", "Delegate=yes", "-p", "TasksMax=infinity", "dockerd", *limits)
        until("docker answers", lambda: machine.run("docker", "info"), patience=60)
        images = [APP_IMAGE, *(f"docker.io/library/{image}" for image in IMAGES)]
        self._stage.laptop.run("podman", "save", "-q", "--multi-image-archive", "-o", machine.root / "root/images.tar", *images)
        machine.run("docker", "load", "-q", "-i", "/root/images.tar")

    def deploy(self, number: int, version: int) -> None:
        self._machine.write(f"/root/{project_name(number)}.yaml", project_file(number, version))
        self._compose(number, "up", "--wait")

    def remove(self, number: int) -> None:
        self._compose(number, "down", "--volumes")

    def require_healthy(self, projects: int) -> None:
        for number in range(projects):
            containers = [json.loads(line) for line in self._compose(number, "ps", "--format", "json").splitlines()]
            states = {item["Service"]: item["Health"] or item["State"] for item in containers}
            if states != {"web": "healthy", "db": "healthy", "worker": "running", "redis": "running"}:
                raise lab.Failed(f"{project_name(number)} does not work under compose: {states}")

    def _compose(self, number: int, *arguments: str) -> str:
        command = ["docker-compose", "-f", f"/root/{project_name(number)}.yaml", *arguments]
        return self._machine.run(*command, env={"DB_PASSWORD": PASSWORD}, timeout=600).stdout
