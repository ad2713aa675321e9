"""Gives a machine the disk of a small rented server, and a file that is too large for its memory."""

import os
import threading
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from lab import Machine

EVICTION_INTERVAL_SECONDS = 0.05


def move(pids: list[str], group: Path) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            (group / "cgroup.procs").write_text(pid)


@contextmanager
def limit_reads(machine: Machine, megabytes_per_second: int) -> Iterator[None]:
    is_version_1 = Path("/sys/fs/cgroup/blkio").is_dir()
    root, file, key = ("/sys/fs/cgroup/blkio", "blkio.throttle.read_bps_device", "") if is_version_1 else ("/sys/fs/cgroup", "io.max", "rbps=")
    disk = os.stat(f"/proc/{machine.pid}/root{machine.data}").st_dev
    (group := Path(root) / f"pryvd-test-{uuid.uuid4().hex}").mkdir()
    try:
        (group / file).write_text(f"{os.major(disk)}:{os.minor(disk)} {key}{megabytes_per_second * 10**6}")
        move([str(pid) for pid in machine.processes()], group)
        yield
    finally:
        while pids := (group / "cgroup.procs").read_text().split():
            move(pids, Path(root))
        group.rmdir()


@contextmanager
def uncached(path: Path) -> Iterator[None]:
    has_ended = threading.Event()

    def evict() -> None:
        with open(path, "rb") as file:
            while not has_ended.wait(EVICTION_INTERVAL_SECONDS):
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    (thread := threading.Thread(target=evict)).start()
    try:
        yield
    finally:
        has_ended.set()
        thread.join()
