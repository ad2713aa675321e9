"""storage_faults.py PRYVD: kills the processes that change snapshot storage, cuts the power of its disk, and fills that disk.

A power cut is a shutdown of the ext4 disk below the storage, which drops everything that was not flushed. Requires root.
"""

import contextlib
import errno
import fcntl
import hashlib
import os
import pathlib
import random
import signal
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

EXT4_IOC_SHUTDOWN, DROP_UNFLUSHED = 0x8004587D, 2
SEEDS = int(os.environ.get("STORAGE_SEEDS", "6"))
MEBIBYTE = 1 << 20


def run(*command: object) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{command} exited with code {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout


def wait_until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.0005)


class Machine:
    def __init__(self, folder: pathlib.Path, mebibytes: int) -> None:
        self.disk, self.data = folder / "disk", folder / "data"
        self.homes = self.data / "homes/notes"
        self.files = self.data / "homes/.storage/notes"
        self.data.mkdir()
        run("truncate", "-s", f"{mebibytes}M", self.disk)
        run("mkfs.ext4", "-q", "-m", "0", "-E", "lazy_itable_init=1,lazy_journal_init=1", self.disk)
        self.boot()

    def boot(self) -> None:
        run("mount", "-o", "loop,noinit_itable", self.disk, self.data)

    def cut_power(self) -> None:
        descriptor = os.open(self.data, os.O_RDONLY)
        fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", DROP_UNFLUSHED))
        os.close(descriptor)

    def switch_off(self) -> None:
        """The loop device of the storage releases the disk a moment after it is unmounted."""
        wait_until("the disk is unmounted", lambda: subprocess.run(["umount", "-R", self.data], capture_output=True, check=False).returncode == 0)

    def command(self, action: str) -> list[str]:
        return [sys.argv[1], "storage-work", action, str(self.data), "notes"]

    def create_image(self) -> None:
        """Creates the storage as release 0.7 did."""
        self.files.mkdir(parents=True)
        run("fallocate", "-l", "1G", self.files / "image")
        run("mkfs.btrfs", "--quiet", "--nodiscard", "--metadata", "single", self.files / "image")
        run(*self.command("Maintain"))
        run("btrfs", "subvolume", "create", self.homes / "0")

    def check(self) -> None:
        """Checks the storage's file system without mounting it."""
        if (self.files / "image").exists():
            run("btrfs", "check", "--readonly", self.files / "image")


@contextlib.contextmanager
def machine_with(mebibytes: int) -> Iterator[Machine]:
    with tempfile.TemporaryDirectory() as folder:
        machine = Machine(pathlib.Path(folder), mebibytes)
        try:
            machine.create_image()
            yield machine
        finally:
            machine.switch_off()


def content_of(folder: pathlib.Path) -> dict[str, str]:
    return {str(path.relative_to(folder)): hashlib.sha256(path.read_bytes()).hexdigest() for path in folder.rglob("*") if path.is_file()}


def kill(process: subprocess.Popen) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def interrupt_conversion(seed: int) -> str:
    generator = random.Random(seed)
    with machine_with(3000) as machine:
        for number in range(200):
            path = machine.homes / generator.choice(["0/a", "0/b", "0.moved-7/a"]) / str(number)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(generator.randbytes(generator.choice([10, 100_000])))
        if seed % 3 == 1:
            # The previous release has copied the data while it was in use.
            (machine.files / "previous").mkdir()
            run("cp", "-a", machine.homes, machine.files / "previous")
        (machine.homes / "0/b").rename(machine.homes / "0/c")
        run("sync", "-f", machine.homes, machine.data)
        before = content_of(machine.homes)
        step = ["previous/notes/0", "previous/notes/0/c", "former-image"][seed % 3]
        process = subprocess.Popen(machine.command("Convert"), start_new_session=True, stderr=subprocess.DEVNULL)
        wait_until(f"{step} exists", lambda: (machine.files / step).exists() or process.poll() is not None)
        if has_power_cut := seed % 2 == 0:
            machine.cut_power()
        kill(process)
        if has_power_cut:
            machine.switch_off()
            machine.boot()
            machine.check()
        for action in ("Maintain", "Convert"):
            run(*machine.command(action))
            assert content_of(machine.homes) == before, f"the data differs after {action}"
            assert not (machine.files / "previous/notes").exists(), f"an unfinished copy is left after {action}"
        assert not machine.files.exists() and not machine.homes.is_mount(), "the image is still there"
    return f"{'power cut' if has_power_cut else 'kill'} when {step} appeared"


def fill(path: pathlib.Path) -> None:
    try:
        with open(path, "wb", buffering=0) as file:
            while True:
                file.write(b"x" * MEBIBYTE)
    except OSError as failure:
        assert failure.errno == errno.ENOSPC, failure


def fill_the_disk() -> str:
    with machine_with(1500) as machine:
        fill(machine.data / "ballast")
        fill(machine.homes / "0/large")
        run("sync", "-f", machine.homes)
        size = (machine.homes / "0/large").stat().st_size
        machine.switch_off()
        machine.boot()
        machine.check()
        assert subprocess.run(machine.command("Convert"), capture_output=True, check=False).returncode == 1
        assert size > 500 * MEBIBYTE and run("sh", "-c", f"tr -d x <{machine.homes}/0/large | wc -c").strip() == "0"
        assert (machine.homes / "0/large").stat().st_size == size
    return f"the storage took {size >> 20} MiB on a full disk"


def main() -> None:
    if os.getpid() != 1:
        os.execvp("unshare", ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, "-u", *sys.argv])
    assert " shared:" not in pathlib.Path("/proc/self/mountinfo").read_text(), "this must run in a mount namespace of its own"
    for seed in range(SEEDS):
        print(f"seed {seed}: {interrupt_conversion(seed)}")
    print(fill_the_disk())


main()
