"""Nodes for the comparison with Nomad. Each has its own root folder, namespaces, control groups and copy of the program."""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
ENVIRONMENT = {"PATH": "/opt/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"}
LINK_MBIT = 1000


class Failed(Exception):
    """A scenario produced no result."""


def until(what, condition, timeout=180, interval=0.02):
    deadline = time.monotonic() + timeout
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise Failed(f"timed out after {timeout} s waiting until {what}")
        time.sleep(interval)
    return found


def read(path):
    """Returns the text of a file, or nothing if the file or its process is gone."""
    try:
        return pathlib.Path(path).read_text(errors="replace")
    except OSError:
        return ""


def run(*command):
    subprocess.run([str(word) for word in command], check=True)


def child_of(pid):
    return int(until("the process has a child", lambda: read(f"/proc/{pid}/task/{pid}/children").split())[0])


def get_json(address, path):
    """Requests JSON from a TCP address or from the path of a socket. Returns None if the request fails."""
    connection = http.client.HTTPConnection("localhost")
    try:
        with socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET) as stream:
            stream.settimeout(10)
            stream.connect(address)
            connection.sock = stream
            connection.request("GET", path)
            reply = connection.getresponse()
            return json.loads(reply.read()) if reply.status == 200 else None
    except (OSError, ValueError, http.client.HTTPException):
        return None


def own_cgroups():
    """Maps the controllers of each hierarchy to the control group of this process. The key of version 2 is the empty string."""
    mounts = [line.split() for line in read("/proc/self/mounts").splitlines()]
    found = {}
    for line in read("/proc/self/cgroup").splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers.startswith("name="):
            continue
        for _, folder, kind, options, *_ in mounts:
            is_version_1 = kind == "cgroup" and set(controllers.split(",")) <= set(options.split(","))
            if is_version_1 or (kind == "cgroup2" and not controllers):
                found[controllers] = pathlib.Path(folder + path)
    return found


def remove_cgroups(pattern):
    def are_gone():
        groups = [group for parent in own_cgroups().values() for group in parent.glob(pattern)]
        for group in groups:
            for folder, _, _ in os.walk(group, topdown=False):
                # A group is busy until its last process has exited.
                with contextlib.suppress(OSError):
                    os.rmdir(folder)
        return not groups

    until("the control groups are removed", are_gone, 30, 0.2)


class Node:
    def __init__(self, work, network, number, programs):
        self.name = f"n{number}"
        self.address = f"10.{network}.0.{number}"
        self.root = work / str(network) / self.name
        self.log = self.root.with_suffix(".log")
        self.daemon = None
        self._link = f"v{network}-{number}"
        self._cgroup_name = f"{work.name}-{network}-{number}"
        self._cgroups = {controllers: parent / self._cgroup_name for controllers, parent in own_cgroups().items()}
        self._create_cgroups()
        self._create_files()
        for name, program in programs.items():
            self._install(program, work / "programs" / self.name / name)

        namespaces = ["--net", "--mount", "--pid", "--uts", "--ipc", "--cgroup"]
        boot = [HERE / "boot.sh", os.readlink("/proc/self/ns/mnt"), self.root, *self._cgroups]
        self._unshare = self._spawn(["unshare", *namespaces, "--fork", "--kill-child", "sh", *boot])
        until(f"{self.name} has booted", (self.root / "run/booted").exists)
        self._init = child_of(self._unshare.pid)
        self.enter = ["nsenter", "-t", str(self._init), "-m", "-n", "-p", "-u", "-i"]
        self._connect(f"b{network}")

    def path_of_socket(self, path):
        """Returns a path for the host that is short enough for a socket address, wherever the node's files are."""
        return f"/proc/{self._init}/root{path}"

    def write(self, path, text, mode=0o644):
        target = self.root / path.lstrip("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text)
        target.chmod(mode)

    def serve(self, *command, env=None):
        """Starts a daemon in the node's control groups."""
        return self._spawn([*self.enter, "-C", *command], env)

    def power_off(self):
        if self._unshare.poll() is None:
            run("ip", "link", "set", self._link, "down")
            os.kill(self._init, signal.SIGKILL)
            self._unshare.wait()

    def destroy(self):
        self.power_off()
        remove_cgroups(self._cgroup_name)

    def cpu_seconds(self):
        return int(read(self._cgroups[""] / "cpu.stat").split()[1]) / 1e6

    def megabytes(self, field):
        """Adds up a field of smaps_rollup over the processes of the product."""
        own = [pid for pid in self.pids() if read(f"/proc/{pid}/comm").startswith(("pryvd", "nomad"))]
        lines = [line.split() for pid in own for line in read(f"/proc/{pid}/smaps_rollup").splitlines()]
        return sum(int(line[1]) for line in lines if line[0] == f"{field}:") / 1024

    def pids(self):
        return [int(pid) for procs in self._cgroups[""].rglob("cgroup.procs") for pid in read(procs).split()]

    def starts(self, service):
        """Returns the files that work.sh has created, one for each start of this version of the service."""
        return list((self.root / "starts").glob(f"{service.name}.{service.version}.*"))

    def received_bytes(self):
        return next(int(line.split()[1]) for line in read(f"/proc/{self._init}/net/dev").splitlines() if "eth0:" in line)

    def answers(self, port):
        """A firewall drops the packets to a closed port, so a long wait for the connection would hide when the port opens."""
        try:
            with socket.create_connection((self.address, port), 0.05) as connection:
                connection.settimeout(0.3)
                connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
                return b" 200" in connection.recv(100)
        except OSError:
            return False

    def _create_cgroups(self):
        for controllers, group in self._cgroups.items():
            group.mkdir()
            if "cpuset" in controllers:
                for setting in ("cpuset.cpus", "cpuset.mems"):
                    (group / setting).write_text(read(group.parent / setting))

    def _create_files(self):
        for folder in "usr dev proc sys run/pryvd tmp root starts old opt/bin var/lib etc/ssl".split():
            (self.root / folder).mkdir(parents=True)
        (self.root / "var/run").symlink_to("/run")
        for folder in ("bin", "sbin", "lib", "lib64"):
            (self.root / folder).symlink_to(f"usr/{folder}")
        for file in "passwd group nsswitch.conf ld.so.cache os-release protocols ssl/openssl.cnf".split():
            if os.path.exists(f"/etc/{file}"):
                shutil.copy(f"/etc/{file}", self.root / "etc" / file)
        shutil.copytree("/etc/alternatives", self.root / "etc/alternatives", symlinks=True)
        self.write("/etc/hosts", f"127.0.0.1 localhost\n{self.address} {self.name}\n")
        self.write("/etc/resolv.conf", "")
        self.write("/etc/machine-id", os.urandom(16).hex() + "\n")
        self.write("/srv/index.html", "hello\n")
        self.write("/opt/work", read(HERE / "work.sh"), 0o755)

    def _install(self, program, copy):
        # Separate machines share no pages of the program, so the nodes of a cluster must not share them either.
        if not copy.exists():
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(program, copy)
            run("sync", copy)
        os.link(copy, self.root / "opt/bin" / copy.name)

    def _connect(self, bridge):
        run("ip", "link", "add", self._link, "type", "veth", "peer", "name", "eth0", "netns", self._init)
        run("ip", "link", "set", self._link, "master", bridge, "up")
        inside = ["nsenter", "-t", self._init, "-n"]
        run(*inside, "ip", "address", "add", f"{self.address}/24", "dev", "eth0")
        run(*inside, "ip", "link", "set", "eth0", "up")
        run(*inside, *f"tc qdisc add dev eth0 root tbf rate {LINK_MBIT}mbit burst 1mb latency 20ms".split())

    def _spawn(self, command, env=None):
        join = "".join(f"echo $$ >{group}/cgroup.procs; " for group in self._cgroups.values())
        with open(self.log, "ab") as log:
            return subprocess.Popen(
                ["sh", "-ec", join + 'exec "$@"', "sh", *command],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENVIRONMENT | (env or {}))


class Command:
    """A command that runs on a node, outside the node's control groups, so that its CPU time is counted separately."""

    def __init__(self, node, *words):
        self._words = words
        self._output = tempfile.TemporaryFile()
        self.code = self.seconds = self.cpu_seconds = self.output = None
        self.started_at = time.monotonic()
        self._process = subprocess.Popen(
            [*node.enter, *words], stdin=subprocess.DEVNULL, stdout=self._output, stderr=self._output, env=ENVIRONMENT)
        self._waiter = threading.Thread(target=self._reap, daemon=True)
        self._waiter.start()

    def wait(self, check=True):
        self._waiter.join(400)
        self._output.seek(0)
        self.output = self._output.read().decode(errors="replace")
        if self._waiter.is_alive():
            raise Failed(f"'{' '.join(self._words)}' did not exit: {self.output[-500:]}")
        if check and self.code != 0:
            raise Failed(f"'{' '.join(self._words)}' exited with code {self.code}: {self.output[-500:]}")
        return self

    def _reap(self):
        _, status, usage = os.wait4(self._process.pid, 0)
        self.seconds = time.monotonic() - self.started_at
        self.cpu_seconds = usage.ru_utime + usage.ru_stime
        self.code = self._process.returncode = os.waitstatus_to_exitcode(status)
