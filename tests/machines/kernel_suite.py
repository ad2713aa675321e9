"""Tests that need a kernel of their own. n3 is a virtual machine with the defaults of Debian 13; n1 and n2 share the host's kernel.
Emulation needs a free core, so only 'make e2e ONLY=kernel' runs this module. STEPS="pause reboot" selects steps."""

import functools
import os
import time

import engine
import lab
import shutdown
from components import Component
from on_machines import OnMachines, seconds_since
from virtual import VirtualMachine

# The last step cuts the power of the virtual machine.
STEPS = ["wireguard", "limits", "pause", "reboot", "clone_isolation", "gate"]
HOMES = "/var/lib/pryvd/homes"

LIMITED = f"""component: limited
image: {engine.IMAGE}
command: [sh, -c, 'trap exit TERM; sleep 100000 & wait']
limits: {{ memory: 32MiB, cpu: 0.5, tasks: 40 }}
constraints: [{{ tag: node, is: n3 }}]
"""

LEASED = """component: leased
command: [/bin/sleep, "424242"]
home: standby
standby: 10s
standby_after: 40s
ports: { sql: auto }
routes: { leased.example: sql }
"""

# The service confirms each line after a plain write, which only the gate makes safe.
NOTES = f"""x-pryvd: {{ preferred_node: n3, standby: continuous }}
services:
  app:
    image: {engine.IMAGE}
    command: [sh, -c, "nc -ll -p 8000 -e sh -c 'while read -r line; do echo $$line >>/data/lines; echo $$line; done'"]
    stop_signal: SIGKILL
    ports: ["8000:8000"]
    volumes: ["./data:/data"]
"""
WRITER = """import itertools, socket, sys
with socket.create_connection((sys.argv[1], 8000)) as connection, connection.makefile() as answers:
    for number in itertools.count():
        connection.sendall(b"%d\\n" % number)
        print(int(answers.readline()), flush=True)
"""
# An open gate would confirm many writes in this time.
SECONDS_WITHOUT_LINK = 1

until = functools.partial(lab.until, patience=180, pace=1)


class LibraryUpdate(OnMachines):
    """Needs the same tree, but no virtual machine."""

    def test_needrestart_restarts_the_daemon_but_not_the_guard_or_an_instance(self) -> None:
        machine = self.machines(1, tree="kernel", cgroups="v2")[0]
        machine.install()
        machine.pryvd("init", "--no-network")
        Component(machine, "web", "systemd", count=1).apply(machine)
        before = {unit: machine.pid(unit) for unit in ("pryvd", "pryvd-guard", "pryvd-web-0")}
        report = machine.sh("cd /usr/lib/*-linux-gnu; cp -p libm.so.6 new; mv new libm.so.6; needrestart -l -r a 2>&1").stdout
        for unit in before:
            self.assertIn(f"{unit}.service", report)
        self.assertEqual(["pryvd"], [unit for unit, pid in before.items() if machine.pid(unit) != pid], report)


class Kernel(OnMachines):
    MEASURES = True

    def test_a_node_on_debians_own_kernel(self) -> None:
        self.form_cluster()
        for step in os.environ.get("STEPS", "").split() or STEPS:
            with self.subTest(step):
                start = time.monotonic()
                getattr(self, step)()
                self.measured(step, f"{seconds_since(start):.0f} s")

    def form_cluster(self) -> None:
        site = self.machines(3, tree="kernel", cgroups="v2")
        site.install()
        site[2].power_off()
        self.others = [site[0], site[1]]
        for machine in self.others:
            machine.sh("mknod /dev/fuse c 10 229; systemctl restart pryvd")
        self.console, self.vm = site[0], VirtualMachine(site, site[2])
        self.addCleanup(self.vm.destroy)
        self.vm.boot()
        self.addCleanup(self.save_journal)
        self.encrypt_homes()
        self.console.pryvd("init", "--cluster", "prod", "--no-network")
        for machine in (site[1], self.vm):
            machine.write("/root/token", self.console.json("token", "create")["token"], 0o600)
            machine.pryvd("join", self.console.address, "--token-file", "/root/token", "--timeout", "90s")
        site.settled(site[0], site[1], self.vm)
        self.console.pryvd("network", "enable", "--yes")
        self.web = Component(self.console, "web", count=1, more="constraints: [{ tag: node, is: n1 }]").apply(self.console)
        shutdown.import_image(self.vm)
        shutdown.deploy(self.vm)

    def save_journal(self) -> None:
        if self.vm.is_on:
            (lab.OUT / "kernel-journal.log").write_text(self.vm.run("journalctl", "--no-pager", check=False).stdout)

    def encrypt_homes(self) -> None:
        self.vm.sh("""umask 077; head -c 32 /dev/urandom >/etc/homes.key; umask 022
            cryptsetup luksFormat -q --type luks1 --pbkdf-force-iterations 1000 /dev/vdb /etc/homes.key
            cryptsetup open --key-file /etc/homes.key /dev/vdb homes
            echo 'homes /dev/vdb /etc/homes.key luks' >/etc/crypttab
            systemctl stop pryvd
            pryvd node use-btrfs --device /dev/mapper/homes --yes
            systemctl start pryvd""")

    def wireguard(self) -> None:
        self.assertIn("pryvd0", self.vm.run("ip", "link", "show", "type", "wireguard").stdout)
        self.assertEqual("web/0 on n1\n", self.inside("app/0/web", self.request()))

    def limits(self) -> None:
        self.apply(LIMITED)
        self.assertEqual("33554432\n50000 100000\n40\n", self.inside("limited/0", "cd /sys/fs/cgroup; cat memory.max cpu.max pids.max"))
        self.assertEqual("137\n", self.inside("limited/0", "dd if=/dev/zero of=/dev/null bs=100M count=1; echo $?"))
        self.console.pryvd("component", "delete", "limited", "--yes")

    def clone_isolation(self) -> None:
        self.console.pryvd("component", "clone", "app", "trial", "--yes", "--timeout", "4m", timeout=300)
        probe = f"nc -w 3 {self.vm.address} 22 </dev/null | grep -q SSH && echo node; {self.request()}; true"
        self.assertEqual("node\nweb/0 on n1\n", self.inside("app/0/web", probe))
        self.assertEqual("", self.inside("trial/0/web", probe))

    def reboot(self) -> None:
        shutdown.wait_until_started(self.vm)
        self.vm.power_off()
        self.vm.boot()
        self.assertEqual(["/dev/mapper/homes", "btrfs"], self.vm.run("findmnt", "-no", "SOURCE,FSTYPE", HOMES).stdout.split())
        self.assertEqual(shutdown.ORDERLY, shutdown.signals(self.vm))
        until("the container reaches the other node again", lambda: self.inside("app/0/web", self.request()), pace=5)

    def pause(self) -> None:
        def instance() -> dict:
            return self.console.json("component", "show", "leased")["component"]["instances"][0]

        def routed() -> set[str]:
            routes = self.console.json("route", "list")["routes"]
            return {target["node"] for route in routes if route["host"] == "leased.example" for target in route["targets"]}

        def runs_on_vm() -> bool:
            return self.vm.sh("pgrep -cf '^/bin/sleep 424242' || true").stdout != "0\n"

        self.apply(LEASED)
        if instance()["node"] != self.vm.name:
            self.console.pryvd("component", "move", "leased/0", "--to", self.vm.name, "--yes")
        until("the instance has a standby", lambda: (instance()["standby"] or {}).get("moment"))
        self.assertTrue(runs_on_vm())
        self.vm.monitor("stop")
        successor = until("the standby has taken over", lambda: routed() - {self.vm.name})
        self.vm.monitor("cont")
        resumed = time.monotonic()
        while runs_on_vm():
            self.assertEqual(successor, routed())
            self.assertLess(seconds_since(resumed), 15, "the old copy must not run for the rest of its lease")
        self.measured("from the end of the pause until the old copy has stopped", f"{seconds_since(resumed):.1f} s")
        self.assertEqual(successor, routed())

    def gate(self) -> None:
        def instance() -> dict:
            return self.console.json("component", "show", "notes")["component"]["instances"][0]

        def confirmed() -> list[str]:
            return record.read_text().split()

        self.vm.write("/root/notes/compose.yaml", NOTES)
        self.vm.sh("cd /root/notes; pryvd up --yes --timeout 4m")
        until("the standby is in sync behind the gate", lambda: all((instance()["standby"] or {}).get(key) for key in ("in_sync", "gated")))
        self.assertEqual(self.vm.name, instance()["node"])
        record = lab.OUT / "kernel-confirmed.log"
        with record.open("w") as output:
            writer = self.vm.start_beside("/usr/bin/python3", "-c", WRITER, self.vm.address, stdout=output)
        self.addCleanup(writer.wait)
        self.addCleanup(writer.kill)
        until("writes are confirmed", lambda: len(confirmed()) > 100)
        self.assertNotIn("sends more slowly", self.vm.sh("cat /var/lib/pryvd/mirrors/*/log").stdout)
        self.save_journal()
        for machine in self.others:
            machine.run("nft", f"table inet cut {{ chain input {{ type filter hook input priority -300; ip saddr {self.vm.address} drop; }}; }}")
        time.sleep(SECONDS_WITHOUT_LINK)
        self.vm.destroy()
        successor, = until("the standby has taken over", lambda: [machine for machine in self.others if machine.name == instance()["node"]])
        stored = until("its data is in place", lambda: successor.run("cat", f"{HOMES}/notes/0/data/lines").stdout.split())
        self.assertEqual(confirmed(), stored[: len(confirmed())])
        self.measured("confirmed writes that the standby has", len(confirmed()))

    def apply(self, component: str) -> None:
        self.vm.write("/root/component.yaml", component)
        self.vm.pryvd("component", "apply", "/root/component.yaml", "--yes", "--timeout", "4m")

    def inside(self, instance: str, script: str) -> str:
        return self.console.pryvd("exec", instance, "--", "sh", "-c", script).stdout

    def request(self) -> str:
        """A shell command that asks the web server on n1 through the private network."""
        target, = self.web.targets(self.console)
        return f"printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 5 {target['address']} {target['port']} | tail -n 1"
