"""Booted machines: G1, G2, M1, M3, M13, R1, R8, H2, H4. Each test gets its own machines with a minimal Debian and systemd."""

import pathlib
import re
import subprocess
import tempfile
import time
import unittest

import lab
from components import Component, running
from on_machines import OnMachines, seconds_since
from operating import Walk
from test_instances import Checking, GoingDown, Moving  # noqa: F401: imported so that they run with this module.
from test_setup import Creating  # noqa: F401
from writers import Writers

# The score of `systemd-analyze security`, from 0 (fully restricted) to 10 (unrestricted). The unit file explains each omitted
# restriction.
MOST_EXPOSED = 3.3


class Installing(OnMachines):
    MEASURES = True

    def test_G1_three_bare_machines_serve_within_a_minute(self):
        site = self.machines(3)
        start = time.monotonic()
        site.install()
        installed = seconds_since(start)
        site.form()
        site[2].pryvd("var", "set", "a=1")
        self.assertEqual(["1"] * 3, [m.pryvd("var", "get", "a").stdout.strip() for m in site.machines])
        served = seconds_since(start)
        web = Component(site[0], "web").apply(site[0])
        self.assertEqual({"n1", "n2", "n3"}, set(web.healthy(site[0]).values()))
        took = seconds_since(start)
        self.measured("dpkg -i on three bare machines", f"{installed:.1f} s")
        self.measured("from dpkg -i to three serving nodes", f"{served:.1f} s")
        self.measured("from dpkg -i to a component healthy on each of them", f"{took:.1f} s")
        self.assertLess(took, 60)
        for machine in site.machines:
            lab.until(f"{machine.name} knows all routes", lambda m=machine: len(web.targets(m)) == 3)
            self.assertEqual({f"web/{i}": f"web/{i} on {node}" for i, node in ((int(k[-1]), v) for k, v in web.healthy(machine).items())}, web.answers(machine))
        self.service_is_as_promised(site[0])

    def service_is_as_promised(self, machine):
        kept = dict(line.split("=", 1) for line in machine.run("systemctl", "show", "pryvd").stdout.splitlines() if "=" in line)
        promised = {"Type": "notify", "KillMode": "process", "OOMPolicy": "continue", "Restart": "on-failure", "WatchdogUSec": "30s", "UnitFileState": "enabled"}
        self.assertEqual(promised, {key: kept[key] for key in promised})
        for unit in ("pryvd", "pryvd-guard"):
            self.assertRegex(machine.sh(f"cat /proc/$(systemctl show -P MainPID {unit})/status").stdout, r"VmLck:\s+[1-9]\d{3,} kB", unit)
        self.assertRegex(kept["StatusText"], r"^n1 is (leader|voter) of prod, n\d leads in term \d+$")
        self.assertEqual("660 root pryvd", machine.run("stat", "-c", "%a %U %G", "/run/pryvd/pryvd.sock").stdout.strip())
        self.assertEqual("711 root", machine.run("stat", "-c", "%a %U", "/var/lib/pryvd").stdout.strip())
        # The exceptions are CURRENT, which names the active database, and LOCK, which holds the daemon's pid.
        open_to_others = machine.sh("find /var/lib/pryvd -mindepth 1 -maxdepth 1 -perm /077 ! -name CURRENT ! -name LOCK -printf '%f %m\\n'").stdout
        self.assertEqual("", open_to_others, "only root may access the state, log and keys")
        machine.run("useradd", "stranger")
        self.assertIn("not allowed", machine.run("setpriv", "--reuid=stranger", "--regid=stranger", "--clear-groups", "pryvd", "status", code=1).stderr.lower().replace("permission denied", "not allowed"))
        machine.run("setpriv", "--reuid=stranger", "--regid=pryvd", "--clear-groups", "pryvd", "status")
        exposure = float(re.search(r"exposure level for pryvd.service: ([\d.]+)", machine.run("systemd-analyze", "security", "--no-pager", "pryvd.service").stdout)[1])
        self.measured("systemd-analyze security", f"{exposure} of 10")
        self.assertLessEqual(exposure, MOST_EXPOSED)

    def test_an_interrupted_install_can_be_repeated(self):
        machine = self.machines(1)[0]
        deb = machine.give(lab.package("new"))
        for cut in ("/usr/bin/pryvd.dpkg-new", "/var/lib/dpkg/info/pryvd.postinst"):
            install = machine.start("dpkg", "-i", deb)
            lab.until(f"dpkg has come to {cut}", lambda: machine.has(cut) or install.poll() is not None)
            machine.run("pkill", "-9", "-x", "dpkg|dpkg-deb", check=False)
            install.communicate(timeout=60)
        machine.run("dpkg", "-i", deb)
        self.assertEqual("ii", machine.run("dpkg-query", "-W", "-f", "${db:Status-Abbrev}", "pryvd").stdout.strip())
        machine.pryvd("init")

    def test_M1_install_touches_no_cluster_that_is_there_and_starts_none(self):
        machine = self.machines(1)[0]
        machine.run("groupadd", "pryvd")
        other = machine.give(lab.OUT / "new/publish/pryvd", "/usr/local/bin")
        machine.run("systemd-run", "-q", "--unit=other", other, "run", "--data-dir", "/srv/other", "--socket", "/run/other.sock", "--name", "o1")
        at_other = ("--socket", "/run/other.sock")
        lab.until("the other daemon answers", lambda: machine.run(other, "status", *at_other))
        machine.run(other, "init", *at_other)
        pid = machine.pid("other")

        said = machine.install().stderr

        self.assertIn("pryvd is installed but failed to start", said, "the installer reports the failed start when the port is in use")
        self.assertEqual(pid, machine.pid("other"))
        machine.run(other, "var", "set", "a=1", *at_other)
        machine.run("systemctl", "stop", "other")
        lab.until("the service starts automatically once the port is free", machine.is_active)
        self.assertIn("not in a cluster", machine.pryvd("status").stdout)

    def test_M1_a_machine_from_an_image_joins_by_itself_at_its_first_start(self):
        site = self.machines(2)
        site.install()
        site[0].pryvd("init", "--cluster", "prod")
        image = site[1]
        image.run("systemctl", "stop", "pryvd")
        image.run("rm", "-r", "/var/lib/pryvd")
        image.power_off()
        image.write("/etc/pryvd/pryvd.yaml", "peers:\n  - n1\ntoken_file: /etc/pryvd/join-token\n")
        image.write("/etc/pryvd/join-token", site[0].json("token", "create")["token"], 0o600)
        start = time.monotonic()
        image.boot()
        lab.until("it has joined", lambda: len(site[0].status()["members"]) == 2 and image.status()["state"] == "running")
        self.measured("from booting an image to cluster membership", f"{seconds_since(start):.1f} s")

    def test_the_rpm_installs_into_a_tree_and_its_service_starts(self):
        machine = self.machines(1)[0]
        machine.power_off()
        machine.rpm("--nodeps", "-i", lab.package("new", "rpm"))
        files = subprocess.run(["rpm", "--root", machine.root, "--dbpath", machine.rpm_database, "-V", "pryvd"], capture_output=True, text=True)
        self.assertEqual("", "".join(line for line in files.stdout.splitlines(True) if "Unsatisfied" not in line and "is needed by" not in line))
        self.assertIn("pryvd:", machine.read("/etc/group"))
        machine.boot()
        lab.until("the service of the rpm runs", machine.is_active)
        machine.pryvd("init")

    def test_R8_the_rpm_is_installed_upgraded_and_removed_on_a_machine_that_runs(self):
        machine = self.machines(1)[0]
        # Only the package's scripts are tested here, so the old package has the same program.
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run(["env", "PRYVD_VERSION=0.0.9", lab.REPO / "packaging/rpm/build.sh", lab.OUT / "new/publish/pryvd", folder], check=True)
            machine.rpm("--nodeps", "-i", *pathlib.Path(folder).glob("*-0.0.9-*.rpm"))
        self.assertTrue(machine.is_active(), "installed and started")
        self.assertEqual("enabled", machine.run("systemctl", "is-enabled", "pryvd").stdout.strip())
        machine.pryvd("init")
        machine.write("/etc/pryvd/pryvd.yaml", "log_level: warning\n")
        self.components(machine, "web", count=1)
        before, daemon, guard = running(machine), machine.pid(), machine.pid("pryvd-guard")

        machine.rpm("--nodeps", "-U", lab.package("new", "rpm"))
        self.assertTrue(machine.is_active())
        self.assertNotEqual(daemon, machine.pid(), "an upgrade restarts the daemon")
        self.assertEqual(guard, machine.pid("pryvd-guard"), "an upgrade does not restart the guard")
        self.assertEqual(before, running(machine), "an upgrade does not restart instances")
        self.assertNotIn("0.0.9", machine.rpm("-q", "pryvd"))
        self.assertEqual("log_level: warning\n", machine.read("/etc/pryvd/pryvd.yaml"))

        machine.rpm("-e", "pryvd")
        self.assertEqual({}, running(machine), "removing the package stops all instances")
        self.assertEqual("", machine.run("pgrep", "-x", "pryvd", check=False).stdout)
        self.assertFalse(machine.has("/usr/bin/pryvd") or machine.has("/etc/systemd/system/multi-user.target.wants/pryvd.service"))
        self.assertTrue(machine.has("/var/lib/pryvd/identity") and machine.has("/etc/pryvd/pryvd.yaml.rpmsave"))

        machine.rpm("--nodeps", "-i", lab.package("new", "rpm"))
        lab.until("the reinstalled node runs its instances again", lambda: set(before) == set(running(machine)), patience=60)


class Upgrading(OnMachines):
    MEASURES = True

    def test_G2_M13_R8_one_node_after_the_other_under_load_without_a_lost_write(self):
        site = self.machines(3)
        site.install("old")
        site.form()
        for machine in site.machines:
            machine.write("/etc/pryvd/pryvd.yaml", "log_level: warning\n")
        guards = [m.pid("pryvd-guard") for m in site.machines]
        self.components(site[0], "web")
        self.components(site[0], "mover", home="anywhere")
        before = [running(m) for m in site.machines]
        self.assertEqual([4] * 3, [len(r) for r in before], "two drivers, each with and without a lease")
        for machine in site.machines:
            machine.give(lab.package("new"))
        self.assertEqual({"0.0.9"}, self.versions(site[0]))
        writers = Writers(site.machines, 6)
        lab.until("writes continue", lambda: min(writers.acknowledged) > 20)
        start = time.monotonic()
        for machine in sorted(site.machines, key=lambda m: m is site.leader(), reverse=True):
            self.upgrade(site, machine)
        took = seconds_since(start)
        lab.until("writes continue", lambda before=list(writers.acknowledged): all(a > b for a, b in zip(writers.acknowledged, before)))
        pause = writers.stop()
        site.settled()
        self.assert_counts(writers, site.machines)
        self.assertEqual({"new"}, {"old" if v == "0.0.9" else "new" for v in self.versions(site[0])})
        self.assertEqual(guards, [m.pid("pryvd-guard") for m in site.machines], "an upgrade restarts no guard")
        self.assertEqual(before, [running(m) for m in site.machines], "an upgrade restarts no instance, so pids and start times are unchanged")
        self.assertEqual({"log_level: warning\n"}, {m.read("/etc/pryvd/pryvd.yaml") for m in site.machines})
        self.measured("upgrade of three nodes, one after the other", f"{took:.1f} s, {sum(writers.acknowledged)} writes meanwhile, longest pause {pause * 1000:.0f} ms")
        # The printed time is the measurement. The limit is generous because tests share the host.
        self.assertLess(took, 180)

    def upgrade(self, site, machine):
        before, leads = machine.pid(), machine is site.leader()
        machine.run("dpkg", "--unpack", f"/root/{lab.package('new').name}")
        # The executable was replaced while the daemon runs. Code that the daemon has not loaded yet must still work.
        self.assertEqual(before, machine.pid())
        machine.pryvd("snapshot", "save", "/root/in-between")
        machine.pryvd("event", "list")
        machine.pryvd("token", "create")
        machine.run("dpkg", "--configure", "pryvd")
        self.assertNotEqual(before, machine.pid())
        site.settled()
        self.assertEqual([], machine.fatal_lines())
        if leads:
            self.logged(machine, "Leadership was handed over before the stop")
        if machine is not site.machines[-1] and len(self.versions(site[0])) > 1:
            self.measured("versions in one cluster", ", ".join(sorted(self.versions(site[0]))))

    @staticmethod
    def versions(machine):
        return {m["version"] for m in machine.status()["members"]}

    def test_M13_a_package_older_than_the_data_refuses_to_start_and_says_how_to_go_back(self):
        machine = self.machines(1)[0]
        machine.install("new")
        machine.pryvd("init")
        machine.run("systemctl", "stop", "pryvd")
        machine.write("/var/lib/pryvd/version", '{"format":99,"program":"9.9.9"}')
        machine.run("dpkg", "--force-downgrade", "-i", machine.give(lab.package("old")))
        self.assertFalse(machine.is_active())
        lab.until("the log says it", lambda: "Install pryvd 9.9.9" in machine.log())
        self.logged(machine, "To go back to 0.0.9")
        machine.write("/var/lib/pryvd/version", '{"format":1,"program":"9.9.9"}')
        lab.until("the daemon starts automatically once the data format is supported", machine.is_active)

    def test_a_leader_that_is_stopped_hands_leadership_over_first(self):
        site = self.machines(3)
        site.install()
        site.form()
        # With a long election timeout, a busy machine causes no additional election.
        site[0].pryvd("var", "set", "pryvd.raft.election_ms=3000")
        for _ in range(3):
            leader = site.leader()
            others = [m for m in site.machines if m is not leader]
            term = leader.status()["term"]
            writers = Writers(others, 4)
            lab.until("writes continue", lambda: min(writers.acknowledged) > 20)
            leader.run("systemctl", "stop", "pryvd")
            lab.until("writes continue", lambda before=list(writers.acknowledged): all(a > b + 20 for a, b in zip(writers.acknowledged, before)))
            pause = writers.stop()
            self.logged(leader, "Leadership was handed over before the stop")
            self.assertEqual(term + 1, others[0].status()["term"], "the transfer takes exactly one election")
            self.assertEqual([], writers.surprises)
            self.measured("longest pause of writes, the leader stopped as planned", f"{pause * 1000:.0f} ms")
            leader.run("systemctl", "start", "pryvd")
            site.settled()


class Rolling(OnMachines):
    def test_R12_one_job_upgrades_pryvd_and_reboots_each_of_three_machines(self):
        site = self.machines(3)
        site.install("old")
        site.form()
        stay = self.components(site[0], "web")
        move = self.components(site[0], "mover", home="anywhere", count=2)
        boots = [m.leader_pid for m in site.machines]
        for machine in site.machines:
            machine.give(lab.package("new"))
        start = time.monotonic()
        job = site[0].json("node", "roll", "--run", f"dpkg -i /root/{lab.package('new').name}", "--reboot", "--detach")["job"]

        def ended():
            for machine in site.machines:
                machine.boot_again()
            found = next(m for m in site.machines if m.is_on).json("job", "show", str(job), "--stale")
            return found if found["state"] in ("done", "halted", "failed", "cancelled") else None

        end = lab.until("the job has ended", ended, patience=300)
        self.measured("an upgrade of pryvd and a reboot of three machines, one after the other", f"{seconds_since(start):.0f} s")
        self.assertEqual("done", end["state"], end["message"])
        self.assertTrue(all(before != m.leader_pid for before, m in zip(boots, site.machines)), "each has booted again")
        site.settled()
        self.assertEqual({"ready"}, {n["state"] for n in site[0].json("node", "list")["nodes"]})
        self.assertNotIn("0.0.9", {m["version"] for m in site[0].status()["members"]})
        for component in stay + move:
            component.healthy(site[0])
        self.assertIn("Setting up pryvd", site[0].pryvd("job", "watch", str(job), "--node", "n2").stdout)


class Failing(OnMachines):
    def test_R8_M3_H2_power_goes_and_comes_for_one_and_for_all(self):
        site = self.machines(3)
        site.install()
        site.form()
        site[0].pryvd("var", "set", "pryvd.dead_timeout_ms=3000")
        stay = self.components(site[0], "web")
        move = self.components(site[0], "mover", home="anywhere")
        lost = site.leader()
        writers = Writers([m for m in site.machines if m is not lost], 6)
        lab.until("writes continue", lambda: min(writers.acknowledged) > 20)
        lost.pull_the_plug()
        gone = time.monotonic()
        lab.until("another node is the leader", lambda: next(m for m in site.machines if m.is_on).status()["leader"] not in ("", lost.name))
        lab.until("writes continue", lambda before=list(writers.acknowledged): all(a > b for a, b in zip(writers.acknowledged, before)))
        pause = writers.stop()
        self.measured("longest pause of writes, the leader lost power", f"{pause * 1000:.0f} ms")
        asked = next(m for m in site.machines if m.is_on)
        for component in move:
            lab.until(f"routes of {component.name} name other nodes", lambda c=component: self.are_elsewhere(c.targets(asked), 3, lost), patience=60)
            self.assertEqual({f"{component.name}/{i}" for i in range(3)}, set(component.answers(asked)))
        self.measured("from power loss until all movable instances are healthy and routed on other nodes, at a dead timeout of 3 s", f"{seconds_since(gone):.1f} s")
        for component in stay:
            lab.until(f"routes of {component.name} exclude the instance that waits for its node", lambda c=component: self.are_elsewhere(c.targets(asked), 2, lost))
        lost.boot()
        site.settled()
        self.all_run_once(site, *stay, *move)
        self.assert_counts(writers, site.machines)

        lost = site.leader()
        lost.power_off()
        lab.until("another node is the leader", lambda: next(m for m in site.machines if m.is_on).status()["leader"] not in ("", lost.name))
        for machine in site.machines:
            if machine.is_on:
                machine.pull_the_plug()
        start = time.monotonic()
        alone = site[0]
        alone.boot()
        lab.until("ready without a quorum", alone.is_active, patience=20)
        self.assertGreater(int(alone.pryvd("var", "get", "counter0", "--stale").stdout), 20)
        alone.pryvd("var", "get", "counter0", "--timeout", "2s", code=3)
        for machine in site.machines[1:]:
            machine.boot()
        site.settled()
        self.measured("from no power anywhere to three serving nodes", f"{seconds_since(start):.1f} s")
        self.all_run_once(site, *stay, *move)
        self.measured("from no power anywhere to all components healthy", f"{seconds_since(start):.1f} s")
        self.assert_counts(writers, site.machines)

    @staticmethod
    def are_elsewhere(targets, count, lost):
        return len(targets) == count and lost.name not in {t["node"] for t in targets}

    def all_run_once(self, site, *components):
        """Checks that each instance is healthy on its assigned node and runs nowhere else."""
        for component in components:
            component.healthy(site[0])

        def places():
            found = [(name, m.name) for m in site.machines for name in running(m)]
            return sorted(found) == sorted(p for c in components for p in c.healthy(site[0]).items())

        lab.until("each instance runs only on its assigned node", places)

    def test_remove_and_purge_keep_the_data(self):
        site = self.machines(3)
        site.install()
        site.form()
        node = site[2]
        stubborn = self.components(site[0], "stubborn", stubborn=True)
        self.assertEqual(2, len(running(node)))
        node.run("dpkg", "-r", "pryvd")
        self.assertEqual({}, running(node), "removing the package stops all instances, including those that ignore SIGTERM")
        self.assertTrue(node.has("/var/lib/pryvd/identity") and node.has("/etc/pryvd/pryvd.yaml"))
        self.assertEqual("", node.run("pgrep", "-x", "pryvd", check=False).stdout)
        node.install()
        site.settled()
        for component in stubborn:
            component.healthy(site[0])

        node.write("/var/lib/pryvd/homes/kept", "order 4711")
        node.run("dpkg", "-P", "pryvd")
        self.assertEqual("order 4711", node.read("/var/lib/pryvd/homes/kept"))
        self.assertTrue(node.has("/var/lib/pryvd/identity"))
        for path in ("/etc/pryvd", "/run/pryvd", "/usr/bin/pryvd", "/etc/systemd/system/multi-user.target.wants/pryvd.service"):
            self.assertFalse(node.has(path), path)
        self.assertNotIn("pryvd", node.read("/etc/group"))
        node.run("rm", "-r", "--one-file-system", "/var/lib/pryvd")
        node.install()
        node.write("/root/token", site[0].json("token", "create")["token"], 0o600)
        node.pryvd("join", "n1", "n2", "--token-file", "/root/token")
        site.settled()

    def test_bad_configuration_and_open_keys_stop_the_start_with_the_reason(self):
        machine = self.machines(1)[0]
        machine.install()
        machine.pryvd("init")
        good = machine.read("/etc/pryvd/pryvd.yaml")

        machine.write("/etc/pryvd/pryvd.yaml", "log_level: info\nlissten: 1\n")
        machine.run("systemctl", "reload", "pryvd")
        lab.until("the rejected reload is reported", lambda: "unknown key 'lissten'" in machine.run("systemctl", "show", "-p", "StatusText", "pryvd").stdout)
        read_warnings = ("journalctl", "-u", "pryvd", "-p", "warning", "--no-pager", "-o", "cat")
        lab.until("it is a warning in the journal", lambda: "unknown key 'lissten'" in machine.run(*read_warnings).stdout)
        warnings = machine.run(*read_warnings).stdout
        self.assertNotIn('"level":"info"', warnings)
        self.assertTrue(all(line.startswith("{") for line in warnings.splitlines()), "the priority prefix is not stored in the journal")
        machine.pryvd("var", "set", "a=1")
        machine.run("systemctl", "restart", "pryvd", code=1)
        mistake = "/etc/pryvd/pryvd.yaml:2:1: unknown key 'lissten'"
        lab.until("the log names file, line and key", lambda: mistake in machine.log())
        self.assertIn(mistake, machine.pryvd("check-config", "/etc/pryvd/pryvd.yaml", code=1).stderr)
        self.assertEqual("failed", machine.run("systemctl", "is-active", "pryvd", check=False).stdout.strip(), "systemd does not retry after a configuration error")

        machine.write("/etc/pryvd/pryvd.yaml", good)
        machine.run("chmod", "644", "/var/lib/pryvd/identity/node.key")
        machine.run("systemctl", "start", "pryvd", code=1)
        lab.until("the log names the key", lambda: "chmod 600 /var/lib/pryvd/identity/node.key" in machine.log())
        machine.run("chmod", "600", "/var/lib/pryvd/identity/node.key")
        lab.until("the daemon starts automatically once the key is private", machine.is_active)

        machine.run("systemctl", "stop", "pryvd")
        machine.run("mv", "/var/lib/pryvd", "/srv/pryvd")
        machine.run("chmod", "755", "/srv/pryvd")
        machine.write("/etc/pryvd/pryvd.yaml", "data_dir: /srv/pryvd\n")
        machine.run("systemctl", "start", "pryvd", code=1)
        lab.until("the log names the folder", lambda: "chmod 700 /srv/pryvd" in machine.log())
        machine.run("chmod", "700", "/srv/pryvd")
        lab.until("the daemon starts automatically once the folder is private", machine.is_active)
        self.assertEqual("1", machine.pryvd("var", "get", "a").stdout.strip())


    def test_R8_a_daemon_that_hangs_is_started_again(self):
        machine = self.machines(1)[0]
        machine.write("/etc/systemd/system/pryvd.service.d/quick.conf", "[Service]\nWatchdogSec=10s\nTimeoutAbortSec=1s\n")
        machine.install()
        machine.pryvd("init")
        machine.pryvd("var", "set", "a=1")
        self.components(machine, "web", count=1)
        before, hanging = running(machine), machine.pid()
        machine.run("kill", "-STOP", hanging)
        lab.until("systemd has killed and restarted the daemon", lambda: machine.pid() not in (0, hanging) and machine.is_active())
        self.assertEqual("1", machine.pryvd("var", "get", "a").stdout.strip())
        self.assertEqual(before, running(machine))

    def test_R8_there_is_one_guard_and_it_is_systemds(self):
        machine = self.machines(1)[0]
        machine.install()
        machine.pryvd("init")
        web = self.components(machine, "web", count=1)
        before, guard = running(machine), machine.pid("pryvd-guard")
        machine.run("kill", "-9", guard)
        # Apply immediately, before systemd has restarted the guard.
        late = self.components(machine, "late", count=1)
        self.assert_one_guard(machine)
        self.assertNotEqual(guard, machine.pid("pryvd-guard"))
        self.assertEqual(before, {name: run for name, run in running(machine).items() if name in before})

        machine.run("systemctl", "stop", "pryvd", "pryvd-guard")
        machine.run("rm", "/var/lib/pryvd/guard/address")
        everything = running(machine)
        machine.run("systemctl", "start", "pryvd")
        for component in web + late:
            component.healthy(machine)
        self.assert_one_guard(machine)
        self.assertEqual(everything, running(machine))

    def assert_one_guard(self, machine):
        found = machine.run("pgrep", "-f", "pryvd guard").stdout.split()
        self.assertEqual([str(machine.pid("pryvd-guard"))], found)


class Drivers(OnMachines):
    def test_R1_R8_H4_units_keep_the_contract_of_all_drivers(self):
        machine = self.machines(1)[0]
        with machine.tree("/opt/dotnet", lab.DOTNET), machine.tree("/opt/tests", lab.TESTS):
            machine.power_off()
            machine.boot()
            said = machine.run(
                "/opt/dotnet/dotnet", "vstest", "/opt/tests/Pryvd.Tests.dll", "--TestCaseFilter:Category=Systemd", timeout=400, check=False,
                env={"DOTNET_ROOT": "/opt/dotnet", "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT": "1", "DOTNET_CLI_TELEMETRY_OPTOUT": "1"})
            self.assertEqual(0, said.returncode, said.stdout[-20_000:] + said.stderr[-2_000:])
            self.assertRegex(said.stdout, r"Passed: +[4-9]\d")
            self.measured("driver tests run with systemd units", re.search(r"Passed: +\d+", said.stdout)[0])


class Operating(OnMachines):
    def test_every_command_of_the_page_for_operators_runs(self):
        walk = Walk(self.machines(4))
        start = time.monotonic()
        walk.go()
        self.measured("the pages for operators", f"{walk.commands} commands in {seconds_since(start):.0f} s")


if __name__ == "__main__":
    unittest.main()
