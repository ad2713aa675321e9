"""Two machines and a witness, of which some are behind NAT. Each loses power in turn while a client writes."""

import contextlib
import time

import home
import lab
from laptop import Laptop
from on_machines import OnMachines, seconds_since
from story.provider import TREE
from story.stage import install_engine, save_journals, until
from test_growth import APPEND, COMPOSE, Client


class WithWitness(OnMachines):
    def play(self, at_home: tuple[int, ...], in_vpn: tuple[int, ...] = ()) -> None:
        self.site = self.machines(0, tree=TREE, cgroups="v2")
        self.laptop = self.enterContext(contextlib.closing(Laptop(self.site)))
        key = (self.laptop.home / "key.pub").read_text()
        self.provider = self.enterContext(contextlib.closing(home.ProviderAndHome(self.site, key, at_home, in_vpn)))
        try:
            self.create(hidden=() if in_vpn else at_home, advertised=in_vpn)
            self.deploy()
            first = self.wait_until_protected()
            for name in (first["node"], first["standby"]["node"], "n3"):
                self.lose(next(machine for machine in self.site.machines if machine.name == name))
        except Exception:
            save_journals(self.site, lab.OUT / f"{type(self).__name__}-logs")
            print(self.laptop.run("sh", "-c", "(pryvd status; pryvd show ledger; pryvd network status; pryvd job list) 2>&1; true"))
            raise

    def create(self, hidden: tuple[int, ...], advertised: tuple[int, ...]) -> None:
        for number in (1, 2, 3):
            # A real machine has this device.
            self.provider.install(number).sh("[ -e /dev/fuse ] || mknod /dev/fuse c 10 229")
        first, second, witness = (f"root@{machine.address}" for machine in self.site.machines)
        options = [f"--advertise={self.site[number - 1].address}={home.vpn_address(number)}" for number in advertised]
        self.assertIn("at least two other machines", self.laptop.pryvd("cluster", "create", "prod", first, "--witness", witness, code=2))

        # The second machine comes first, because the command must find the one at which the others can join.
        output = self.laptop.pryvd("cluster", "create", "prod", second, first, "--witness", witness, *options, "--yes")

        self.assertEqual(len(hidden), output.count("accepts no connection"), output)
        nodes = self.laptop.json("node", "list")["nodes"]
        self.assertCountEqual([f"n{number}" for number in hidden], [node["name"] for node in nodes if "pryvd.hidden" in node["tags"]])
        self.assertEqual({"n1": "voter", "n2": "voter", "n3": "witness"}, {member["name"]: member["role"] for member in self.laptop.json("status")["members"]})
        self.assertFalse(self.site[2].has("/usr/bin/podman"))

    def deploy(self) -> None:
        install_engine(self.laptop)
        (self.laptop.home / "append").write_text(APPEND)
        self.laptop.run("sh", "-ec", "mkdir -p image/bin ledger; cp /bin/busybox image/bin; image/bin/busybox --install image/bin;"
                                     "install -D append image/www/cgi-bin/append; tar -C image -cf image.tar .")
        self.laptop.run("podman", "import", "-q", "--change=ENV PATH=/bin", "image.tar", "docker.io/library/ledger:1")
        self.laptop.folder = self.laptop.home / "ledger"
        (self.laptop.folder / "compose.yaml").write_text(COMPOSE)
        self.laptop.pryvd("up", "--yes")
        self.client = self.enterContext(contextlib.closing(Client(self.site)))

    def wait_until_protected(self) -> dict:
        def find() -> dict | None:
            instance = self.laptop.json("show", "ledger")["component"]["instances"][0]
            members = self.laptop.json("status")["members"]
            return instance if (instance["standby"] or {}).get("in_sync") and all(member["state"] == "ready" for member in members) else None

        until("all tunnels work", lambda: self.laptop.pryvd("network", "status"))
        return until("all machines are ready, and the standby is in sync", find)

    def lose(self, machine: lab.Machine) -> None:
        # The mirror sends this in full packets.
        self.laptop.pryvd("exec", "-T", "ledger/store", "--", "dd", "if=/dev/urandom", "of=/data/large", "bs=1M", "count=2", "conv=fsync")
        self.client.await_write()
        self.assertEqual({"n1": 0, "n2": 0, "n3": 0}, {other.name: self.fragments(other) for other in self.site.machines})

        self.provider.pull_the_plug(machine)
        lost_at = time.monotonic()
        self.client.await_write()
        downtime = seconds_since(lost_at)
        survivor = next(other for other in self.site.machines if other.is_on)
        survivor.pryvd("var", "set", f"lost={machine.name}", "--timeout", "60s")
        confirmed = set(map(str, list(self.client.confirmed)))
        # A power cut can leave zeros at the end of the file.
        stored = set(survivor.pryvd("exec", "-T", "ledger/store", "--", "cat", "/data/ledger").stdout.replace("\0", " ").split())
        self.assertEqual(set(), confirmed - stored)

        self.provider.power_on(machine)
        machine.sh("[ -e /dev/fuse ] || mknod /dev/fuse c 10 229")
        booted_at = time.monotonic()
        self.wait_until_protected()
        self.measured(f"{type(self).__name__} without {machine.name}",
                      f"0 of {len(confirmed)} writes lost; back after {downtime:.0f} s; protected {seconds_since(booted_at):.0f} s after the boot")

    def fragments(self, machine: lab.Machine) -> int:
        names, values = (line.split() for line in machine.run("grep", "^Ip:", "/proc/net/snmp").stdout.splitlines())
        return int(values[names.index("FragCreates")])


class WitnessAtHome(WithWitness):
    def test_two_rented_machines_fail_over_with_a_witness_behind_nat(self) -> None:
        self.play(at_home=(3,))


class MachineAtHome(WithWitness):
    def test_a_rented_machine_and_one_behind_nat_take_over_from_each_other(self) -> None:
        self.play(at_home=(2, 3))


class InVpn(WithWitness):
    def test_machines_fail_over_without_fragments_inside_a_vpn_with_a_small_mtu(self) -> None:
        self.play(at_home=(3,), in_vpn=(1, 2, 3))
