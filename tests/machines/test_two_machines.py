"""The guide on one, two and three machines, and the checks before an installation."""

import contextlib
import json
import re
import subprocess
import time

import lab
from laptop import Laptop
from on_machines import OnMachines, seconds_since
from story import manual
from story.provider import TREE, Provider
from story.stage import install_engine, save_journals, until

GUIDE = "guides/sizes.md"
CREATE = manual.command(GUIDE, "cluster create")
DEPLOY = manual.command(GUIDE, "up")
ADD_SECOND = manual.command(GUIDE, "node add root@n2")
FAIL_OVER = manual.command(GUIDE, "failover")
LIST_LOST = manual.command(GUIDE, "data lost")
ADD_THIRD = manual.command(GUIDE, "node add root@n3")

# A real machine has this device.
FUSE_UNIT = """[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
ExecStart=mknod /dev/fuse c 10 229
"""
SECOND_DISK = "/var/lib/second-disk /mnt/data none bind,nofail 0 0\n"
MISSING_DISK = "LABEL=data /mnt/data ext4 nofail 0 0\n"

COMPOSE = """name: shop
services:
  web:
    image: python:3.11-alpine
    command: python -u /app/server.py
    restart: unless-stopped
    ports: ["8000:8000"]
    volumes: ["./app:/app:ro", "data:/data"]
volumes:
  data:
"""
# GET /NAME stores a file of that name, and GET / lists the files. Each start leaves a file too.
SERVER = """import http.server, json, os, signal, time
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
def store(name):
    for path, flags in ((f"/data/{name}", os.O_CREAT | os.O_WRONLY), ("/data", os.O_RDONLY)):
        file = os.open(path, flags)
        os.fsync(file)
        os.close(file)
class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_): pass
    def do_GET(self):
        if self.path != "/":
            store(self.path[1:])
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(os.listdir("/data") if self.path == "/" else "stored").encode())
store(f"start-{time.time()}")
http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()
"""
# Like a browser with two DNS records, the client tries the machine that answered last, and then the other one.
CLIENT = """import itertools, time, urllib.request
hosts = ["n1", "n2"]
for number in itertools.count():
    try:
        if urllib.request.urlopen(f"http://{hosts[0]}:8000/order-{number}", timeout=3).read() == b'"stored"':
            print(f"order-{number}", flush=True)
    except Exception:
        hosts.reverse()
    time.sleep(0.1)
"""


class Rented(OnMachines):
    def rent(self, cleanup: contextlib.ExitStack) -> None:
        self.site = cleanup.enter_context(contextlib.closing(lab.Lab(0, tree=TREE, cgroups="v2")))
        self.laptop = cleanup.enter_context(contextlib.closing(Laptop(self.site)))
        self.provider = Provider(self.site, (self.laptop.home / "key.pub").read_text())
        self.n1, self.n2 = self.provider.rent(1, 2)
        for machine in self.site.machines:
            machine.write("/etc/systemd/system/fuse-device.service", FUSE_UNIT)
            machine.sh("systemctl add-wants sysinit.target fuse-device.service; systemctl start fuse-device.service")

    def attach_disk(self, machine: lab.Machine) -> None:
        machine.write("/etc/fstab", SECOND_DISK)
        machine.sh("mkdir -p /var/lib/second-disk /mnt/data; systemctl daemon-reload; mount /mnt/data")

    def network(self, verb: str, *arguments: object) -> None:
        subprocess.run(["bash", lab.NET, verb, self.site.prefix, *map(str, arguments)], check=True)


class CheckingMachines(Rented):
    def test_ports_disks_and_the_mtu_are_checked_before_anything_changes(self) -> None:
        with contextlib.ExitStack() as cleanup:
            self.rent(cleanup)
            create = ["cluster", "create", "prod", "root@n1", "root@n2", "--https", "ops@example.com", "--data-disk", "/mnt/data", "--yes"]
            self.n1.run("systemd-run", "systemd-socket-activate", "--listen=80", "--accept", "/bin/true")
            lab.until("the port is taken", lambda: ":80 " in self.n1.run("ss", "-ltn").stdout)
            self.n2.sh("mkdir /var/lib/second-disk /mnt/data; mount --bind /var/lib/second-disk /mnt/data")
            drop = "add rule inet lab input ip saddr 10.77.0.1 meta length > 1300 drop"
            subprocess.run(["nsenter", f"--net=/run/netns/{self.site.prefix}-2", "nft", drop], check=True)

            problems = self.laptop.pryvd(*create, code=1)

            for problem in ("n1: systemd-socket- listens on port 80,", "n1: no disk is mounted at /mnt/data", "n2: /mnt/data would not be mounted after a reboot",
                            "n2: small packets arrive from n1, but full-sized ones are lost"):
                self.assertIn(problem, problems)
            for machine in self.site.machines:
                self.assertEqual([], [path for path in ("/var/log/pryvd-setup.log", "/var/lib/pryvd") if machine.has(path)])


class TwoMachines(Rented):
    MEASURES = True

    def test_one_machine_grows_to_two_that_each_die_and_return_and_then_to_three(self) -> None:
        with contextlib.ExitStack() as cleanup:
            self.rent(cleanup)
            try:
                self.grow_to_two()
                self.voter_dies(self.n1, self.n2)
                self.voter_dies(self.n2, self.n1)
                self.other_machine_returns_without_its_disk(self.n2, self.n1)
                self.voter_is_cut_off(self.n1, self.n2)
                self.third_vote_arrives()
                self.one_of_three_voters_is_added_again()
            except Exception:
                print(self.laptop.start("sh", "-c", "pryvd status; pryvd show shop; pryvd data list; pryvd job list").communicate(timeout=120)[0])
                save_journals(self.site, lab.OUT / "two-machines")
                raise

    def grow_to_two(self) -> None:
        install_engine(self.laptop)
        self.laptop.run("podman", "import", "-q", "--change=ENV PATH=/usr/bin:/bin", lab.OUT / "images/python.tar", "docker.io/library/python:3.11-alpine")
        self.laptop.pryvd(*CREATE, "--yes")
        self.laptop.folder = self.laptop.home / "shop"
        (self.laptop.folder / "app").mkdir(parents=True)
        (self.laptop.folder / "app/server.py").write_text(SERVER)
        (self.laptop.folder / "compose.yaml").write_text(COMPOSE)
        self.laptop.pryvd(*DEPLOY, "--yes")
        self.attach_disk(self.n2)
        self.laptop.pryvd(*ADD_SECOND, "--yes")
        self.assertEqual(0, self.n2.run("test", "-e", "/mnt/data/pryvd/identity/cluster.json").returncode)
        self.wait_until_protected(self.n1, self.n2)
        self.assertIn("third vote", self.laptop.pryvd("status"))
        self.orders = self.laptop.home / "orders"
        with open(self.orders, "w") as orders:
            self.laptop.start("python3", "-c", CLIENT, stdout=orders)
        self.wait_for_orders()

    def voter_dies(self, voter: lab.Machine, other: lab.Machine) -> None:
        self.provider.pull_the_plug(voter)
        died, start = time.time(), time.monotonic()
        self.fail_over(voter)
        self.wait_for_orders()
        self.measured(f"from the death of {voter.name} to new orders", f"{seconds_since(start):.0f} s")
        self.assert_no_order_lost(other)

        start = time.monotonic()
        self.provider.power_on(voter)
        self.wait_until_protected(other, voter)
        self.measured(f"from the boot of {voter.name} to a standby in sync", f"{seconds_since(start):.0f} s")
        starts = [float(name.removeprefix("start-")) for name in self.left_behind(voter) if name.startswith("start-")]
        self.assertLess(max(starts), died, "the old copy was started")
        self.assert_no_order_lost(other)

    def other_machine_returns_without_its_disk(self, other: lab.Machine, voter: lab.Machine) -> None:
        self.provider.pull_the_plug(other)
        self.wait_for_orders()
        other.write("/etc/fstab", MISSING_DISK)
        self.provider.power_on(other)
        self.assertNotEqual(0, other.run("systemctl", "start", "pryvd", check=False).returncode)
        self.assertEqual([False, False], [other.is_active(unit) for unit in ("pryvd", "pryvd-guard")])
        self.assertEqual("", other.sh("find /var/lib/pryvd /mnt/data -mindepth 1").stdout)
        self.assertIn("but is not mounted", self.laptop.pryvd("node", "add", f"root@{other.name}", "--yes", code=1))

        self.attach_disk(other)
        other.run("systemctl", "start", "pryvd")
        self.wait_until_protected(voter, other)
        self.assert_no_order_lost(voter)

    def voter_is_cut_off(self, voter: lab.Machine, other: lab.Machine) -> None:
        """The voter still has visitors, and the operator takes it for dead."""
        self.network("link", voter.number, "down")
        request = f"exec 3<>/dev/tcp/{voter.address}/8000; printf 'GET /alone HTTP/1.0\\r\\n\\r\\n' >&3; timeout 10 cat <&3"
        until("the voter continues alone", lambda: "stored" in voter.sh(request).stdout)
        self.fail_over(voter)
        self.wait_for_orders()
        self.assertIn("stored", voter.sh(request).stdout)
        self.assertTrue(self.laptop.alerts("writes_lost"))

        self.network("link", voter.number, "up")
        until("the old copy has stopped", lambda: "shop" not in voter.run("podman", "ps").stdout, patience=60)
        self.wait_until_protected(other, voter)
        self.assertIn("alone", self.left_behind(voter))
        self.assertRegex(self.laptop.pryvd(*LIST_LOST), r"missing.*alone|alone.*missing")
        self.assertNotIn("alone", self.files_on(other))
        self.assert_no_order_lost(other)
        self.assertIn("recovered without", self.laptop.pryvd("event", "list", "--limit", "500", "-o", "json"))
        self.laptop.pryvd("node", "add", f"root@{voter.name}", "--yes")

    def third_vote_arrives(self) -> None:
        self.provider.install(3)
        self.laptop.pryvd(*ADD_THIRD, "--yes")
        until("three nodes vote", lambda: sum(member["role"] in ("voter", "witness") for member in self.laptop.json("status")["members"]) == 3)
        self.assertNotIn("third vote", self.laptop.pryvd("status"))
        self.wait_until_protected(self.n2, self.n1)
        self.provider.pull_the_plug(self.n2)
        self.wait_for_orders()
        self.assert_no_order_lost(self.n1)

    def one_of_three_voters_is_added_again(self) -> None:
        self.provider.pull_the_plug(self.site[2])
        until("the cluster is recovered", lambda: self.n1.pryvd("raft", "recover", "--yes"), patience=30)
        self.provider.power_on(self.n2)
        until("the old voter waits for the operator", lambda: self.n2.status()["state"] == "stopped", patience=60)
        self.assertIn("n2: rejoining the cluster", self.laptop.pryvd(*ADD_SECOND, "--yes"))
        self.wait_until_protected(self.n1, self.n2)
        self.assert_no_order_lost(self.n1)

    def fail_over(self, voter: lab.Machine) -> None:
        self.assertIn(f"The machine of {voter.name} must be off", self.laptop.pryvd(*FAIL_OVER, "--yes", code=2))
        process = self.laptop.start("pryvd", *FAIL_OVER, "--machine-off", "--yes")
        said = process.communicate(timeout=300)[0]
        print(said, flush=True)
        self.assertEqual(0, process.returncode)
        self.assertEqual([voter.name], re.findall(r"If (\w+) has confirmed writes after that, they are lost", said))

    def wait_until_protected(self, home: lab.Machine, standby: lab.Machine) -> None:
        def holds() -> bool:
            instance, = self.laptop.json("component", "show", "shop")["component"]["instances"]
            copy = instance["standby"] or {}
            return (instance["node"], instance["state"], copy.get("node"), copy.get("in_sync")) == (home.name, "healthy", standby.name, True)

        until(f"shop runs on {home.name}, and its standby on {standby.name} is in sync", holds, patience=120)

    def wait_for_orders(self) -> None:
        before = len(self.confirmed())
        lab.until("the client places orders", lambda: len(self.confirmed()) > before + 10, 90)

    def confirmed(self) -> set[str]:
        return set(self.orders.read_text().split("\n")[:-1])

    def files_on(self, machine: lab.Machine) -> set[str]:
        return set(json.loads(self.laptop.run("curl", "-fsS", "-m", "20", f"http://{machine.name}:8000/")))

    def assert_no_order_lost(self, home: lab.Machine) -> None:
        self.assertEqual(set(), self.confirmed() - self.files_on(home))

    def left_behind(self, machine: lab.Machine) -> list[str]:
        """Returns the names of the files in the newest folder that the machine has left behind."""
        until("the old data is reported", lambda: any(machine.name in json.dumps(alert) for alert in self.laptop.alerts("data_left_behind")))
        return machine.sh(r"find $(ls -dv /var/lib/pryvd/homes/shop/0.moved-* | tail -n 1) -type f -printf '%f\n'").stdout.split()
