"""Counts the bytes of the machines' disks and links, and watches their space and memory."""

import contextlib
import os
import re
import sys
import threading
import time
from collections.abc import Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "postgres"))
from lab import Machine

MIB = 1 << 20
SECTOR = 512


class MeteredMachine(Machine):
    """Its counters continue across reboots, although its devices are new."""

    disk_bytes_before = link_bytes_before = 0

    def boot(self) -> None:
        super().boot()
        device = os.stat(self.path(self.data)).st_dev
        self.statistics = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
        # A loop device keeps the counts of its earlier users.
        self.disk_bytes_before -= self.read_disk()

    def cut_power(self) -> None:
        totals = self.disk_bytes, self.link_bytes
        super().cut_power()
        self.disk_bytes_before, self.link_bytes_before = totals

    def path(self, inside: Path) -> Path:
        return Path(f"/proc/{self.pid}/root{inside}")

    def read_disk(self) -> int:
        fields = self.statistics.read_text().split()
        return (int(fields[2]) + int(fields[6])) * SECTOR

    @property
    def disk_bytes(self) -> int:
        return self.disk_bytes_before + (self.read_disk() if self.pid else 0)

    @property
    def link_bytes(self) -> int:
        """The bytes that the machine has received."""
        return self.link_bytes_before + (self.received_on("eth0") if self.pid else 0)

    def received_on(self, device: str) -> int:
        return sum(map(int, re.findall(rf"{device}:\s*(\d+)", Path(f"/proc/{self.pid}/net/dev").read_text())))

    @property
    def used_bytes(self) -> int:
        disk = os.statvfs(self.path(self.data))
        return (disk.f_blocks - disk.f_bfree) * disk.f_frsize


class Meter:
    """Measures from its creation until stop(). Cached pages are dropped first, so that each read reaches a disk."""

    def __init__(self, machines: Sequence[MeteredMachine]) -> None:
        for machine in machines:
            machine.shell(f"sync -f {machine.data}")
        Path("/proc/sys/vm/drop_caches").write_text("1")
        self.machines, self.started, self.seconds = machines, time.time(), 0.0
        self.first = {machine: (machine.disk_bytes, machine.link_bytes, machine.used_bytes) for machine in machines}
        self.bytes = dict.fromkeys(machines, 0)
        self.growth = dict.fromkeys(machines, 0)
        self.sent = self.memory = 0
        self.stopped = threading.Event()
        self.watcher = threading.Thread(target=self.watch, daemon=True)
        self.watcher.start()

    def watch(self) -> None:
        while not self.stopped.wait(0.5):
            for machine in self.machines:
                with contextlib.suppress(OSError):
                    self.growth[machine] = max(self.growth[machine], machine.used_bytes - self.first[machine][2])
            for process in Path("/proc").glob("[0-9]*"):
                with contextlib.suppress(OSError, IndexError):
                    if b"\0mirror-process\0" in (process / "cmdline").read_bytes():
                        kilobytes = re.findall(r"RssAnon:\s*(\d+)", (process / "status").read_text())[0]
                        self.memory = max(self.memory, int(kilobytes) << 10)

    def stop(self) -> "Meter":
        self.stopped.set()
        self.watcher.join()
        self.seconds = time.time() - self.started
        for machine, (disk, link, _) in self.first.items():
            self.bytes[machine] = machine.disk_bytes - disk + machine.link_bytes - link
            self.sent += machine.link_bytes - link
        return self
