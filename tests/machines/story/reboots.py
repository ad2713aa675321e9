"""Reboots that nobody coordinates, as after automatic updates, and a mirrored project that must survive them."""

import concurrent.futures
import random
import shutil
import time

import lab
from laptop import ADDRESS
from story.stage import Stage, until

# All times are in seconds.
MAX_GAP = 30
BOOT_DELAYS = [0, 0, 0, 40]
MAX_SHUTDOWN = 200

# The machines have no udev, which creates this device at each boot.
FUSE_UNIT = """[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
ExecStart=-/bin/mknod /dev/fuse c 10 229
[Install]
WantedBy=sysinit.target
"""

LISTENER = f"""import socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("{ADDRESS}", 7000))
with open("acknowledged", "ab", buffering=0) as file:
    while True:
        file.write(server.recv(100))
"""


class Ledger:
    """A project with 'standby: continuous'. The laptop records the entries that it has acknowledged."""

    def __init__(self, stage: Stage) -> None:
        self._laptop = stage.laptop
        for machine in stage.machines:
            machine.write("/etc/systemd/system/fuse-device.service", FUSE_UNIT)
            machine.run("systemctl", "enable", "--now", "fuse-device")
        self._record = self._laptop.folder / "acknowledged"
        self._record.touch()
        self._laptop.start("/usr/bin/python3", "-c", LISTENER)
        folder = shutil.copytree(lab.HERE / "story/ledger", self._laptop.home / "ledger")
        self._laptop.pryvd("component", "apply", str(folder / "compose.yaml"), "--yes")

    def acknowledged(self) -> list[str]:
        return self._record.read_text().split()

    def wait_until_protected(self) -> str:
        """Returns the project's node."""
        def find() -> str:
            instance, = self._laptop.json("component", "show", "ledger")["component"]["instances"]
            return instance["node"] if (instance["standby"] or {}).get("in_sync") else ""

        before = len(self.acknowledged())
        until("the ledger writes", lambda: len(self.acknowledged()) > before, patience=300)
        return until("the ledger's standby is in sync", find)

    def lost(self) -> list[str]:
        acknowledged = self.acknowledged()
        stored = set(until("the ledger is read", lambda: self._laptop.pryvd("exec", "ledger/ledger", "--", "cat", "/data/ledger")).split())
        return [entry for entry in acknowledged if entry not in stored]


def reboot_all(stage: Stage, chance: random.Random) -> str:
    """Reboots the machines in random order, up to 30 s apart. Some boot slowly. Returns what happened."""
    def reboot(machine: lab.Machine, at: float, boot_delay: int) -> str:
        time.sleep(at)  # These are the durations of the faults, not waits for a condition.
        start = time.monotonic()
        machine.run("systemctl", "reboot", check=False)
        lab.until(f"{machine.name} has shut down", machine.has_halted, MAX_SHUTDOWN)
        seconds = time.monotonic() - start
        machine.wait_off()
        time.sleep(boot_delay)
        stage.provider.power_on(machine)
        return f"{machine.name} at {at:.0f} s, halted after {seconds:.0f} s, off for {boot_delay} s"

    with concurrent.futures.ThreadPoolExecutor(len(stage.machines)) as pool:
        at, reboots = 0.0, []
        for machine in chance.sample(stage.machines, len(stage.machines)):
            reboots.append(pool.submit(reboot, machine, at, chance.choice(BOOT_DELAYS)))
            at += chance.uniform(0, chance.choice([3, MAX_GAP]))
        return "; ".join(one.result() for one in reboots)
