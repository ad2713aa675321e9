"""Booted machines for the tests of the private network, a stranger beside them, and database clients that log each request."""

import contextlib
import os
import subprocess
import time

import engine
import lab

TOOL = lab.REPO / "tests/EndToEnd/lab/network.py"
WORD = "confidential-diary"
PASSWORD = "hush"

# The image has no programs. Its containers mount the machine's /usr.
IMAGE = "localhost/hollow:1"
MAKE_IMAGE = f"""mkdir -p /root/image/etc /srv/logs && cd /root/image && chmod 777 /srv/logs
for name in bin lib lib64; do ln -s usr/$name $name; done
cp /etc/nsswitch.conf /etc/passwd etc
tar -c . | podman import - {IMAGE}"""
MOUNTS = '["/usr:/usr:ro", "/srv/logs:/srv/logs"]'
SERVICE = f"image: {IMAGE}, restart: always, x-pryvd: {{ container: {{ machine: {MOUNTS} }} }}"

DRIVERS = {
    "process": "driver: process",
    "unit": "driver: systemd\nunit: { ProtectSystem: strict, ReadWritePaths: [/srv/logs] }\nuser: nobody",
    "container": f"image: {IMAGE}\ncontainer: {{ machine: {MOUNTS} }}",
}


def ipv6(machine):
    return f"2001:db8::{machine.name[1:]}"


class Site(lab.Lab):
    """The stranger lives in the namespace of the switch. All hosts also have an IPv6 address."""

    init_options = ("--no-network",)

    def __init__(self, machines):
        super().__init__(machines, tree="networked")
        try:
            self._prepare()
        except BaseException:
            self.close()
            raise

    def _prepare(self):
        self.stranger("ip", "address", "add", "10.77.0.100/24", "dev", "br0")
        self.stranger("ip", "address", "add", "2001:db8::100/64", "dev", "br0", "nodad")
        for machine in self.machines:
            self._check_namespace(machine)
            machine.run("ip", "address", "add", f"{ipv6(machine)}/64", "dev", "host0", "nodad")
            machine.write("/usr/local/bin/network.py", TOOL.read_text())
            machine.write("/etc/containers/containers.conf", engine.SETTINGS)
            machine.write("/etc/containers/storage.conf", engine.STORAGE)
            engine.allow(machine)
            machine.sh(MAKE_IMAGE)

    def _check_namespace(self, machine):
        """The tests flush and change firewall rules, which must never be those of the host."""
        assert not os.path.samefile(f"/proc/{machine.leader_pid}/ns/net", "/proc/self/ns/net"), f"{machine.name} has the host's network"

    def _enter(self, name):
        return ["nsenter", f"--net=/run/netns/{self.prefix}-{name}"]

    def stranger(self, *command):
        return subprocess.run([*self._enter("sw"), *command], check=True, stdout=subprocess.PIPE, text=True, timeout=300).stdout

    def scan(self, address):
        return [int(port) for port in self.stranger("/usr/bin/python3", TOOL, "scan", address).split()]

    def is_open(self, address, port):
        return self.stranger("bash", "-c", f"timeout 3 bash -c ': </dev/tcp/{address}/{port}' 2>/dev/null; echo $?") == "0\n"

    def capture(self, machine, action):
        """Returns the number of frames with WORD that the machine's interface carries during an action."""
        command = [*self._enter(machine.name[1:]), "/usr/bin/python3", TOOL, "capture", WORD]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as tap:
            assert tap.stdout.readline() == "ready\n"
            action()
            return int(tap.communicate(timeout=60)[0])

    def unplug(self, machine):
        """Cuts the cable before the power, so that the machine closes no connection."""
        self.stranger("ip", "link", "set", f"v{machine.name[1:]}", "down")
        machine.pull_the_plug()

    def boot(self, machine):
        """Boots a machine that is off. Its namespace has outlived it, so all that a kernel would forget is removed first."""
        forget = """ip link show host0 || exit; nft flush ruleset; conntrack -F; ss -K -t; sysctl -w net.ipv4.ip_forward=0
            for name in $(ip -o link | sed 's/^[0-9]*: \\([^:@]*\\).*/\\1/' | grep -vx 'lo\\|host0'); do ip link delete $name; done"""
        subprocess.run([*self._enter(machine.name[1:]), "sh", "-c", forget], capture_output=True, check=False)
        self.stranger("ip", "link", "set", f"v{machine.name[1:]}", "up")
        machine.boot()
        self._check_namespace(machine)
        engine.allow(machine)

    def apply(self, files):
        """Applies component files and compose projects, given by name, and waits until all instances are healthy."""
        for name, text in files.items():
            path = f"/root/{name}/{'compose' if 'services:' in text else name}.yaml"
            self[0].write(path, text)
            self[0].pryvd("component", "apply", path, "--yes", "--detach")
        for name in files:
            self.healthy(name)

    def instances(self, component):
        return self[0].json("component", "show", component, "--stale")["component"]["instances"]

    def healthy(self, component):
        def all_are():
            found = self.instances(component)
            return found and all(item["state"] == "healthy" and item["in_sync"] is not False for item in found)

        wait(f"all instances of {component} are healthy", all_are)

    def describe(self):
        """Returns the state of each running machine, for the diagnosis of a failure."""
        script = """pryvd component list --stale; podman ps -a; ip route; iptables -S FORWARD
            nft list maps | grep -v '^\\s*\\(}\\|type\\)'; conntrack -L | grep 10.74 | head; journalctl -u pryvd -o cat -n 12
            for log in /srv/logs/*; do for role in pooled new waiting error; do grep -H $role $log | tail -n 1; done; done"""
        done = [(machine, machine.run("sh", "-c", script, check=False)) for machine in self.machines if machine.is_on]
        return "\n".join(f"===== {machine.name}\n{result.stdout}" for machine, result in done)

    @contextlib.contextmanager
    def diagnosed(self):
        try:
            yield
        except Exception:
            print(self.describe(), flush=True)
            raise


def wait(what, condition):
    """Like lab.until, but slow enough for a condition that starts a program."""
    return lab.until(what, lambda: condition() or time.sleep(0.5), 180)


def now():
    return int(time.time() * 1000)


class Client:
    """A component that asks a database 50 times a second: through a pool, through new connections, and with a request that is
    never answered. Times are Unix milliseconds."""

    def __init__(self, machine, driver, kind, host, suffix=""):
        """The driver "compose" makes a project that joins the external network "backbone"."""
        self.name = f"{driver}-to-{host.split('.')[0]}{suffix}"
        self._machine = machine
        self._log = f"/srv/logs/{self.name}"
        command = f"[/usr/bin/python3, /usr/local/bin/network.py, client, {self._log}, {kind}, {host}]"
        place = f"constraints: [{{ tag: node, is: {machine.name} }}]"
        if driver == "compose":
            self.file = f"""x-pryvd: {{ {place} }}
networks: {{ backbone: {{ external: true }} }}
services:
  client: {{ {SERVICE}, command: {command}, networks: [backbone], stop_signal: SIGKILL }}
"""
        else:
            self.file = f"component: {self.name}\n{DRIVERS[driver]}\ncommand: {command}\n{place}\nstop: {{ grace: 1s }}\n"

    def entries(self, since=0):
        lines = self._machine.read(self._log).split("\n")[:-1] if self._machine.has(self._log) else []
        return [(int(at), role, result) for at, role, result in (line.split(" ", 2) for line in lines) if int(at) >= since]

    def errors(self, since, *roles):
        return [entry for entry in self.entries(since) if entry[2].startswith("error") and (not roles or entry[1] in roles)]

    def starts(self, since):
        return sum(role == "client" for _, role, _ in self.entries(since))

    def served(self, since, answers=5):
        """Waits for several answers in a row on pooled and on new connections, and for a connection that waits for a reply."""
        def is_served():
            entries = self.entries()
            last = [[result for at, its, result in entries if its == role and at >= since][-answers:] for role in ("pooled", "new")]
            waiting = [result for _, role, result in entries if role == "waiting"][-1:]
            return last == [["ok"] * answers] * 2 and waiting == ["ok"]

        wait(f"{self.name} gets answers", is_served)
