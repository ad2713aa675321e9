"""Machines with systemd as PID 1, each with its own files, network namespace and address. Needs root; see machine.sh."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time

import namespace
from disk import Disk

HERE = pathlib.Path(__file__).resolve().parent
REPO = HERE.parent.parent
NET = REPO / "tests/EndToEnd/lab/net.sh"
DOTNET = pathlib.Path(shutil.which("dotnet") or "/usr/bin/dotnet").resolve().parent
TESTS = REPO / "tests/Pryvd.Tests/bin/Release/net10.0"
OUT = pathlib.Path(os.environ.get("PRYVD_MACHINES", REPO / "out/machines"))
HOSTS = "127.0.0.1 localhost\n" + "".join(f"10.77.0.{i} n{i}\n" for i in range(1, 10))


# The shortest and the longest polling interval in seconds for conditions inside a machine. Every wait has a deadline.
PACE = 0.05
MAX_PACE = 1.0


class Failed(AssertionError):
    """A command in a machine exited with an unexpected code."""


def until(what, condition, patience=30.0, pace=PACE):
    """Waits until the condition returns a true value, and returns that value. A failed probe is retried.
    Each probe starts processes, so the interval grows to a twentieth of the time waited."""
    started = time.monotonic()
    deadline = started + patience
    last = None
    while time.monotonic() < deadline:
        try:
            if found := condition():
                return found
        except (Failed, subprocess.SubprocessError) as failure:
            last = failure  # Reported below on timeout.
        time.sleep(max(pace, min((time.monotonic() - started) / 20, MAX_PACE)))
    raise AssertionError(f"timed out after {patience} s waiting until {what}" + (f"; last error: {last}" if last else ""))


def package(build, kind="deb"):
    """The package of a build: `old`, `new`, or `released` for the previous release."""
    found = sorted((OUT / build).glob(f"*.{kind}"))
    assert len(found) == 1, f"{OUT / build} holds {len(found)} packages of kind {kind}; make e2e-machines builds one"
    return found[0]


class Machine:
    def __init__(self, lab, number, disk=0):
        namespace.require_own()
        self.number = number
        self.name = f"n{number}"
        self.address = f"10.77.0.{number}"
        self._namespace = f"{lab.prefix}-{number}"
        self._folder = lab.folder / self.name
        self.root = self._folder / "root"
        # The path is unique to this machine and run. SQLite resolves /proc/PID/root to / and opens the database on the host,
        # where a later run would otherwise find the installed packages.
        self.rpm_database = f"/var/lib/rpm-{self._namespace}"
        os.mkdir(self.rpm_database)
        written = self._folder / "disk"
        written.mkdir(parents=True)
        self._has_disk = disk > 0
        if self._has_disk:
            image = self._folder / "image"
            subprocess.run(["truncate", "-s", f"{disk}M", image], check=True)
            subprocess.run(["mkfs.ext4", "-q", "-m", "0", "-N", "20000", image], check=True)
            subprocess.run(["mount", "-o", "loop", image, written], check=True)
        for part in (self.root, written / "upper", written / "work"):
            part.mkdir()
        layers = f"lowerdir={lab.tree},upperdir={written / 'upper'},workdir={written / 'work'}"
        subprocess.run(["mount", "-t", "overlay", "overlay", "-o", layers, self.root], check=True)
        if lab.shared:
            inside = self.root / lab.shared.lstrip("/")
            inside.mkdir(parents=True)
            subprocess.run(["mount", "--bind", lab.folder / "shared", inside], check=True)
        self._cgroups = lab.cgroups
        self._data_disk: Disk | None = None
        self.write("/etc/hostname", self.name + "\n")
        self.write("/etc/machine-id", "")
        self.write("/etc/hosts", HOSTS)
        self._nspawn = self._leader = None

    @property
    def is_on(self):
        return self._nspawn is not None

    @property
    def leader_pid(self):
        """The host's pid for the machine's PID 1."""
        return self._leader

    @property
    def socket(self):
        """The path of the daemon's socket as seen from the host."""
        return f"/proc/{self._leader}/root/run/pryvd/pryvd.sock"

    def add_data_disk(self) -> None:
        """The root is an overlay. This gives data and containers an ordinary file system, which a pulled plug affects."""
        self._data_disk = Disk(self._folder / "data.img", self.root / "var/lib")

    def boot(self):
        if self._data_disk:
            self._data_disk.power_on()
        line = subprocess.run([HERE / "machine.sh", "boot", self.root, self._namespace, self._cgroups], check=True, stdout=subprocess.PIPE, text=True, timeout=60).stdout
        self._nspawn, self._leader = map(int, line.split())

    def power_off(self):
        """Shuts down cleanly: systemd stops all services."""
        self.begin_power_off()
        self.wait_off()

    def begin_power_off(self):
        self.run("systemctl", "poweroff", check=False)

    def wait_off(self):
        self._gone()

    def has_halted(self) -> bool:
        """Whether the machine has shut down by itself, as it does for a reboot."""
        return self.is_on and not self._runs()

    def boot_again(self):
        """Boots the machine again if it has requested a reboot, as firmware would."""
        if self.has_halted():
            self._gone()
            self.boot()

    def pull_the_plug(self):
        """Kills all of the machine's processes. Its data disk loses the writes that were not flushed."""
        if self._data_disk:
            # Without power, no service could notice that the disk has stopped.
            for pid in map(int, pathlib.Path(f"/proc/{self._leader}/task/{self._leader}/children").read_text().split()):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGSTOP)
            self._data_disk.cut_power()
        os.kill(self._leader, signal.SIGKILL)
        self._gone()

    @contextlib.contextmanager
    def tree(self, place, source):
        """Bind-mounts a host directory into the machine. The mount is visible after the next boot."""
        inside = self.root / place.lstrip("/")
        inside.mkdir(parents=True)
        subprocess.run(["mount", "--bind", "-o", "ro", source, inside], check=True)
        yield
        subprocess.run(["umount", "-l", inside], check=True)

    def destroy(self):
        if self.is_on and os.path.exists(f"/proc/{self._leader}"):
            self.pull_the_plug()
        subprocess.run(["umount", "--lazy", self.root], check=False)
        if self._has_disk:
            subprocess.run(["umount", self._folder / "disk"], check=False)
        shutil.rmtree(self.rpm_database, ignore_errors=True)
        subprocess.run([HERE / "machine.sh", "forget", self._namespace], check=False)

    def run(self, *command, check=True, code=None, timeout=120, env=None):
        """Runs a command in the machine. `code` is the expected exit code if it is not 0."""
        inside = ["nsenter", "-t", str(self._leader), "-m", "-u", "-i", "-p", "-n", "-C", "-r", "-w"]
        environment = ["env", "-i", "HOME=/root", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"]
        settings = [f"{name}={value}" for name, value in (env or {}).items()]
        done = subprocess.run(
            inside + environment + settings + [str(part) for part in command],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, errors="replace", timeout=timeout)
        if check and done.returncode != (code or 0):
            raise Failed(f"{self.name}: {' '.join(map(str, command))}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def sh(self, script, **more):
        return self.run("bash", "-euo", "pipefail", "-c", script, **more)

    def start(self, *command):
        """Starts a command in the machine without waiting for it."""
        inside = ["nsenter", "-t", str(self._leader), "-m", "-u", "-i", "-p", "-n", "-C", "-r", "-w"]
        return subprocess.Popen(inside + [str(part) for part in command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def pryvd(self, *command, **more):
        return self.run("pryvd", *command, **more)

    def json(self, *command):
        return json.loads(self.pryvd(*command, "-o", "json").stdout)

    def status(self):
        return self.json("status")

    def write(self, path, text, mode=0o644):
        target = self.root / path.lstrip("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text)
        target.chmod(mode)

    def read(self, path):
        return (self.root / path.lstrip("/")).read_text()

    def has(self, path):
        return os.path.lexists(self.root / path.lstrip("/"))

    def give(self, file, folder="/root"):
        shutil.copy(file, self.root / folder.lstrip("/"))
        return f"{folder}/{pathlib.Path(file).name}"

    def install(self, build="new"):
        return self.run("dpkg", "-i", self.give(package(build)))

    def rpm(self, *arguments):
        """Runs the host's rpm on the machine's files, because the machine has no rpm. Scriptlets see the machine's systemd.
        Debian packages are not in the rpm database."""
        inside = ["nsenter", "-t", str(self._leader), "-u", "-i", "-p", "-n", "-C"] if self.is_on else []
        root = f"/proc/{self._leader}/root" if self.is_on else str(self.root)
        done = subprocess.run(
            [*inside, "rpm", "--root", root, "--dbpath", self.rpm_database, "--nosignature", *map(str, arguments)],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)
        if done.returncode != 0:
            raise Failed(f"{self.name}: rpm {' '.join(map(str, arguments))}: exit code {done.returncode}\n{done.stdout}")
        return done.stdout

    def log(self, unit="pryvd"):
        return self.run("journalctl", "-u", unit, "--no-pager", "-o", "cat").stdout

    def fatal_lines(self, unit="pryvd"):
        """Returns the daemon's fatal log lines, truncated."""
        return [line[:1000] for line in self.run("journalctl", "-u", unit, "--no-pager", "-o", "cat", "-g", '"level":"fatal"', check=False).stdout.splitlines() if line.startswith("{")]

    def pid(self, unit="pryvd"):
        return int(self.run("systemctl", "show", "-p", "MainPID", "--value", unit).stdout)

    def is_active(self, unit="pryvd"):
        return self.run("systemctl", "is-active", unit, check=False).stdout.strip() == "active"

    def _runs(self):
        # The boot script that started the process has exited, so init reaps it.
        return os.path.exists(f"/proc/{self._nspawn}") and open(f"/proc/{self._nspawn}/stat").read().split(") ")[1][0] != "Z"

    def _gone(self):
        until(f"{self.name} is off", lambda: not self._runs())
        self._nspawn = self._leader = None


class Lab:
    """A set of machines on one bridge. close() removes them all."""

    _made = 0
    init_options: tuple[str, ...] = ()

    def __init__(self, machines, disk=0, tree="tree", cgroups="host", shared=None):
        """`disk` is the size of each machine's writable disk in MiB; 0 uses the host's disk without a limit.
        `tree` is "bare" for the machines of bare.sh. `cgroups` is "v2" for control groups of version 2 alone.
        `shared` is the path of a folder that all machines mount."""
        namespace.enter()
        self.cgroups, self.shared = cgroups, shared
        self.tree = (OUT / tree).resolve()
        Lab._made += 1
        self.prefix = f"pm{os.getpid()}x{Lab._made}"
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="pryvd-machines-", dir=OUT))
        (self.folder / "shared").mkdir()
        self._count = machines
        self.machines = []
        subprocess.run(["bash", NET, "up", self.prefix, str(machines)], check=True)
        try:
            self.machines = [Machine(self, i + 1, disk) for i in range(machines)]
            for machine in self.machines:
                machine.boot()
        except BaseException:
            # The caller has no reference to close yet. Clean up here, also after an interrupt.
            self.close()
            raise

    def __getitem__(self, index):
        return self.machines[index]

    def add(self, number: int) -> Machine:
        """Returns a new machine, which is off and has no network yet. It replaces any machine with the same number."""
        for previous in self.machines[number - 1:number]:
            previous.destroy()
            shutil.rmtree(self.folder / previous.name)
        machine = Machine(self, number)
        self.machines[number - 1:number] = [machine]
        self._count = len(self.machines)
        return machine

    def close(self):
        for machine in self.machines:
            machine.destroy()
        subprocess.run(["bash", NET, "down", self.prefix, str(self._count)], check=False)
        shutil.rmtree(self.folder, ignore_errors=True)

    def install(self, build="new"):
        """Installs the package on all machines in parallel, as a deployment tool would."""
        waiting = [(m, m.start("dpkg", "-i", m.give(package(build)))) for m in self.machines]
        for machine, process in waiting:
            said = process.communicate(timeout=120)[0]
            if process.returncode != 0:
                raise Failed(f"{machine.name}: dpkg -i: {said}")

    def form(self, observers=0):
        """Runs init on the first machine and join on the others. The last `observers` machines join as observers. Returns when
        all others are voters."""
        voters = self.machines[:len(self.machines) - observers]
        self.machines[0].json("init", "--cluster", "prod", *self.init_options)
        for machine in self.machines[1:]:
            machine.write("/root/token", self.machines[0].json("token", "create", *([] if machine in voters else ["--role", "observer"]))["token"], 0o600)
            machine.pryvd("join", self.machines[0].address, "--token-file", "/root/token", "--timeout", "90s")
        self.settled(*voters)

    def settled(self, *machines, patience=60):
        """Waits until each of the machines is running, has a quorum and lists all of them as voters."""
        wanted = machines or [m for m in self.machines if m.is_on]
        names = {m.name for m in wanted}

        def serves(machine):
            status = machine.status()
            living = {m["name"] for m in status["members"] if m["role"] == "voter"}
            return status["quorum"] and status["state"] == "running" and (names <= living or len(wanted) < 3)

        for machine in wanted:
            until(f"{machine.name} serves with {sorted(names)}", lambda m=machine: serves(m), patience)

    def leader(self):
        def find():
            name = next(m for m in self.machines if m.is_on).status()["leader"]
            return next((m for m in self.machines if m.name == name and m.is_on), None)

        return until("there is a leader", find)
