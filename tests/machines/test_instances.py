"""Invariant 9, H1: the lifecycle and privileges of instances on booted machines."""

import time
import unittest

import engine
import lab
from components import Database, running
from on_machines import OnMachines, seconds_since


class GoingDown(OnMachines):
    def test_invariant_9_a_machine_that_goes_down_leaves_the_routes_and_stops_everything_as_its_file_says(self):
        site = self.machines(3)
        site.install()
        site.form()
        formed = time.monotonic()
        site[0].pryvd("var", "set", "pryvd.dead_timeout_ms=10000")
        movers = self.components(site[0], "mover", home="anywhere")
        lost = site.leader()
        asked = next(m for m in site.machines if m is not lost)
        databases = [Database(asked, lost, driver) for driver in ("process", "systemd")]
        lab.until("the databases are routed", lambda: all(d.is_routed(asked) for d in databases))

        # A new leader reassigns no instance until all leases granted by an earlier leader have expired.
        lab.until("the leader has led for long enough", lambda: seconds_since(formed) > 12)
        start = time.monotonic()
        lost.begin_power_off()
        lab.until("the routes exclude the machine", lambda: not any(d.is_routed(asked) for d in databases), patience=4)
        self.measured("from poweroff to routes without the machine", f"{seconds_since(start):.1f} s")
        self.assertEqual([], [d.name for d in databases if lost.has(d.saved)], "instances stop only after they have left the routes")
        for component in movers:
            lab.until(f"{component.name} is elsewhere", lambda c=component: len(c.targets(asked)) == 3 and lost.name not in {t["node"] for t in c.targets(asked)})
        took = seconds_since(start)
        self.measured("from poweroff until all movable instances are healthy on other nodes, at a dead timeout of 10 s", f"{took:.1f} s")
        self.assertLess(took, 10, "failover must not wait for the dead timeout")
        lost.wait_off()
        self.assertEqual([True, True], [lost.has(d.saved) for d in databases], "each instance gets its stop signal and grace period")
        self.assertIn("its machine is shutting down", asked.pryvd("event", "list").stdout)

        lost.boot()
        site.settled()
        lab.until("the databases are back", lambda: all(d.is_routed(asked) for d in databases))

    def test_invariant_9_without_a_daemon_the_guard_stops_them_and_a_restart_of_either_stops_nothing(self):
        machine = self.machines(1)[0]
        machine.install()
        machine.pryvd("init")
        databases = [Database(machine, machine, driver) for driver in ("process", "systemd")]
        before = running(machine)
        machine.run("systemctl", "restart", "pryvd", "pryvd-guard")
        lab.until("the daemon is back", lambda: all(d.is_routed(machine) for d in databases))
        self.assertEqual({name: min(run) for name, run in before.items()}, {name: min(run) for name, run in running(machine).items()})

        machine.run("systemctl", "stop", "pryvd")
        machine.power_off()
        self.assertEqual([True, True], [machine.has(d.saved) for d in databases])

    @unittest.skipIf(engine.missing(), f"{engine.missing()} is not installed")
    def test_invariant_9_containers_are_stopped_as_their_file_says_and_start_again_with_the_machine(self):
        machine = self.machines(1)[0]
        machine.install()
        engine.install(machine)
        machine.pryvd("init")
        database = Database(machine, machine, "container", engine.IMAGE)
        lab.until("it is routed", lambda: database.is_routed(machine))
        machine.power_off()
        self.assertTrue(machine.has(database.saved), "the container gets its stop signal and grace period")

        machine.boot()
        engine.allow(machine)
        lab.until("it runs again", lambda: database.is_routed(machine), patience=60)
        self.assertEqual(1, len(machine.run("podman", "ps", "--all", "--quiet").stdout.split()), "the instance has one container")
        self.assertIn("its machine is shutting down", machine.pryvd("event", "list").stdout)


class Moving(OnMachines):
    def test_S1_data_belongs_to_the_user_of_the_component_where_that_has_another_number(self):
        site = self.machines(2)
        site.install()
        site.form()
        site[0].run("useradd", "--system", "another")
        numbers = {}
        for machine in site.machines:
            machine.run("useradd", "--system", "app")
            numbers[machine.name] = machine.run("id", "-u", "app").stdout
        self.assertNotEqual(numbers["n1"], numbers["n2"])
        site[0].write("/root/app.yaml", """component: app
command: [/bin/sh, -ec, 'umask 077; echo "started on $PRYVD_NODE" >>"$PRYVD_DATA/kept"; exec sleep 100000']
user: app
""")
        site[0].pryvd("component", "apply", "/root/app.yaml", "--yes", "--timeout", "30s")
        first = site[0].json("component", "show", "app")["component"]["instances"][0]["node"]
        second = next(machine for machine in site.machines if machine.name != first)

        site[0].pryvd("component", "move", "app/0", "--to", second.name)

        kept = "/var/lib/pryvd/homes/app/0/kept"
        lab.until("it has written there", lambda: second.read(kept) == f"started on {first}\nstarted on {second.name}\n")
        self.assertEqual(numbers[second.name], second.run("stat", "-c", "%u", kept).stdout)


class Checking(OnMachines):
    def test_H1_checks_have_the_rights_of_their_instance_and_leave_nothing(self):
        machine = self.machines(1)[0]
        machine.install()
        machine.pryvd("init")
        # Children of the daemon cannot gain privileges, but sudo and setgid programs need to.
        machine.write("/root/rights.yaml", """component: rights
prepare: [[/bin/sh, -c, "echo prepared by $(id -un); sleep 100000 &"]]
command: [sleep, "100000"]
user: daemon
checks: [{ command: [grep, -q, "NoNewPrivs:.0", /proc/self/status], every: 500ms }]
""")
        machine.pryvd("component", "apply", "/root/rights.yaml", "--yes", "--timeout", "30s")
        self.assertEqual("prepared by daemon\n", machine.read("/var/lib/pryvd/logs/rights/prepare-1-1.log"))

        machine.write("/root/hangs.yaml", """component: hangs
command: [sleep, "100000"]
user: daemon
checks: [{ command: [/bin/sh, -c, "echo >>/var/tmp/checks; setsid sleep 4711 & exec sleep 4711"], every: 200ms, timeout: 200ms, startup: 1h }]
""")
        machine.pryvd("component", "apply", "/root/hangs.yaml", "--yes", "--detach")
        lab.until("it was checked ten times", lambda: len(machine.read("/var/tmp/checks").splitlines()) > 10 if machine.has("/var/tmp/checks") else False)
        self.assertLess(len(self.left(machine)), 5)
        machine.pryvd("component", "delete", "hangs", "--yes")
        lab.until("no check process remains", lambda: not self.left(machine))

    def test_R8_the_program_of_the_package_makes_files_from_all_that_templates_see(self):
        machine = self.machines(1)[0]
        machine.install()
        machine.pryvd("init")
        machine.pryvd("var", "set", "smtp.host=mail.example", "sizes=[3,1,2]")
        machine.pryvd("node", "tag", "n1", "disk=ssd")
        machine.write("/root/made.yaml", """component: made
command: [/bin/sh, -c, 'cat "$PRYVD_FILES/made.conf"; exec sleep 100000']
ports: { http: 8080 }
files:
  - path: made.conf
    template: |
      {{ instance.id }} {{ instance.node }} {{ instance.ports.http }} {{ var.smtp.host | upcase }} {{ var["sizes"] | sort | join: "," }}
      {%- for peer in instances.made %}
      {{ peer.id }} {{ peer.ports.http }} {{ peer.ports | json }}
      {%- endfor %}
      {%- for node in nodes %}
      {{ node.name }} {{ node.state }} {% if node.tags.disk == "ssd" %}fast{% endif %}
      {%- endfor %}
""")
        machine.pryvd("component", "apply", "/root/made.yaml", "--yes", "--timeout", "30s")
        made = ["made/0 n1 8080 MAIL.EXAMPLE 1,2,3", 'made/0 8080 {"http":8080}', "n1 ready fast"]
        lab.until("it has read the file", lambda: [line.strip() for line in machine.pryvd("logs", "made/0").stdout.splitlines()] == made)

    def test_V3_V5_what_units_write_is_collected_from_the_journal_and_followed(self):
        machine = self.machines(1)[0]
        machine.install()
        machine.pryvd("init")
        machine.pryvd("node", "tag", "n1", "duty.logs=yes")
        machine.write("/root/my-unit.yaml", "component: my-unit\ndriver: systemd\ncommand: [/bin/sh, -c, 'echo line $((6*7)); exec sleep 100000']\n")
        machine.pryvd("component", "apply", "/root/my-unit.yaml", "--yes", "--timeout", "30s")
        found = lab.until("the line is found", lambda: machine.pryvd("logs", "--search", "my-unit/0", "--grep", "line").stdout)
        self.assertRegex(found, r"^\S+Z  n1  my-unit/0  line 42\n$")
        self.assertEqual("line 42\n", machine.pryvd("logs", "-f", "my-unit/0", "--timeout", "5s").stdout)

    @staticmethod
    def left(machine):
        return machine.run("pgrep", "-f", "sleep 4711", check=False).stdout.split()
