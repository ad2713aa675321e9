"""Machines as providers deliver them. SUITE and ENGINE choose the system, as for the story."""

import contextlib
import fcntl
import subprocess
import time

import lab
import shutdown
from laptop import ADDRESS, Laptop
from on_machines import OnMachines, seconds_since
from story.provider import ENGINE, TREE, Provider

NAT = """table ip nat {
  chain inward { dnat to ip daddr map { 203.0.113.1 : 10.77.0.1, 203.0.113.2 : 10.77.0.2 }; }
  chain received { type nat hook prerouting priority -100; jump inward; }
  chain sent { type nat hook output priority -100; jump inward; }
  chain outward {
    type nat hook postrouting priority 100
    ct status dnat snat to ip saddr map { 10.77.0.1 : 203.0.113.1, 10.77.0.2 : 203.0.113.2 }
  }
}
"""


class Rented(OnMachines):
    def setUp(self) -> None:
        self.site = self.machines(0, tree=TREE, cgroups="v2")
        self.laptop = self.enterContext(contextlib.closing(Laptop(self.site)))
        self.provider = Provider(self.site, (self.laptop.home / "key.pub").read_text())


class ShuttingDown(Rented):
    def test_containers_stop_in_order_with_their_own_signal_and_grace_period(self) -> None:
        machine, = self.provider.rent(1)
        self.laptop.pryvd("cluster", "create", "prod", "root@n1", "--no-network", "--yes")
        shutdown.import_image(machine, ENGINE)
        shutdown.deploy(machine)
        self.assertRegex(machine.run("systemctl", "list-units", "--type=scope").stdout, "libpod-|docker-")
        self.reboot(machine, "with the engine", "systemctl poweroff")
        if ENGINE == "podman":
            self.reboot(machine, "without the engine", "systemctl stop podman.socket podman.service; systemctl poweroff")
        shutdown.wait_until_started(machine)

    def reboot(self, machine: lab.Machine, how: str, script: str) -> None:
        shutdown.wait_until_started(machine)
        start = time.monotonic()
        machine.sh(script, check=False)
        lab.until("the machine is off long before the grace period ends", machine.has_halted, 60)
        self.measured(f"shutdown {how}", f"{seconds_since(start):.0f} s")
        self.assertEqual(shutdown.ORDERLY, shutdown.signals(machine))
        self.provider.complete_reboots()


class InTheCloud(Rented):
    def test_machines_behind_nat_become_a_cluster_while_apt_is_busy(self) -> None:
        first, second = self.provider.rent(1, 2)
        self.put_behind_nat([first, second])
        create = ["cluster", "create", "prod", "root@203.0.113.1", "root@alias", "--no-engine", "--yes"]
        with open(self.laptop.home / "ssh_config", "a") as settings:
            settings.write("Host alias\nHostName 203.0.113.2\n")

        self.laptop.pryvd(*create, "--advertise", "unknown=10.77.0.2", code=2)
        self.assertIn("10.77.0.2:7411 cannot be reached", self.laptop.pryvd(*create, "--advertise", "alias=10.77.0.2", code=1))

        offered = second.read("/srv/packages/Packages")
        second.write("/srv/packages/Packages", offered.replace("Package: restic\n", "Package: other\n"))
        self.assertIn("alias: restic is needed", self.laptop.pryvd(*create, code=1))
        self.assertFalse(first.has("/usr/bin/restic") or first.has("/usr/bin/pryvd"))
        second.write("/srv/packages/Packages", offered)

        with open(second.root / "var/lib/apt/lists/lock", "w") as lock:
            fcntl.lockf(lock, fcntl.LOCK_EX)
            creating = self.laptop.start("pryvd", *create)
            lab.until("the command waits for the lock", lambda: second.run("pgrep", "-fx", "sleep 2"), 60)
        output = creating.communicate(timeout=300)[0]
        self.assertEqual(0, creating.returncode, output)
        self.assertCountEqual(["203.0.113.1:7411", "203.0.113.2:7411"], [member["address"] for member in self.laptop.json("status")["members"]])
        self.laptop.pryvd("network", "status")

        daemon = second.pid()
        self.laptop.pryvd("node", "add", "root@alias", "--no-engine", "--yes")
        self.assertEqual(daemon, second.pid(), "a repeated setup restarted the daemon")
        self.assertEqual([], self.laptop.json("cluster", "upgrade", "--yes")["upgraded"])
        self.laptop.pryvd("https", "enable", "ops@example.com", "--server", f"https://{ADDRESS}:1/", "--yes")

    def put_behind_nat(self, machines: list[lab.Machine]) -> None:
        """The machines reach each other only at public addresses, which the lab's switch translates."""
        route = """sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.br0.send_redirects=0
            # Otherwise translated packets are bridged instead of routed, and the isolation of the ports drops them.
            sysctl -eqw net.bridge.bridge-nf-call-iptables=0
            ip route add 203.0.113.0/24 dev br0; nft -f -"""
        subprocess.run(["nsenter", f"--net=/run/netns/{self.site.prefix}-sw", "sh", "-ec", route], input=NAT, text=True, check=True)
        self.provider.separate(machines)
        for machine in machines:
            machine.run("ip", "route", "add", "203.0.113.0/24", "via", ADDRESS)
