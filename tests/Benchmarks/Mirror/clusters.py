"""A cluster of one release, whose mirrors reach their standbys through a relay that adds a round trip."""

import contextlib
import json
import os
import shutil
import signal
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lab import Machine, attempt, create_cluster, run, until

HERE = Path(__file__).resolve().parent
MIRROR_PORT, RELAY_PORT = 7414, 7415
# The relay's own connections are known by their group.
REDIRECT = f"""table ip relay {{ chain output {{ type nat hook output priority -150;
    meta skgid != {RELAY_PORT} tcp dport {MIRROR_PORT} redirect to :{RELAY_PORT}; }}; }}"""


@dataclass(frozen=True)
class Image:
    name: str
    archive: Path
    settings: tuple[str, ...] = ()


@dataclass(frozen=True)
class Project:
    name: str
    home: Machine
    cluster: "Cluster"

    def exec(self, *arguments: object, text: str = "") -> str:
        return self.home.pryvd("exec", "-T", *arguments, text=text)

    def url(self, port: int, path: str = "/") -> str:
        return f"http://{self.home.address}:{port}{path}"


class Cluster:
    def __init__(self, machines: list[Machine], program: str) -> None:
        self.machines, self.first = machines, machines[0]
        self.images: set[Image] = set()
        self.projects = 0
        for machine in machines:
            machine.program = program
        create_cluster(machines, has_private_network=False)

    def instances(self, name: str) -> list[dict[str, Any]]:
        return list(self.first.api("Components/GetComponent", name=name)["component"]["instances"])

    @contextlib.contextmanager
    def distance(self, round_trip_ms: int) -> Iterator[None]:
        machines = self.machines if round_trip_ms else []
        for machine in machines:
            relay = [sys.executable, str(HERE / "delay.py"), str(RELAY_PORT), "0", str(round_trip_ms)]
            machine.spawn("relay", "setpriv", f"--regid={RELAY_PORT}", "--clear-groups", *relay)
            until("the relay listens", lambda: f":{RELAY_PORT} " in machine.shell("ss -ltn"))
            machine.shell(f"nft '{REDIRECT}'")
        yield
        for machine in machines:
            machine.shell("nft delete table ip relay")
            for pid in machine.find(f"^{sys.executable} .*delay.py"):
                os.kill(pid, signal.SIGKILL)

    @contextlib.contextmanager
    def deploy(self, services: dict[str, Any], standby: str, is_gated: bool) -> Iterator[Project]:
        """The image of each service is an Image. Fails unless the standby is in sync before and after the measurement."""
        self.projects += 1
        name = f"bench{self.projects}"
        for image in {service["image"] for service in services.values()} - self.images:
            self.first.import_image(image.name, str(image.archive), *image.settings)
            self.images.add(image)
        volumes = {volume.split(":")[0]: {} for service in services.values() for volume in service["volumes"] if not volume.startswith(".")}
        named = {key: service | {"image": service["image"].name, "restart": "always", "stop_signal": "SIGKILL"} for key, service in services.items()}
        own_keys = {"standby": standby, "update": {"healthy_for": "0s"}}
        Path("compose.yaml").write_text(json.dumps({"name": name, "services": named, "volumes": volumes, "x-pryvd": own_keys}))
        for script in ("service.py", "workloads.py"):
            shutil.copy(HERE / script, ".")
        run("env", f"PRYVD_CONTAINER_ENGINE={self.first.folder}/engine.sock", *self.first.command("compose", "up", "-d", "--yes"))

        def is_protected() -> bool:
            state = self.instances(name)[0].get("standby") or {}
            return standby == "none" or (bool(state.get("inSync")) and bool(state.get("gated")) == is_gated)

        until("the standby is in sync", is_protected)
        [home] = [machine for machine in self.machines if machine.name == self.instances(name)[0]["node"]]
        yield Project(name, home, self)
        assert is_protected(), attempt(*self.first.command("component", "show", name)).stdout
        self.first.pryvd("component", "delete", name, "--purge", "--yes")
        homes = [Path(f"/proc/{machine.pid}/root{machine.data}/pryvd/homes/{name}") for machine in self.machines]
        until("the data is deleted", lambda: not any(any(home.glob("*")) for home in homes))
