"""The hosting provider: it rents out machines that have only sshd, and controls their power and their network."""

import contextlib
import os
import pathlib
import re
import subprocess
import time
from collections.abc import Callable

import lab
from story import exceptions

HOST_NAME = "shop.example.com"
STAGING_HOST_NAME = "shop.staging.example.com"
PREVIEW_HOST_NAMES = {name: f"shop.{name}.example.com" for name in ("pr-17", "pr-18", "pr-19")}

# Only a host with control groups of version 1 has this folder.
MEMORY_GROUPS = pathlib.Path("/sys/fs/cgroup/memory")

# prepare.sh creates the tree for these two variables.
ENGINE = os.environ.get("ENGINE") or "podman"
TREE = "-".join(filter(None, ["bare", os.environ.get("SUITE"), os.environ.get("ENGINE")]))


class Provider:
    def __init__(self, site: lab.Lab, ssh_key: str, resolver: str = "") -> None:
        self._site = site
        self._ssh_key = ssh_key
        self._resolver = resolver
        # The addresses of HOST_NAME in DNS.
        self.addresses: list[str] = []

    def rent(self, *numbers: int) -> list[lab.Machine]:
        """Boots new machines, and points the shop's name at them."""
        self.addresses = [f"10.77.0.{number}" for number in numbers]
        return [self.install(number) for number in numbers]

    def install(self, number: int) -> lab.Machine:
        """Boots a machine with a new disk."""
        machine = self._site.add(number)
        machine.add_data_disk()
        names = " ".join([HOST_NAME, STAGING_HOST_NAME, *PREVIEW_HOST_NAMES.values()])
        if self._resolver:
            machine.write("/etc/resolv.conf", f"nameserver {self._resolver}\n")
        else:
            machine.write("/etc/hosts", lab.HOSTS + "".join(f"{address} {names}\n" for address in self.addresses))
        machine.write("/root/.ssh/authorized_keys", self._ssh_key)
        machine.write("/etc/containers/containers.conf", exceptions.MACHINE_ENGINE)
        machine.write("/etc/containers/registries.conf.d/offline.conf", exceptions.MACHINE_REGISTRIES)
        self.power_on(machine)
        return machine

    def complete_reboots(self) -> list[str]:
        """Boots the machines that have shut down, as their firmware would, and returns their names."""
        halted = [machine for machine in self._site.machines if machine.has_halted()]
        for machine in halted:
            machine.wait_off()
            self.power_on(machine)
        return [machine.name for machine in halted]

    def pull_the_plug(self, machine: lab.Machine) -> None:
        """The link goes down first, because otherwise the host's kernel would close the machine's connections."""
        self._network("link", machine.number, "down")
        machine.pull_the_plug()

    def separate(self, machines: list[lab.Machine]) -> None:
        """The switch drops all packets between the machines. The host's nft could crash on the rules of a newer one in a machine."""
        for machine in machines:
            self._network("isolate", machine.number, "on")

    def cut_off(self, machine: lab.Machine) -> None:
        """The machine and the others drop each other's packets. Visitors still reach all of them."""
        for other in self._site.machines:
            if other is not machine:
                self._network("cut", machine.number, other.number)
                self._network("cut", other.number, machine.number)

    def reconnect(self) -> None:
        self._network("heal", len(self._site.machines))

    def restart(self, machine: lab.Machine, seconds: float) -> None:
        """Boots a machine that has shut down. Its address is silent for the time that its firmware takes."""
        self._network("link", machine.number, "down")
        machine.wait_off()
        time.sleep(seconds)
        self.power_on(machine)

    def repair_network(self) -> None:
        for machine in self._site.machines:
            self._network("isolate", machine.number, "off")

    def limit_memory(self, machine: lab.Machine, program: str) -> Callable[[], int]:
        """Gives a running program 256 MiB. Returns a function that counts its processes that were killed for lack of memory."""
        own = MEMORY_GROUPS / f"{self._site.prefix}-{machine.number}"
        group = own / "limited"
        group.mkdir()
        (group / "memory.limit_in_bytes").write_text("256M")
        for pid in sorted({int(pid) for file in own.rglob("cgroup.procs") for pid in file.read_text().split()}):
            with contextlib.suppress(ProcessLookupError, FileNotFoundError):
                if program in pathlib.Path(f"/proc/{pid}/cmdline").read_text().split("\0"):
                    (group / "cgroup.procs").write_text(str(pid))
        return lambda: int(re.findall(r"oom_kill (\d+)", (group / "memory.oom_control").read_text())[0])

    def power_on(self, machine: lab.Machine) -> None:
        self._network("host", machine.number)
        machine.boot()

    def _network(self, verb: str, *arguments: object) -> None:
        subprocess.run(["bash", lab.NET, verb, self._site.prefix, *map(str, arguments)], check=True)
