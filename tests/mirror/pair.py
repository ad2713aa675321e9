"""A sender and a receiver on two disks whose power can be cut. This module plays the part of the daemons."""

import contextlib
import fcntl
import hashlib
import json
import os
import socket
import stat
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")
Tree = dict[str, tuple[Any, ...]]
HERE = Path(__file__).resolve().parent
PRYVD = os.path.abspath(os.environ.get("PRYVD", HERE / "../../src/pryvd/bin/Release/net10.0/pryvd"))
# A native build has a smaller program for the mirror.
MIRROR = f"{PRYVD}-mirror" if os.path.exists(f"{PRYVD}-mirror") else PRYVD
PORT = 7414
SHUTDOWN, KEEP_METADATA, KEEP_NOTHING = 0x8004587D, 1, 2


def run(*command: object, **options: Any) -> str:
    result = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False, **options)
    assert result.returncode == 0, f"{command}: {result.stdout[-2000:]}{result.stderr[-2000:]}"
    return result.stdout


def until(what: str, test: Callable[[], T | None], seconds: float = 120) -> T:
    deadline = time.monotonic() + seconds
    while not (result := test()):
        assert time.monotonic() < deadline, f"not within {seconds} s: {what}"
        time.sleep(0.02)
    return result


def enter(in_memory: bool = True) -> Path:
    """Continues this program in namespaces and a folder of its own. Everything that it starts ends with it."""
    namespaces = [os.readlink(f"/proc/self/ns/{kind}") for kind in ("mnt", "net")]
    if "MIRROR_OUTSIDE" not in os.environ:
        with tempfile.TemporaryDirectory(prefix="mirror-") as folder:
            environment = os.environ | {"MIRROR_OUTSIDE": " ".join(namespaces), "MIRROR_FOLDER": folder}
            unshare = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", '"$@"; exit', "sh"]
            sys.exit(subprocess.run([*unshare, sys.executable, "-B", *sys.argv], env=environment, check=False).returncode)
    assert not set(namespaces) & set(os.environ["MIRROR_OUTSIDE"].split()), "not in namespaces of its own"
    base = Path(os.environ["MIRROR_FOLDER"])
    run("ip", "link", "set", "lo", "up")
    if in_memory:
        run("mount", "-t", "tmpfs", "-o", "size=8G", "disks", base)
    base.chmod(0o755)
    return base


def describe(root: Path, with_times: bool = True) -> Tree:
    """Everything about a folder that a copy must preserve."""
    tree: Tree = {}
    first_names: dict[int, str] = {}
    paths = [os.path.join(folder, name) for folder, folders, files in os.walk(root) for name in folders + files]
    for path in [str(root), *sorted(paths)]:
        name, status = os.path.relpath(path, root), os.lstat(path)
        if name.startswith(".pryvd-unnamed-9c41e7b2d05a4f68b3d7-"):
            continue
        content: object = status.st_rdev
        if stat.S_ISREG(status.st_mode):
            content = status.st_size, hashlib.sha1(Path(path).read_bytes()).hexdigest()
        elif stat.S_ISLNK(status.st_mode):
            content = os.readlink(path)
        # XFS lists every ACL under a second name, and only copies have their time of birth as an attribute.
        keys = [key for key in os.listxattr(path, follow_symlinks=False) if not key.startswith(("trusted.SGI_ACL_", "trusted.pryvd."))]
        attributes = {key: os.getxattr(path, key, follow_symlinks=False) for key in keys}
        owner, link = (status.st_uid, status.st_gid), first_names.setdefault(status.st_ino, name)
        tree[name] = (oct(status.st_mode), owner, content, attributes, link, with_times and status.st_mtime_ns)
    return tree


def assert_equal(what: str, expected: Tree, found: Tree) -> None:
    differing = [name for name in sorted({*expected, *found}) if expected.get(name) != found.get(name)]
    assert not differing, f"{what}:" + "".join(f"\n{name!r}\n  {expected.get(name)}\n  {found.get(name)}" for name in differing[:5])


class Disk:
    """A file system in an image, or without a size just a folder."""

    def __init__(self, path: Path, size: str | None, kind: str = "ext4") -> None:
        self.path, self.image = path, path.with_suffix(".img")
        path.mkdir()
        if size:
            run("truncate", "-s", size, self.image)
            run(f"mkfs.{kind}", "-q", self.image)
            self.mount()

    def mount(self) -> None:
        until("the disk is free", lambda: not run("losetup", "-j", self.image))
        run("mount", "-o", "loop", self.image, self.path)

    def unmount(self) -> None:
        # After a power cut XFS fails every stat, so ask the mount table.
        if str(self.path) in run("findmnt", "--list", "-no", "TARGET").splitlines():
            run("umount", "--lazy", self.path)

    def cut_power(self, keeps: int = KEEP_NOTHING) -> None:
        """Drops the writes that were not flushed, and mounts the disk again. No process may use it."""
        assert run("findmnt", "-no", "SOURCE", self.path).strip() + ":" in run("losetup", "-j", self.image), "not the test's disk"
        root = os.open(self.path, os.O_RDONLY)
        fcntl.ioctl(root, SHUTDOWN, struct.pack("I", keeps))
        os.close(root)
        self.unmount()
        self.mount()


class Process:
    """One end of the mirror."""

    def __init__(self, folder: Path, *arguments: object) -> None:
        folder.mkdir()
        self.socket, self.log = folder / "socket", folder / "log"
        self.command = [MIRROR, "mirror-process", *map(str, arguments), str(self.socket)]
        self.start()

    def start(self, prefix: Sequence[str] = (), more: Sequence[str] = ()) -> None:
        self.socket.unlink(missing_ok=True)
        with self.log.open("ab") as log:
            environment = os.environ | {"DOTNET_EnableDiagnostics": "0", "DOTNET_GCgen0size": "200000", "SSL_CERT_FILE": "/dev/null", "SSL_CERT_DIR": "/dev/null"}
            self.process = subprocess.Popen([*prefix, *self.command, *more], stderr=log, env=environment, start_new_session=True)
        until("the process listens", lambda: self.listens() or self.process.poll() is not None)
        assert self.process.poll() is None, self.log.read_text()

    def listens(self) -> bool:
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(str(self.socket)) == 0

    def kill(self) -> None:
        if self.process.poll() is None:
            os.killpg(self.process.pid, 9)
        self.process.wait(60)

    @contextlib.contextmanager
    def connect(self) -> Iterator[Callable[..., dict[str, Any]]]:
        with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as replies:
            connection.settimeout(600)
            connection.connect(str(self.socket))

            def call(**request: object) -> dict[str, Any]:
                connection.sendall(json.dumps(request).encode() + b"\n")
                if not (line := replies.readline()):
                    raise ConnectionError("the process has exited")
                reply = json.loads(line)
                assert "Action" not in request or not reply["Error"], reply["Error"]
                return reply

            yield call
            # The process closes its end after it has released a hold.
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_WR)
                replies.read()

    def call(self, **request: object) -> dict[str, Any]:
        with self.connect() as call:
            return call(**request)


class Pair:
    def __init__(self, base: Path, size: str | None = "2G", standby_size: str | None = None, kinds: Sequence[str] = ("ext4", "ext4")) -> None:
        self.base = Path(tempfile.mkdtemp(dir=base))
        self.base.chmod(0o755)
        self.home_disk = Disk(self.base / "first", size, kinds[0])
        self.standby_disk = Disk(self.base / "second", standby_size or size, kinds[1])
        self.home, self.tree = self.home_disk.path / "home", self.standby_disk.path / "tree"
        self.home.mkdir()
        run("sync", "-f", self.home)
        self.record: dict[str, Any] = {"Epoch": 0, "Stream": 0, "InSync": False, "IsIntact": False}
        self.standby_id, self.has_leader, self.is_open = 1, True, True
        self.clock_offset_ms, self.port = 0, PORT
        self.configuring = threading.RLock()
        self.sender = Process(self.base / "sender", "send", self.home)
        self.receiver = Process(self.base / "receiver", "receive", f"127.0.0.1:{PORT}")
        self.daemon = threading.Thread(target=self.record_requests, daemon=True)
        self.daemon.start()

    @property
    def former(self) -> Path:
        """The name of a promoted tree, beside which its history is kept."""
        return self.home_disk.path / ".history/0/promoted"

    def __enter__(self) -> "Pair":
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.is_open = False
        for end in (self.sender, self.receiver):
            end.kill()
            if failure:
                print(f"{end.log}:\n{end.log.read_text()[-3000:]}")
        self.daemon.join()
        self.remove_mount()
        if "views" in os.listdir(self.receiver.socket.parent):
            run(MIRROR, "mirror-process", "unmount", self.receiver.socket.parent / "views")
        for disk in (self.home_disk, self.standby_disk):
            disk.unmount()
        run("rm", "-rf", "--one-file-system", self.base)

    def record_requests(self) -> None:
        while self.is_open:
            with contextlib.suppress(OSError):
                request = self.sender.call(WaitMs=2000)["Request"]
                with self.configuring:
                    if self.has_leader and request and request["Epoch"] == self.record["Epoch"]:
                        self.record = request | {"Epoch": request["Epoch"] + 1}
                    self.configure()
            time.sleep(0.02)

    def configure(self, **more: object) -> dict[str, Any]:
        with self.configuring:
            return self.sender.call(Record=self.record, StandbyId=str(self.standby_id), **more)

    def open(self, **more: object) -> dict[str, Any]:
        return self.receiver.call(Action="Open", Tree=str(self.tree), StandbyId=str(self.standby_id), ClockOffsetMs=self.clock_offset_ms, **more)

    def connect(self, **more: object) -> None:
        target = {"StandbyId": str(self.standby_id), "Host": "127.0.0.1", "Port": self.port, "Key": self.open()["Key"]}
        self.configure(Target=target | more)

    def disconnect(self) -> None:
        """Chooses the standby anew, so that the next connection compares all files."""
        with self.configuring:
            self.standby_id += 1
            self.record = self.record | {"Epoch": self.record["Epoch"] + 1, "InSync": False, "IsIntact": False}
            self.configure()

    def is_in_sync(self) -> bool:
        with self.configuring:
            status = self.configure()
            return status["Phase"] == "Ready" and not status["Request"] and self.record["InSync"]

    def sync(self, seconds: float = 120) -> None:
        """Returns when the standby has everything that was written."""
        self.connect()
        until("the standby is in sync", lambda: self.is_in_sync() and not run("sync", self.home) and self.is_in_sync(), seconds)

    @contextlib.contextmanager
    def held(self) -> Iterator[Callable[..., dict[str, Any]]]:
        with self.receiver.connect() as call:
            call(Action="Hold", Tree=str(self.tree))
            yield lambda action, **more: call(Action=action, Tree=str(self.tree), **more)

    def add_point(self) -> tuple[int, Tree]:
        with self.held() as call:
            return call("AddPoint")["Point"], describe(self.tree)

    @contextlib.contextmanager
    def view(self, point: int = 0, **more: object) -> Iterator[Path]:
        """Point 0 is the present state. A point from before a failover is read from the former standby."""
        request = {"Action": "View", "Tree": str(self.tree), "Point": point}
        if os.path.exists(f"{self.former}.mirror/history/{point}"):
            request |= {"Action": "UseFormer", "Tree": str(self.former), "Data": str(self.home)}
        with self.receiver.connect() as call:
            folder = Path(call(**request, **more)["Folder"])
            try:
                yield folder
            finally:
                call(Action="CheckView")

    def read_point(self, point: int) -> Tree:
        with self.view(point) as folder:
            return describe(folder)

    def scrub(self, repairs: bool = False) -> int:
        """Returns the number of differences."""

        def result() -> dict[str, Any] | None:
            with self.held():
                found = self.open(Scrub={"Id": number, "BytesPerSecond": 1 << 30, "Repairs": repairs})["Scrub"]
            return found if found and found["Id"] == number else None

        number = time.monotonic_ns()
        return until("the scrub ends", result)["Differences"]

    def promote(self) -> dict[str, Any]:
        return self.receiver.call(Action="Promote", Tree=str(self.tree))["Status"]

    def fail_over(self) -> None:
        """Cuts the power of both disks after the processes were killed."""
        self.remove_mount()
        self.home_disk.cut_power()
        self.standby_disk.cut_power()
        self.receiver.start()
        self.swap_roles()

    def swap_roles(self) -> None:
        """Makes the standby the home. The previous home is the start of the next standby, and keeps its history."""
        assert self.record["InSync"] and self.promote()["Stream"] == self.record["Stream"]
        if os.path.exists(f"{self.former}.mirror"):
            os.renames(f"{self.former}.mirror/history", f"{self.home}.mirror/history")
            run("rm", "-rf", f"{self.former}.mirror")
        self.home_disk, self.standby_disk, self.home, self.tree = self.standby_disk, self.home_disk, self.tree, self.home
        os.renames(f"{self.home}.mirror", f"{self.former}.mirror")
        self.sender.command[3] = str(self.home)
        self.sender.start(more=[f"{self.former}.mirror"])
        self.disconnect()
        self.has_leader = True

    def unmount(self) -> None:
        with contextlib.suppress(ConnectionError):
            self.sender.call(Unmount=True)
        assert self.sender.process.wait(60) == 0

    def remove_mount(self) -> None:
        run(MIRROR, "mirror-process", "unmount", self.home)

    def describe_disk(self) -> Tree:
        """Reads the home below its mount."""
        below = tempfile.mkdtemp(dir=self.base)
        run("mount", "--bind", self.home_disk.path, below)
        try:
            return describe(below / self.home.relative_to(self.home_disk.path))
        finally:
            run("umount", below)

    def assert_mirrored(self) -> None:
        self.sync()
        with self.held():
            shown, standby = describe(self.home), describe(self.tree)
            if shown != standby:
                assert_equal("the mount differs from the disk below it", self.describe_disk(), shown)
            assert_equal("the standby differs", shown, standby)
        assert "discards" not in self.receiver.log.read_text(), "the standby was repaired"


def loopback_bytes() -> int:
    return json.loads(run("ip", "-s", "-j", "link", "show", "lo"))[0]["stats64"]["tx"]["bytes"]
