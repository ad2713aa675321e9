"""One unchanged compose file on one, two and three machines. At each size, its machine is destroyed while a client writes."""

import contextlib
import ctypes
import http.client
import itertools
import subprocess
import threading
import time

import lab
from laptop import ADDRESS, Laptop
from on_machines import OnMachines, seconds_since
from story.provider import TREE, Provider
from story.stage import REPOSITORY, install_engine, save_journals, until

PORT = 8000
WRITE_INTERVAL = 0.2
MAX_LOSS = 300
COMPOSE = f"""services:
  store:
    image: ledger:1
    command: httpd -f -h /www
    stop_signal: SIGKILL
    restart: always
    ports: ["{PORT}:80"]
    volumes: ["data:/data"]
volumes:
  data:
"""
APPEND = """#!/bin/sh -e
echo "$QUERY_STRING" | dd of=/data/ledger oflag=append conv=notrunc,fsync status=none
printf 'Content-Type: text/plain\\r\\n\\r\\nstored'
"""
# The test installs these while it waits, which only shortens the later installations of pryvd.
PACKAGES = "podman runc catatonit iptables nftables conntrack wireguard-tools wireguard-go restic rsync"


class Client:
    """Sends numbers to the machines that are on, and records when each one was confirmed."""

    def __init__(self, site: lab.Lab) -> None:
        self.confirmed: dict[int, float] = {}
        self._site, self._stop = site, threading.Event()
        self._thread = threading.Thread(target=self._write, daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._stop.set()
        self._thread.join()

    def await_write(self) -> None:
        count = len(self.confirmed)
        until("a write is confirmed", lambda: len(self.confirmed) > count + 1, pace=0.2)

    def _write(self) -> None:
        with open(f"/run/netns/{self._site.prefix}-sw") as namespace:
            assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0
        numbers = itertools.count()
        while not self._stop.wait(WRITE_INTERVAL):
            for machine in [machine for machine in self._site.machines if machine.is_on]:
                if self._store(machine, number := next(numbers)):
                    self.confirmed[number] = time.monotonic()
                    break

    def _store(self, machine: lab.Machine, number: int) -> bool:
        with contextlib.suppress(OSError, http.client.HTTPException):
            with contextlib.closing(http.client.HTTPConnection(machine.address, PORT, timeout=3)) as connection:
                connection.request("GET", f"/cgi-bin/append?{number}")
                return connection.getresponse().read() == b"stored"
        return False


class Growth(OnMachines):
    def test_a_project_survives_the_loss_of_its_machine_at_each_size(self) -> None:
        self.site = self.machines(0, tree=TREE, cgroups="v2")
        self.laptop = Laptop(self.site)
        self.addCleanup(self.laptop.close)
        self.provider = Provider(self.site, (self.laptop.home / "key.pub").read_text())
        try:
            self.deploy()
            self.lose_the_only_machine()
            self.lose_one_of_two()
            self.lose_one_of_three()
        except Exception:
            save_journals(self.site, lab.OUT / "growth-logs")
            print(self.laptop.run("sh", "-c", "(pryvd status; pryvd show ledger; pryvd job list) 2>&1; true"))
            raise
        self.assertEqual(COMPOSE, (self.laptop.folder / "compose.yaml").read_text())

    def rent(self, number: int) -> lab.Machine:
        machine = self.provider.install(number)
        # A real machine has this device.
        machine.sh("[ -e /dev/fuse ] || mknod /dev/fuse c 10 229")
        return machine

    def deploy(self) -> None:
        self.rent(1)
        self.laptop.start("rclone", "serve", "restic", "--addr", f"{ADDRESS}:8080", "--user", "shop", "--pass", "secret", "backups", stdout=subprocess.DEVNULL)
        install_engine(self.laptop)
        (self.laptop.home / "append").write_text(APPEND)
        self.laptop.run("sh", "-ec", "mkdir -p image/bin ledger; cp /bin/busybox image/bin; image/bin/busybox --install image/bin;"
                                     "install -D append image/www/cgi-bin/append; tar -C image -cf image.tar .")
        self.laptop.run("podman", "import", "-q", "--change=ENV PATH=/bin", "image.tar", "docker.io/library/ledger:1")
        self.laptop.pryvd("cluster", "create", "prod", "root@n1", "--yes")
        self.laptop.pryvd("backup", "setup", REPOSITORY)
        self.laptop.folder = self.laptop.home / "ledger"
        (self.laptop.folder / "compose.yaml").write_text(COMPOSE)
        self.laptop.pryvd("up", "--yes")
        self.client = Client(self.site)
        self.addCleanup(self.client.close)
        self.client.await_write()

    def lose_the_only_machine(self) -> None:
        for number in range(2, 6):
            self.rent(number).sh(f"apt-get update -q && apt-get install -qy --no-install-recommends {PACKAGES}", timeout=600)
        first = min(self.client.confirmed.values())
        until("the first writes are too old to be lost", lambda: seconds_since(first) > MAX_LOSS + 10, patience=2 * MAX_LOSS)
        self.assertIn("backed up every 4 min", self.laptop.pryvd("show"))

        destroyed, lost = self.destroy("one machine", "cluster", "restore", "prod", "root@n2", "--yes")
        self.assertLessEqual(destroyed - min(lost, default=destroyed), MAX_LOSS)

    def lose_one_of_two(self) -> None:
        self.grow("root@n3")
        self.assertEqual([], self.destroy("two machines", "failover", "--machine-off", "--yes")[1])

    def lose_one_of_three(self) -> None:
        self.grow("root@n4", "root@n5")
        until("three machines vote", lambda: [member["role"] for member in self.laptop.json("status")["members"]] == ["voter"] * 3)
        self.assertEqual([], self.destroy("three machines")[1])

    def instance(self) -> dict:
        return self.laptop.json("show", "ledger")["component"]["instances"][0]

    def grow(self, *machines: str) -> None:
        self.laptop.pryvd("node", "add", *machines, "--yes")
        until("the standby is in sync", lambda: (self.instance()["standby"] or {}).get("in_sync"))

    def destroy(self, size: str, *command: str) -> tuple[float, list[float]]:
        """Returns when the machine was destroyed, and when each write that is now missing was confirmed."""
        node = self.instance()["node"]
        self.client.await_write()
        self.provider.pull_the_plug(next(machine for machine in self.site.machines if machine.name == node))
        destroyed = time.monotonic()
        if command:
            self.laptop.pryvd(*command)
        self.client.await_write()
        downtime = seconds_since(destroyed)

        confirmed = dict(self.client.confirmed)
        # A power cut can leave zeros at the end of the file.
        stored = set(self.laptop.pryvd("exec", "-T", "ledger/store", "--", "cat", "/data/ledger").replace("\0", " ").split())
        lost = [self.client.confirmed.pop(number) for number in confirmed if str(number) not in stored]
        self.measured(size, f"{len(lost)} of {len(confirmed)} writes lost, from the last {destroyed - min(lost, default=destroyed):.0f} s; back after {downtime:.0f} s")
        return destroyed, lost
