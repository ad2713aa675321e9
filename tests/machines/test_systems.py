"""One story of the package on each supported Debian release, with control groups of version 2."""

import concurrent.futures
import datetime
import functools

import lab
from components import running
from on_machines import OnMachines

# systemd gives these characters a meaning in one place or another. They must reach the program as they were typed.
AWKWARD = ["$2b$12$hash", "DO $$ BEGIN END $$", "rm -r data/${d}", "$HOME", "100% %h %%", "back\\slash", 'a "b" c', ";", ""]

# The service rewrites a file all the time, so that every copy has to pause it. Each user's data is one file.
NOTES = r"""component: notes
driver: systemd
user: daemon
home: standby
standby: 2s
limits: { cpu: 0.5, memory: 256MiB, tasks: 200 }
unit: { ProtectSystem: strict, PrivateTmp: "yes", ExecStartPre: '/bin/ln -sfn -- ${TEXT} "${PRYVD_DATA}/before-start"' }
environment: { TEXT: 'rm -r data/$${d} $HOME %h "b" back\slash' }
command:
  - /bin/sh
  - -c
  - cd "$PRYVD_DATA"; printf '%s\n' "$TEXT" "$@" >started-with; echo is ready; while sleep 0.5; do date >clock; done
  - sh
  - '$2b$12$hash'
  - 'DO $$ BEGIN END $$'
  - 'rm -r data/$${d}'
  - '$HOME'
  - '100% %h %%'
  - 'back\slash'
  - 'a "b" c'
  - ';'
  - ''
hooks:
  delete: [/bin/sh, -c, 'rm -f "$PRYVD_DATA/user-$PRYVD_USER"']
"""
HOME = "/var/lib/pryvd/homes/notes/0"

# Each probe starts the command line, so frequent probes would take the CPU from the machines.
until = functools.partial(lab.until, pace=1)


class Story:
    """The steps run in order on one cluster. Commands run on n1, which never loses power."""

    SUITE = None

    def test_from_the_installation_to_an_upgrade(self):
        self.site = self.machines(3, tree=self.SUITE, cgroups="v2", shared="/mnt/backups")
        self.console = self.site[0]
        steps = [self.install, self.deploy, self.limits, self.exec, self.standby, self.move, self.back_up_and_restore, self.erase,
                 self.fail_over, self.upgrade]
        for step in steps:
            try:
                step()
            except Exception:
                self.print_logs()
                raise
            print(f"{self.SUITE}: {step.__name__} passed", flush=True)
        for machine in self.site.machines:
            self.assertEqual([], machine.fatal_lines() + machine.fatal_lines("pryvd-guard"), machine.name)

    def install(self):
        self.assertEqual("cgroup2fs\n", self.console.run("stat", "-fc", "%T", "/sys/fs/cgroup").stdout)
        versions = self.console.run("dpkg-query", "-Wf", "${Package} ${Version}, ", "systemd", "libc6", "restic").stdout
        self.measured(f"versions in {self.SUITE}", versions.rstrip(", "))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(self.install_package, self.site.machines, ("new", "new", "old")))
        self.site.form()
        self.console.pryvd("var", "set", "pryvd.dead_timeout_ms=15000", "pryvd.hold_ms=5000")

    def deploy(self):
        self.web = self.components(self.console, "web")
        for component in self.web:
            until(f"{component.name} answers", lambda c=component: len(c.answers(self.console)) == 3, 60)
        self.console.write("/root/notes.yaml", NOTES)
        self.console.pryvd("component", "apply", "/root/notes.yaml", "--yes", "--timeout", "100s")
        until("the journal has its output", lambda: "is ready" in self.console.pryvd("logs", "notes/0").stdout, 60)
        environment = 'rm -r data/${d} $HOME %h "b" back\\slash'
        self.assertEqual([environment, *AWKWARD], self.home().read(f"{HOME}/started-with").splitlines())
        self.assertEqual(f"{environment}\n", self.home().run("readlink", f"{HOME}/before-start").stdout)

    def limits(self):
        """Checks what systemd is told. The kernel enforces it only if the host gives these machines its controllers."""
        home = self.home()
        home.run("systemctl", "daemon-reload")
        show = "systemctl show -p MemoryMax -p CPUQuotaPerSecUSec -p TasksMax"
        expected = ["CPUQuotaPerSecUSec=500ms", "MemoryMax=268435456", "TasksMax=200"]
        self.assertEqual(expected, sorted(home.sh(f"{show} pryvd-notes-0").stdout.split()))
        of_exec = self.in_notes("sh", "-c", f'{show} "$(basename "$(sed -n "s/^0:://p" /proc/self/cgroup)")"')
        self.assertEqual(expected, sorted(of_exec.split()))

    def exec(self):
        self.assertEqual(AWKWARD, self.in_notes("printf", "%s\\n", *AWKWARD).splitlines())
        self.assertEqual("daemon\n", self.in_notes("id", "-un"))
        self.console.pryvd("exec", "notes/0", "sh", "-c", "exit 7", code=7)

    def standby(self):
        self.write_note("first")
        self.wait_for_standby()

    def move(self):
        target = next(machine for machine in self.site.machines[1:] if machine is not self.home())
        self.write_note("second")
        self.console.pryvd("component", "move", "notes/0", "--to", target.name, "--yes", timeout=300)
        self.assertIs(target, self.home())
        self.assertEqual("first\nsecond\n", self.read_notes())

    def back_up_and_restore(self):
        for user in ("ana", "bob"):
            self.console.pryvd("user", "add", user, "--component", "notes")
            self.in_notes("touch", f"user-{user}")
        self.console.pryvd("backup", "setup", "/mnt/backups", timeout=300)
        self.console.pryvd("backup", "create", "notes/0", timeout=300)
        # The second backup is incremental, and must still see a change that keeps the file's size.
        self.in_notes("sh", "-c", "printf FIRST | dd of=notes conv=notrunc status=none")
        self.console.pryvd("backup", "create", "notes/0", timeout=300)
        self.write_note("a mistake")
        self.console.pryvd("backup", "restore", "notes/0", "--yes", timeout=300)
        self.assertEqual("FIRST\nsecond\n", self.read_notes())

    def erase(self):
        self.assertEqual("user-ana user-bob\n", self.in_notes("sh", "-c", "echo user-*"))
        self.console.pryvd("user", "erase", "ana", "--yes", timeout=300)
        self.console.pryvd("user", "show", "ana", code=4)
        self.assertEqual("user-bob\n", self.in_notes("sh", "-c", "echo user-*"))

    def fail_over(self):
        self.write_note("third")
        self.wait_for_standby()
        self.console.pryvd("var", "set", "pryvd.standby.after=20s")
        lost = self.home()
        lost.pull_the_plug()
        until("the standby has taken over", lambda: self.home() is not lost and self.notes()["state"] == "healthy", 300)
        self.assertEqual("FIRST\nsecond\nthird\n", self.read_notes())
        self.assertEqual("user-bob\n", self.in_notes("sh", "-c", "echo user-*"))
        lost.boot()
        self.site.settled(patience=120)
        for component in self.web:
            until(f"{component.name} answers again", lambda c=component: len(c.answers(self.console)) == 3, 120)

    def upgrade(self):
        """The machine with the old package is upgraded. It runs a process and a unit, which must not notice."""
        machine = self.site[2]
        self.assertEqual(2, len({member["version"] for member in self.console.status()["members"]}))
        before = self.web_processes(machine)
        self.assertEqual(2, len(before))
        self.install_package(machine, "new")
        self.site.settled(patience=120)
        until("all nodes have one version", lambda: len({m["version"] for m in self.console.status()["members"]}) == 1, 60)
        self.assertEqual(before, self.web_processes(machine))
        self.assertEqual("FIRST\nsecond\nthird\n", self.read_notes())

    @staticmethod
    def install_package(machine, build):
        machine.run("apt-get", "install", "-y", "--no-install-recommends", machine.give(lab.package(build)), timeout=300)

    def notes(self):
        return self.console.json("component", "show", "notes")["component"]["instances"][0]

    def home(self):
        name = self.notes()["node"]
        return next(machine for machine in self.site.machines if machine.name == name)

    def in_notes(self, *command):
        return self.console.pryvd("exec", "notes/0", *command).stdout

    def read_notes(self):
        return until("the instance runs commands", lambda: self.in_notes("cat", "notes"), 120)

    def write_note(self, text):
        self.in_notes("sh", "-c", 'echo "$0" >>notes', text)

    def wait_for_standby(self):
        """Waits until the standby has all writes so far."""
        now = datetime.datetime.now(datetime.timezone.utc)

        def is_newer():
            moment = (self.notes()["standby"] or {}).get("moment")
            return moment and datetime.datetime.fromisoformat(moment) > now

        until("the standby is refreshed", is_newer, 180)

    @staticmethod
    def web_processes(machine):
        return {name: processes for name, processes in running(machine).items() if name.startswith("web-")}

    def print_logs(self):
        for machine in self.site.machines:
            if machine.is_on:
                log = machine.run("journalctl", "--no-pager", "-n", "25", "-o", "cat", check=False).stdout
                print(f"{self.SUITE}, {machine.name}:\n{log}", flush=True)
        for command in ("status", "top", "component show notes"):
            print(self.console.sh(f"pryvd {command} 2>&1", check=False).stdout, flush=True)


class Debian12(Story, OnMachines):
    SUITE = "bookworm"


class Debian13(Story, OnMachines):
    SUITE = "trixie"


class DebianSid(Story, OnMachines):
    SUITE = "sid"
