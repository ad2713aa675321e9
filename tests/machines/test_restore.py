"""'cluster restore' and its drill, from a laptop onto machines that have only sshd."""

import contextlib
import pathlib
import shutil
from collections.abc import Iterator

import lab
from on_machines import OnMachines
from story.stage import REPOSITORY, Stage
from test_setup import FromLaptop

# Each start logs the secret, and whether the instance can reach the network.
COMPONENTS = """
component: notes
count: 2
command: [sh, -c, 'cd "$PRYVD_DATA"; echo "$WORD $(ip route | grep -c 10.77.0.0)" >>starts; exec sleep infinity']
environment: { WORD: "${var.word}" }
hooks:
  check_restore: [test, "!", -e, /etc/refuse-restore]
---
component: report
schedule: "* * * * *"
home: anywhere
command: [touch, /var/lib/reported]
user: root
"""


def fingerprint(folder: pathlib.Path) -> dict[pathlib.Path, int]:
    """Includes the times of folders, which also show a file that was created and deleted again."""
    return {path: path.stat().st_mtime_ns for path in folder.rglob("*")}


class Restoring(FromLaptop):
    def test_one_machine_is_restored_on_two_others_despite_mistakes_and_interruptions(self) -> None:
        self.site, self.laptop = self.bare(4)
        self.create_installation()
        self.a_living_cluster_is_refused()
        self.a_drill_is_isolated()
        self.site[0].pull_the_plug()
        self.restore_from_another_computer()

    def create_installation(self) -> None:
        laptop = self.laptop
        laptop.pryvd("cluster", "create", "prod", "root@n1", "--no-engine", "--no-network", "--yes")
        file, = laptop.home.glob(".config/pryvd/prod-*.recovery.key")
        shutil.copy(file, laptop.home / "only.key")
        (laptop.home / "notes.yaml").write_text(COMPONENTS)
        laptop.pryvd("var", "set", "--secret", "word=hidden")
        laptop.pryvd("component", "apply", "notes.yaml", "--yes")
        key = laptop.json("backup", "setup", "n1:/srv/backups", "--schedule", "none")["key"]
        self.assertIn(key, file.read_text())
        laptop.pryvd("backup", "create")
        laptop.pryvd("var", "set", "--secret", "pryvd.backup.env.TOKEN=rotated")
        complete = file.read_text()
        self.assertIn("rotated", complete)

        file.unlink()
        laptop.pryvd("cluster", "recovery-file", code=4)
        laptop.pryvd("cluster", "recovery-file", "--recovery-key", "only.key")
        self.assertEqual((complete, 0o600), (file.read_text(), file.stat().st_mode & 0o777))
        shutil.copy(file, laptop.home / "copy")
        for machine in self.site[2:]:
            shutil.copytree(self.site[0].root / "srv/backups", machine.root / "srv/saved")

    def a_living_cluster_is_refused(self) -> None:
        self.assertIn("still a node of prod", self.restore("root@n1", code=1))
        self.assertIn("a node of the cluster prod", self.restore("root@n1", "--drill", code=1))
        refusal = self.restore("root@n4", code=1)
        self.assertIn("n1: this node of prod still answers", refusal)
        self.assertIn("--place", refusal)
        self.assertFalse(self.site[3].has("/usr/bin/pryvd"))

        # This computer has no context, so only the daemon on n4 can find the old node.
        command = ["cluster", "restore", "prod", "root@n4", "--recovery-file", "copy", "--place", "/srv/saved", "--no-engine", "--yes"]
        self.assertIn("still answers at 10.77.0.1", self.laptop.run("env", "XDG_CONFIG_HOME=other", "pryvd", *command, code=1))
        self.assertEqual("new", self.site[3].status()["state"])

    def a_drill_is_isolated(self) -> None:
        spare = self.site[3]
        before = fingerprint(spare.root / "srv/saved")
        self.assertIn("no backup", self.restore("root@n4", "--drill", "--place", "/srv/saved", "--at", "2001-01-01", code=1))
        said = self.restore("root@n4", "--drill", "--place", "/srv/saved")
        for text in ("The recovery took", " old)", "does not start report"):
            self.assertIn(text, said)
        self.assertEqual("hidden 1\nhidden 0\n", spare.read("/var/lib/pryvd/homes/notes/0/starts"))
        for command in (["create"], ["forget", "notes/0", "--yes"]):
            self.assertIn("drill", self.laptop.pryvd("--context", "prod-drill", "backup", *command, code=5))
        self.assertEqual(before, fingerprint(spare.root / "srv/saved"))
        status = self.laptop.json("status")
        self.assertEqual(("prod", True), (status["cluster"], status["quorum"]))

    def restore_from_another_computer(self) -> None:
        laptop = self.laptop
        shutil.rmtree(laptop.home / ".config")
        machines = ["admin@n2", "admin@n3", "--sudo-password-file", "password"]
        self.restore(*machines, code=4)
        options = [*machines, "--recovery-file", "copy", "--place", "n3:/srv/saved"]
        self.site[1].write("/etc/refuse-restore", "")
        for line in ("fetching the cluster state", "joining the cluster", "restores the backup"):
            laptop.interrupt(["cluster", "restore", "prod", *options, "--no-engine", "--yes"], line)
        self.assertIn("is not restored", self.restore(*options, code=1))
        self.assertTrue(laptop.alerts("restore_unfinished"))
        self.site[1].run("rm", "/etc/refuse-restore")
        self.restore(*options)

        # After the restore has finished, the command replaces no data.
        self.restore(*options)
        for machine in self.site[1:3]:
            self.assertEqual("hidden 1\nhidden 1\n", machine.sh("cat /var/lib/pryvd/homes/notes/?/starts").stdout)
        status = laptop.pryvd("status")
        self.assertIn("in n3:/srv/saved, the last job", status)
        self.assertNotRegex(status, "no (backup )?job has")
        file, = laptop.home.glob(".config/pryvd/prod-*.recovery.key")
        self.assertIn('\npryvd.backup.to="n3:/srv/saved"', file.read_text())
        self.site[2].run("systemctl", "restart", "pryvd")
        self.site.settled(*self.site[1:3])
        laptop.pryvd("backup", "create")
        lab.until("the schedule runs", lambda: any(machine.has("/var/lib/reported") for machine in self.site[1:3]), 90)
        self.assertFalse(self.site[3].has("/var/lib/reported"))

    def restore(self, *arguments: str, code: int = 0) -> str:
        return self.laptop.pryvd("cluster", "restore", "prod", *arguments, "--no-engine", "--yes", code=code)


class RestoringTheShop(OnMachines):
    CONNECT = ("--", "python", "-c", "import socket; socket.create_connection(('10.77.0.1', 22), 3)")

    def test_the_shop_of_the_previous_release_passes_a_drill_and_is_restored_on_one_machine(self) -> None:
        with self.staged() as stage:
            stage.use_standby()
            self.create_shop(stage)
            self.drill(stage, "shop")
            self.restore(stage)

    def test_the_shop_with_replicas_passes_a_drill(self) -> None:
        with self.staged() as stage:
            self.create_shop(stage)
            # A running database would change the repository with its WAL.
            stage.laptop.pryvd("component", "stop", "shop", "--yes")
            self.drill(stage, "shop-drill")

    @contextlib.contextmanager
    def staged(self) -> Iterator[Stage]:
        with contextlib.ExitStack() as cleanup:
            stage = Stage(cleanup)
            try:
                yield stage
            except Exception:
                stage.save_evidence()
                raise

    def create_shop(self, stage: Stage) -> None:
        laptop = stage.laptop
        laptop.install("released")
        laptop.pryvd("cluster", "create", "prod", *stage.logins(), "--yes")
        laptop.pryvd("https", "enable", "ops@example.com", *stage.authority_options, "--yes")
        laptop.pryvd("component", "apply", "shop/compose.yaml", "--yes")
        laptop.pryvd("backup", "setup", REPOSITORY)
        stage.wait_until_served()
        stage.sql("insert into orders (item) values ('saved')")
        laptop.pryvd("backup", "create")
        laptop.install("new")
        laptop.pryvd("cluster", "recovery-file")
        laptop.pryvd("exec", "shop/worker", *self.CONNECT)

    def drill(self, stage: Stage, project: str) -> None:
        laptop = stage.laptop
        spare = stage.provider.install(4)
        lab.until("no upload runs", lambda: not list((laptop.home / "backups").rglob("locks/*")), 60)
        before = fingerprint(laptop.home / "backups")
        result = laptop.json("cluster", "restore", "prod", "root@n4", "--drill", "--yes")
        self.assertEqual({"proxy", "certificates"}, set(result["not_started"]))
        inside = ["--context", "prod-drill", "exec"]
        query = ["--", "psql", "-U", "shop", "-Atc", "select item from orders"]
        self.assertEqual("saved\n", laptop.pryvd(*inside, f"{project}/db", *query))
        self.assertIn("create_connection", laptop.pryvd(*inside, f"{project}/worker", *self.CONNECT, code=1))
        self.assertEqual(before, fingerprint(laptop.home / "backups"))
        stage.provider.pull_the_plug(spare)

    def restore(self, stage: Stage) -> None:
        """The new machine has the name and the address of an old one."""
        for machine in stage.machines:
            stage.provider.pull_the_plug(machine)
        stage.machines = stage.provider.rent(2)
        stage.laptop.pryvd("cluster", "restore", "prod", "root@n2", "--yes")
        answer, = stage.wait_until_served()
        self.assertEqual(["saved"], [row["item"] for row in answer["orders"]])
        self.assertRegex(stage.laptop.pryvd("status"), r"the last job [-\d: ]+ UTC\n")
