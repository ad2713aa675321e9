"""From machines that have only sshd to an application behind HTTPS, with the commands of README.md."""

import re
import subprocess
import time

import lab
from laptop import Laptop
from on_machines import OnMachines, seconds_since


class FromLaptop(OnMachines):
    def bare(self, count):
        site = self.machines(count, tree="bare")
        laptop = Laptop(site)
        self.addCleanup(laptop.close)
        return site, laptop

    def deploy(self, site, laptop):
        """Runs the second and the third command, and waits for an answer from the database."""
        laptop.pryvd("https", "enable", "ops@example.com", *laptop.start_authority(), "--yes")
        # This takes the place of a registry.
        subprocess.run([lab.HERE / "notes/image.sh", site[0].root / "root/notes.tar"], check=True)
        site[0].run("podman", "import", "/root/notes.tar", "localhost/notes:1")
        laptop.pryvd("component", "apply", "compose.yaml", "--yes")
        lab.until("the application answers over HTTPS", lambda: laptop.fetch("notes.example.com"), 120)
        self.assertEqual("first\n", laptop.fetch("notes.example.com", "-d", "first"))

    def three_commands(self, site, laptop):
        for machine in site:
            machine.sh("rm -f /dev/fuse")
        site[1].sh("mknod /dev/fuse c 10 229")
        start = time.monotonic()
        created = laptop.pryvd("cluster", "create", "prod", "root@n1", "root@n2", "root@n3", "--yes")
        self.measured("cluster create", f"{seconds_since(start):.0f} s")
        self.assertEqual(["n1", "n3"], re.findall(r"(\w+): warning: /dev/fuse is missing", created))
        self.assertEqual(["https", "backup", "notify", "dns", "maintenance", "up"], re.findall(r"^  pryvd (\w+)", created.partition("Next steps:")[2], re.M))
        self.assertEqual("", site[0].run("dpkg-query", "--show", "linux-image-*", check=False).stdout, "a kernel was installed")
        self.deploy(site, laptop)
        self.measured("from bare machines to an answer over HTTPS", f"{seconds_since(start):.0f} s")

        key, = laptop.home.glob(".config/pryvd/prod-*.recovery.key")
        self.assertEqual((True, 0o600), ("PRIVATE KEY" in key.read_text(), key.stat().st_mode & 0o777))
        self.assertFalse(site[0].has("/var/lib/pryvd/recovery.key"))
        self.assertTrue(laptop.json("network", "status")["enabled"])
        self.assertIn("notes.example.com", laptop.pryvd("https", "status"))
        for machine in site:
            if "bookworm" in machine.read("/etc/os-release"):
                self.assertIn("ngx_stream_js_module", machine.sh('cat "/proc/$(pidof -s nginx)/maps"').stdout, "the proxy did not install its filter for Early Hints")
        self.a_refused_name_blocks_no_other(laptop)

    def a_refused_name_blocks_no_other(self, laptop):
        (laptop.home / "blog.yaml").write_text("""
            component: blog
            command: [sh, -c, 'exec nginx -p "$PRYVD_DATA" -c "$PRYVD_FILES/nginx.conf"']
            files:
              - path: nginx.conf
                template: |
                  daemon off; pid nginx.pid; events {}
                  http {
                    underscores_in_headers on;
                    server { listen {{ instance.ports.http }}; return 200 "$http_api_key"; }
                  }
            ports: { http: auto }
            home: anywhere
            routes: { blog.example.com: http, refused.example.com: http, elsewhere.example.com: http }
            """)
        laptop.pryvd("component", "apply", "blog.yaml", "--yes")
        start = time.monotonic()
        self.assertEqual("k", lab.until("the new route has a certificate", lambda: laptop.fetch("blog.example.com", "-H", "api_key: k"), 120))
        self.measured("from a new route to its certificate", f"{seconds_since(start):.0f} s")
        lab.until("the result is reported", lambda: all(name["state"] != "pending" for name in laptop.json("https", "status")["names"]))
        names = {name["name"].split(".")[0]: (name["state"], name["certificate"]) for name in laptop.json("https", "status")["names"]}
        self.assertEqual({"notes": ("ok", "valid"), "blog": ("ok", "valid"), "refused": ("refused", "none"), "elsewhere": ("not_routed", "none")}, names)
        self.assertEqual(1, (laptop.home / "authority.log").read_text().count("accounts in memory"))
        laptop.pryvd("component", "delete", "blog", "--yes")


class Creating(FromLaptop):
    def test_three_commands_lead_to_https(self):
        self.three_commands(*self.bare(3))


class OperatingFromLaptop(FromLaptop):
    def test_the_laptop_can_back_up_add_a_node_move_data_and_lose_its_node(self):
        site, laptop = self.bare(4)
        self.three_commands(site, laptop)
        self.backups_work_from_the_laptop(laptop)
        self.a_backup_is_restored_to_the_laptop(site, laptop)
        laptop.pryvd("node", "add", "root@n4", "--no-engine", "--yes")
        lab.until("the new node serves HTTPS", lambda: laptop.fetch("notes.example.com", "--connect-to", "::n4:"), 180)
        self.the_context_outlives_its_first_node(site, laptop)

    def notes(self, laptop):
        return laptop.json("component", "show", "notes")["component"]["instances"][0]

    def backups_work_from_the_laptop(self, laptop):
        laptop.pryvd("backup", "setup", "n2:/srv/backups")
        laptop.pryvd("backup", "create", "notes/0")
        self.assertIn("notes/0", [backup["subject"] for backup in laptop.json("backup", "list")["backups"]])
        self.assertEqual("first\nsecond\n", laptop.fetch("notes.example.com", "-d", "second"))
        laptop.pryvd("backup", "restore", "notes/0", "--yes")
        self.assertEqual("first\n", lab.until("the application answers", lambda: laptop.fetch("notes.example.com"), 60))

    def a_backup_is_restored_to_the_laptop(self, site, laptop):
        """Once as root through another node, and once with sudo on the node that has the backups."""
        site[1].write("/etc/sudoers.d/admin", "admin ALL=(ALL) NOPASSWD: ALL\n", 0o440)
        site[1].run("gpasswd", "-a", "admin", "pryvd")
        laptop.pryvd("context", "add", "admin", "ssh://admin@n2")
        for context in ("prod", "admin"):
            laptop.pryvd("--context", context, "backup", "restore", "notes/0", "--to", f"restored-{context}")
            self.assertTrue(list(laptop.home.glob(f"restored-{context}/**/PG_VERSION")))
            self.assertIn("backup", [copy["role"] for copy in laptop.json("--context", context, "data", "list")["copies"]])

    def the_context_outlives_its_first_node(self, site, laptop):
        laptop.pryvd("var", "set", "pryvd.standby.after=20s")
        for node in ("n2", "n1"):
            if self.notes(laptop)["node"] != node:
                laptop.pryvd("component", "move", "notes/0", "--to", node, "--yes")
        lab.until("the moved instance has a standby", lambda: (self.notes(laptop)["standby"] or {}).get("moment"), 90)
        laptop.pryvd("component", "show", "notes")
        laptop.pryvd("context", "add", "learned", "ssh://root@n1")
        laptop.pryvd("--context", "learned", "status")
        dashboard = laptop.start("pryvd", "ui", stderr=subprocess.DEVNULL)
        address = re.search(r"http://\S+", dashboard.stdout.readline())[0]
        site[0].pull_the_plug()
        for context in ("prod", "learned"):
            self.assertNotEqual("n1", laptop.json("--context", context, "status")["node"])
        lab.until("the dashboard answers", lambda: "<html" in laptop.run("curl", "-fsL", "-m", "5", "-b", "", address), 90)
        self.assertEqual("first\n", lab.until("the standby serves", lambda: laptop.fetch("notes.example.com", "--connect-to", "::n2:"), 180))
        laptop.pryvd("component", "show", "notes")
        # This command would remove whichever node receives it.
        self.assertIn("n1", laptop.pryvd("leave", "--yes", "--timeout", "5s", code=1))


class CreatingWithObstacles(FromLaptop):
    def test_all_problems_are_reported_at_once_and_an_interrupted_command_can_be_run_again(self):
        site, laptop = self.bare(4)
        create = ["cluster", "create", "prod", "admin@n1", "admin@n2", "admin@n3", "--sudo-password-file", "password", "--yes"]

        site[1].run("hostname", "n1")
        site[3].run("systemctl", "stop", "ssh")
        subprocess.run(["bash", lab.NET, "cut", site.prefix, "1", "3"], check=True)
        problems = laptop.pryvd(*create, "admin@n4", code=1)
        for problem in ("n4: could not log in", "n1, n2: these machines are all named n1", "n3: 10.77.0.3:7411 cannot be reached from n1."):
            self.assertIn(problem, problems)
        self.assertEqual([], [machine.name for machine in site.machines if machine.has("/var/log/pryvd-setup.log")])
        site[1].run("hostname", "n2")
        subprocess.run(["bash", lab.NET, "heal", site.prefix, "4"], check=True)

        laptop.interrupt(create, "n3: found")
        laptop.interrupt(create, "installing podman", lambda: site[0].has("/usr/sbin/nft"))
        laptop.interrupt(create, "n1: installing pryvd_", lambda: site[0].has("/usr/bin/pryvd"))
        laptop.interrupt(create, "creating the cluster", lambda: site[0].has("/var/lib/pryvd/recovery.key"))
        laptop.interrupt(create, "moving the recovery key")
        laptop.interrupt(create, "n2: joining", lambda: site[1].has("/var/lib/pryvd/identity/node.key.next") or site[1].has("/var/lib/pryvd/identity/node.key"))
        laptop.interrupt(create, "waiting for 3")
        laptop.interrupt(create, "enabling the private network")
        laptop.pryvd(*create)

        self.assertEqual(["voter"] * 3, [member["role"] for member in laptop.json("status")["members"]])
        self.assertEqual(1, len(list(laptop.home.glob(".config/pryvd/*.recovery.key"))))
        self.deploy(site, laptop)


class UpgradingWithObstacles(FromLaptop):
    def test_an_upgrade_checks_first_stops_at_a_problem_and_can_be_run_again(self) -> None:
        site, laptop = self.bare(3)
        options = ["--sudo-password-file", "password", "--yes"]
        upgrade = ["cluster", "upgrade", *options]
        laptop.pryvd("cluster", "create", "prod", "admin@n1", "admin@n2", "admin@n3", "--package", lab.package("old"), "--no-engine", "--no-network", *options)

        def versions() -> list[str]:
            return [machine.json("version")["version"] for machine in site.machines]

        old, new = versions()[0], laptop.json("version")["version"]
        (laptop.home / "cut.deb").write_bytes(lab.package("new").read_bytes()[:1_000_000])
        self.assertIn("could not use cut.deb", laptop.pryvd(*upgrade, "--package", "cut.deb", code=1))
        (laptop.home / "sick.yaml").write_text("{component: sick, command: [/bin/false]}")
        laptop.pryvd("component", "apply", "sick.yaml", "--yes", code=1)
        self.assertIn("--ignore sick", laptop.pryvd(*upgrade, code=1))
        self.assertEqual([old] * 3, versions())

        upgrade += ["--ignore", "sick"]
        for machine in site.machines:
            machine.write("/etc/pryvd/pryvd.yaml", "no_such_setting: 1\n")
        self.assertIn("The upgrade stopped at", laptop.pryvd(*upgrade, code=1))
        self.assertCountEqual([new, old, old], versions())
        for machine in site.machines:
            machine.write("/etc/pryvd/pryvd.yaml", "")
            machine.sh("systemctl reset-failed pryvd; systemctl start pryvd")
        site.settled()
        lab.until("all nodes are ready", lambda: {node["state"] for node in laptop.json("node", "list")["nodes"]} == {"ready"})

        self.assertEqual(2, len(laptop.json(*upgrade)["upgraded"]))
        self.assertEqual([new] * 3, versions())
        self.assertEqual([new.partition("-")[0]] * 3, [machine.status()["version"] for machine in site.machines])
        self.assertEqual({"upgraded": [], "snapshot": None}, laptop.json(*upgrade))
        self.assertIn("is older than", laptop.pryvd(*upgrade, "--package", lab.package("old"), code=1))
        self.assertEqual([lab.package("new").name], [file.name for file in laptop.home.glob(".config/pryvd/prod.packages/*")])
