"""Three machines in namespaces, each with a daemon, a container engine and an ext4 disk whose power can be cut."""

import ctypes
import fcntl
import json
import os
import re
import shutil
import signal
import struct
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")
HERE = Path(__file__).resolve().parent
PRYVD = os.path.abspath(os.environ.get("PRYVD", HERE / "../../src/pryvd/bin/Release/net10.0/pryvd"))
# The time in seconds for a command, or for copying the database.
TIMEOUT = int(os.environ.get("LAB_TIMEOUT", "300"))
ENGINE = os.environ.get("ENGINE", "podman")
HOMES_DISK = bool(os.environ.get("HOMES_DISK"))
STARTED = time.monotonic()
EXT4_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2
LOOP_MAJOR = 7
CONTAINERS_CONF = """[containers]
default_ulimits = ["nofile=1000:1000", "nproc=1000:1000"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "none"
[network]
network_backend = "netavark"
"""


def say(text: str) -> None:
    print(f"{time.monotonic() - STARTED:6.1f} {text}", flush=True)


def attempt(*command: object, text: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run([str(word) for word in command], input=text, capture_output=True, text=True, check=False)


def run(*command: object, text: str = "") -> str:
    result = attempt(*command, text=text)
    assert result.returncode == 0, f"{command[-6:]}: {result.stdout}{result.stderr}"
    return result.stdout


def until(what: str, test: Callable[[], T | None], seconds: float = 90, interval: float = 0.2) -> T:
    deadline = time.monotonic() + seconds
    while not (result := test()):
        assert time.monotonic() < deadline, f"not within {seconds} s: {what}"
        time.sleep(interval)
    return result


def enter(folder: Path) -> None:
    """Continues this program in namespaces of its own. Everything that it starts ends with it."""
    if os.environ.get("LAB_OUTSIDE", os.readlink("/proc/self/ns/net")) == os.readlink("/proc/self/ns/net"):
        environment = {name: value for name, value in os.environ.items() if "proxy" not in name.lower()}
        environment["LAB_OUTSIDE"] = os.readlink("/proc/self/ns/net")
        unshare = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
        os.execvpe("unshare", [*unshare, "sh", "-c", '"$@"; exit', "sh", sys.executable, "-B", *sys.argv], environment)
    assert os.getppid() == 1 and not run("ip", "route"), "not in namespaces of its own"
    if restic := os.environ.get("RESTIC"):
        run("mount", "--bind", restic, shutil.which("restic"))
    folder.mkdir(mode=0o755, parents=True)
    os.chdir(folder)
    os.environ.pop("PRYVD", None)
    Path("containers.conf").write_text(CONTAINERS_CONF)
    os.environ.update(CONTAINERS_CONF=f"{folder}/containers.conf", XDG_CACHE_HOME=f"{folder}/cache")
    # A bridge without an address of its own takes that of a port, and changes it when that machine is switched off.
    run("ip", "-batch", "-", text="link set lo up\nlink add switch address 02:00:00:00:00:fe up type bridge\naddress add 10.77.0.254/24 dev switch\n")


class Machine:
    def __init__(self, number: int, disk_gb: int) -> None:
        self.name, self.address = f"n{number}", f"10.77.0.{number}"
        self.folder = Path.cwd() / self.name
        self.data, self.disk, self.socket = self.folder / "data", self.folder / "disk.img", self.folder / "sock"
        self.data.mkdir(parents=True)
        (self.folder / "hosts").write_text(f"127.0.0.1 localhost {self.name}\n")
        (self.folder / "resolv.conf").write_text("nameserver 10.77.0.254\noptions timeout:1 attempts:1\n")
        self.homes_mount = self.data / "pryvd/homes" if HOMES_DISK else self.data
        self.disks = {self.data: self.disk} | ({self.homes_mount: self.folder / "homes.img"} if HOMES_DISK else {})
        for image in self.disks.values():
            run("mkfs.ext4", "-q", "-m0", image, f"{disk_gb}G")
        self.pid, self.program = 0, PRYVD
        self.spawned: list[subprocess.Popen[bytes]] = []
        self.boot()

    @property
    def inside(self) -> list[str]:
        return ["nsenter", "-t", str(self.pid), "-n", "-m", "-u", "-p", "-i"]

    @property
    def engine(self) -> list[str]:
        if ENGINE == "docker":
            return ["docker", "-H", f"unix://{self.folder}/engine.sock"]
        return ["podman", f"--root={self.folder}/engine", f"--network-config-dir={self.folder}/networks"]

    def await_disks(self) -> None:
        until("the disk is released", lambda: not any(run("losetup", "-j", image) for image in self.disks.values()))

    def boot(self) -> None:
        self.await_disks()
        own = self.folder
        for name in ("ready", "engine.sock", "sock"):
            (own / name).unlink(missing_ok=True)
        (own / "boot_id").write_text(Path("/proc/sys/kernel/random/uuid").read_text())
        mounts = "; ".join(f"(umask 66; mkdir -p {to}); mount -o loop,discard {image} {to}; chmod 711 {to}" for to, image in self.disks.items())
        script = f"""hostname {self.name}; {mounts}
            mount --bind {own}/hosts /etc/hosts; mount --bind {own}/resolv.conf /etc/resolv.conf
            mount --bind {own}/boot_id /proc/sys/kernel/random/boot_id
            for folder in /run /dev/shm /var/lib/containers /etc/docker; do [ ! -d $folder ] || mount -t tmpfs own $folder; done
            touch {own}/ready; sleep infinity & wait"""
        self.init = subprocess.Popen(["unshare", "-nuipf", "--kill-child", "--mount-proc", "sh", "-ec", script])
        until(f"{self.name} boots", (own / "ready").exists)
        self.pid = int(Path(f"/proc/{self.init.pid}/task/{self.init.pid}/children").read_text())
        mac = f"02:00:00:00:00:{int(self.name[1:]):02x}"
        run("ip", "link", "add", self.name, "type", "veth", "peer", "name", "eth0", "address", mac, "netns", self.pid)
        run("ip", "link", "set", self.name, "master", "switch", "up")
        self.shell(f"ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up")

    def start(self) -> None:
        self.start_engine()
        self.start_daemon()

    def start_engine(self) -> None:
        engine = self.folder / "engine.sock"
        if ENGINE == "docker":
            self.spawn("engine", "dockerd", f"--data-root={self.folder}/engine", "-H", f"unix://{engine}")
        else:
            self.spawn("engine", *self.engine, "--log-level=error", "system", "service", "-t0", f"unix://{engine}")
        until("the engine listens", engine.exists)

    def start_daemon(self) -> None:
        address, engine = f"{self.address}:7411", self.folder / "engine.sock"
        options = ["--data-dir", f"{self.data}/pryvd", "--socket", str(self.socket), "--listen", address, "--advertise", address]
        self.spawn("daemon", "env", f"PRYVD_CONTAINER_ENGINE={engine}", self.program, "run", "--name", self.name, *options)

    def spawn(self, log: str, *command: str) -> None:
        with open(self.folder / f"{log}.log", "ab") as output:
            child = subprocess.Popen([*self.inside, *command], stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)
        self.spawned.append(child)

    def shell(self, script: str) -> str:
        return run(*self.inside, "sh", "-ec", script)

    def processes(self) -> list[int]:
        rows = [tuple(map(int, line.split())) for line in run("ps", "-eo", "pid=,ppid=").splitlines()]
        found = [int(pid) for pid in attempt("pgrep", "--ns", self.pid, "--nslist", "pid").stdout.split()]
        for parent in found:
            found.extend(pid for pid, ppid in rows if ppid == parent and pid not in found)
        return found

    def find(self, pattern: str) -> list[int]:
        return sorted(set(map(int, attempt("pgrep", "-f", pattern).stdout.split())) & set(self.processes()))

    def break_disk(self, mount: Path) -> None:
        """The disk drops what was not flushed, and returns errors from now on."""
        disk = os.open(f"/proc/{self.pid}/root{mount}", os.O_RDONLY)
        assert mount in self.disks and os.major(os.fstat(disk).st_dev) == LOOP_MAJOR, "not a disk of this machine"
        fcntl.ioctl(disk, EXT4_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(disk)

    def cut_power(self) -> None:
        """Nothing more leaves the machine, and its disk loses everything that was not flushed."""
        run("ip", "link", "set", self.name, "nomaster")
        for mount in reversed(self.disks):
            self.break_disk(mount)
        pid, self.pid = self.pid, 0
        os.kill(pid, signal.SIGKILL)
        # nsenter stops together with its child, and can miss the signal to continue. Its unreaped child would keep the machine alive.
        while self.spawned:
            self.spawned.pop().send_signal(signal.SIGCONT)
        self.init.wait()
        attempt("ip", "link", "delete", self.name)

    def save_disk(self) -> Path:
        """Returns an image like a provider's snapshot. It can replace the disk while the machine is off."""
        self.shell(f"fsfreeze -f {self.data}; cp --sparse=always {self.disk} {self.disk}.old; fsfreeze -u {self.data}")
        return Path(f"{self.disk}.old")

    def erase(self) -> None:
        """Turns a machine that is off into a new one."""
        self.await_disks()
        for image in self.disks.values():
            run("mkfs.ext4", "-qF", "-m0", image)
        run("rm", "-rf", self.folder / "engine", self.folder / "networks")

    def power_on(self) -> None:
        self.boot()
        self.start()

    def join_network(self) -> None:
        """Moves the calling thread into this machine's network."""
        with open(f"/proc/{self.pid}/ns/net") as namespace:
            if ctypes.CDLL(None).setns(namespace.fileno(), 0):
                raise OSError("setns failed")

    def resolve(self, name: str) -> str:
        for line in (self.folder / "hosts").read_text().splitlines():
            if name in line.split():
                return line.split()[0]
        raise OSError(f"{name} is unknown on {self.name}")

    def command(self, *arguments: object, seconds: int = TIMEOUT) -> list[object]:
        return [self.program, "--socket", self.socket, "--timeout", f"{seconds}s", *arguments]

    def pryvd(self, *arguments: object, text: str = "") -> str:
        return run(*self.command(*arguments), text=text)

    def join(self, member: "Machine") -> None:
        until("the daemon listens", self.socket.exists)
        self.pryvd("join", f"{member.address}:7411", "--token-file", "-", text=member.pryvd("token", "create").split("\n")[0])

    def api(self, method: str, **body: object) -> Any:
        options = ["-sm5", "--unix-socket", self.socket, "--json", json.dumps(body)]
        return json.loads(attempt("curl", *options, f"http://localhost/v1/{method}").stdout or "{}")

    def import_image(self, name: str, archive: str, *changes: str) -> None:
        options = [f"--change={change}" for change in (*changes, "ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/bin")]
        run(*self.inside, *self.engine, "import", *options, Path(archive).resolve(), name)

    def import_postgres(self, programs: str) -> tuple[str, str]:
        """Returns the image's name, which does not tell its version, and the path of its volume."""
        major = int(re.findall(r"\d+", run(f"{programs}/postgres", "-V"))[0])
        volume = "/var/lib/postgresql" if major >= 18 else "/var/lib/postgresql/data"
        data = f"{volume}/{major}/docker" if major >= 18 else volume
        run(HERE / "image.sh", programs, "image.tar")
        start = ['ENTRYPOINT ["docker-entrypoint.sh"]', 'CMD ["postgres"]']
        name = f"localhost/database-{major}:1"
        self.import_image(name, "image.tar", f"ENV PG_MAJOR={major}", f"ENV PGDATA={data}", f"VOLUME {volume}", *start)
        return name, volume

    def keep_logs(self) -> None:
        if self.pid:
            attempt(*self.inside, "cp", "-r", f"{self.data}/pryvd/logs", self.folder)
            self.cut_power()
        for image in self.disks.values():
            image.unlink()
        shutil.rmtree(self.folder / "engine", ignore_errors=True)


def create_cluster(machines: list[Machine], has_private_network: bool = True) -> None:
    first = machines[0]
    for machine in machines:
        machine.start()
    until("the daemon listens", first.socket.exists)
    first.pryvd("init", "--cluster", "lab")
    for machine in machines[1:]:
        machine.join(first)
    if has_private_network:
        first.pryvd("network", "enable", "--yes")
